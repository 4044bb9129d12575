// Operations on agents' sessions and budgets. Leases go by this node's clock.
#include <optional>

#include "doors/operations/scope.h"
#include "rejoin/crdt/agent/budget.h"
#include "rejoin/crdt/agent/session.h"
#include "runtime/shared_core.h"

namespace rejoin::node {
namespace {

std::int64_t lease_now_ms() { return static_cast<std::int64_t>(time_now().wall_millis); }

std::int64_t lease_end_ms(JsonFields& fields, std::int64_t now_ms) {
  std::int64_t end = 0;
  if (__builtin_add_overflow(now_ms, fields.integer("for_ms"), &end) || end <= now_ms) {
    fields.fail(make_error(ErrorCode::out_of_range,
                           "\"for_ms\" must be positive, and the end time must fit in 64 bits"));
  }
  return end;
}

void give_back(Scope& scope, const char* name, nlohmann::json value) {
  scope.request.results.emplace_back().value[name] = std::move(value);
}

// ---- Sessions ----

agent::SessionRef session_of(Scope& scope, JsonFields& fields) {
  const std::string id = fields.string("session");
  if (id.empty())
    fields.fail(make_error(ErrorCode::invalid_argument, "\"session\" must not be empty"));
  return {scope.request.transaction, id};
}

Status append_turn(Scope& scope, JsonFields& fields) {
  agent::SessionRef session = session_of(scope, fields);
  const nlohmann::json& record = fields.any("turn");
  const bool once = fields.boolean("once", false);
  if (auto taken = fields.finish(); !taken) return taken;
  const auto turn = agent::turn_from_json(record);
  if (!turn) return turn;
  if (!once) return session.append(*turn);
  const auto written = session.append_once(*turn);
  scope.request.is_repeated = written && !*written;
  return written;
}

Status advance_step(Scope& scope, JsonFields& fields) {
  agent::SessionRef session = session_of(scope, fields);
  const std::string step = fields.string("step");
  const std::string status_name = fields.string("status");
  std::optional<Value> detail;
  if (fields.has("detail")) detail = fields.value("detail");
  if (auto taken = fields.finish(); !taken) return taken;
  const auto status = agent::parse_step_status(status_name);
  if (!status) return status;
  return session.workflow().advance(step, *status, detail);
}

Status add_usage(Scope& scope, JsonFields& fields) {
  agent::SessionRef session = session_of(scope, fields);
  const agent::Usage used{fields.integer("tokens_in", 0), fields.integer("tokens_out", 0),
                          fields.integer("calls", 0)};
  if (auto taken = fields.finish(); !taken) return taken;
  return session.usage().add(used);
}

Status set_preference(Scope& scope, JsonFields& fields) {
  agent::SessionRef session = session_of(scope, fields);
  const std::string name = fields.string("name");
  const Value value = fields.value("value");
  if (auto taken = fields.finish(); !taken) return taken;
  return session.preferences().set(name, value);
}

Status summarize_turns(Scope& scope, JsonFields& fields) {
  agent::SessionRef session = session_of(scope, fields);
  const agent::Summary summary{fields.string("content"), fields.string("author", "")};
  const std::size_t keep = fields.has("keep") ? position(fields, "keep") : 0;
  if (auto taken = fields.finish(); !taken) return taken;
  return session.summarize(summary, keep);
}

Status plan_step(Scope& scope, JsonFields& fields) {
  agent::SessionRef session = session_of(scope, fields);
  const std::string step = fields.string("step");
  const agent::StepPlan plan{fields.strings("after"),
                             fields.integer("attempts_max", agent::StepPlan().attempts_max)};
  if (auto taken = fields.finish(); !taken) return taken;
  return session.workflow().plan(step, plan);
}

Status claim_step(Scope& scope, JsonFields& fields) {
  agent::SessionRef session = session_of(scope, fields);
  const std::string step = fields.string("step");
  const std::int64_t now_ms = lease_now_ms();
  const agent::Claim claim{fields.string("worker"), now_ms, lease_end_ms(fields, now_ms)};
  if (auto taken = fields.finish(); !taken) return taken;
  const auto attempt = session.workflow().claim(step, claim);
  if (attempt) give_back(scope, "attempt", *attempt);
  return attempt;
}

template <bool succeeded>
Status report_attempt(Scope& scope, JsonFields& fields) {
  agent::SessionRef session = session_of(scope, fields);
  const std::string step = fields.string("step");
  const std::string worker = fields.string("worker");
  const std::int64_t attempt = fields.integer("attempt");
  const Value value = fields.value("value");
  if (auto taken = fields.finish(); !taken) return taken;
  if (!succeeded) return session.workflow().fail(step, worker, attempt, value);
  const auto reported = session.workflow().complete(step, worker, attempt, value);
  constexpr const char* words[] = {"chosen", "duplicate", "repeated"};
  if (reported) give_back(scope, "reported", words[static_cast<std::size_t>(*reported)]);
  return reported;
}

Status decide_question(Scope& scope, JsonFields& fields) {
  agent::SessionRef session = session_of(scope, fields);
  const std::string question = fields.string("question");
  agent::Decision decision{fields.string("author"), fields.string("choice"),
                           fields.string("reason", "")};
  for (const std::string& id : fields.strings("supersedes"))
    decision.supersedes.push_back(fields.take(Dot::parse(id)));
  if (auto taken = fields.finish(); !taken) return taken;
  const auto id = session.decisions().decide(question, decision);
  if (id) give_back(scope, "id", id->full_name());
  return id;
}

// ---- Budgets ----

// For use once the fields are found to be right.
agent::BudgetRef budget_of(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::map, is_one_of<Type::map>);
  return agent::BudgetRef(fields.ok() ? place.parent.map(place.name) : MapRef());
}

Status fund_budget(Scope& scope, JsonFields& fields) {
  agent::BudgetRef budget = budget_of(scope, fields);
  const std::int64_t amount = fields.integer("amount");
  if (auto taken = fields.finish(); !taken) return taken;
  return budget.fund(amount);
}

Status grant_of_budget(Scope& scope, JsonFields& fields) {
  agent::BudgetRef budget = budget_of(scope, fields);
  agent::GrantTerms terms;
  if (fields.boolean("capacity", false)) terms.kind = agent::GrantKind::capacity;
  terms.holder =
      fields.take(ReplicaId::parse(fields.string("holder", scope.map.self().to_string())));
  terms.amount = fields.integer("amount");
  terms.expires_ms = lease_end_ms(fields, lease_now_ms());
  terms.clock_error_ms = fields.integer("clock_error_ms", 0);
  terms.purpose = fields.string("purpose", "");
  if (auto taken = fields.finish(); !taken) return taken;
  const auto id = budget.grant(terms);
  if (id) give_back(scope, "id", *id);
  return id;
}

Status spend_of_grant(Scope& scope, JsonFields& fields) {
  agent::BudgetRef budget = budget_of(scope, fields);
  const std::string grant = fields.string("grant");
  const std::int64_t amount = fields.integer("amount");
  if (auto taken = fields.finish(); !taken) return taken;
  return budget.spend(grant, amount, lease_now_ms());
}

Status close_grant(Scope& scope, JsonFields& fields) {
  agent::BudgetRef budget = budget_of(scope, fields);
  const std::string grant = fields.string("grant");
  if (auto taken = fields.finish(); !taken) return taken;
  return budget.close(grant);
}

Status reclaim_grants(Scope& scope, JsonFields& fields) {
  agent::BudgetRef budget = budget_of(scope, fields);
  if (auto taken = fields.finish(); !taken) return taken;
  const auto amount = budget.reclaim(lease_now_ms());
  if (amount) give_back(scope, "amount", *amount);
  return amount;
}

}  // namespace

std::span<const NamedOperation> agent_operations() {
  static constexpr NamedOperation all[] = {
      {"turn", append_turn},
      {"step", advance_step},
      {"usage", add_usage},
      {"preference", set_preference},
      {"summarize", summarize_turns},
      {"plan", plan_step},
      {"claim", claim_step},
      {"complete", report_attempt<true>},
      {"fail", report_attempt<false>},
      {"decide", decide_question},
      {"fund", fund_budget},
      {"grant", grant_of_budget},
      {"spend", spend_of_grant},
      {"close_grant", close_grant},
      {"reclaim", reclaim_grants},
  };
  return all;
}

}  // namespace rejoin::node
