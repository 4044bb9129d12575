// Operations on agents' sessions and budgets. Leases go by this node's clock.
#include "base/time_now.h"
#include "rejoin/crdt/agent/budget.h"
#include "rejoin/crdt/agent/session.h"
#include "server/operations/table.h"

namespace rejoin::node {

namespace {

std::int64_t lease_now_ms() { return static_cast<std::int64_t>(time_now().wall_millis); }

std::int64_t lease_end_ms(const Operand& it, std::int64_t now_ms) {
  std::int64_t end = 0;
  if (!__builtin_add_overflow(now_ms, it.fields.integer("for_ms"), &end) && end > now_ms)
    return end;
  refuse(ErrorCode::out_of_range,
         "\"for_ms\" must be positive, and the end time must fit in 64 bits");
}

agent::SessionRef session_of(Operand& it) {
  const std::string& id = it.fields.text("session");
  if (id.empty()) refuse(ErrorCode::invalid_argument, "\"session\" must not be empty");
  return {it.transaction(), id};
}

std::vector<std::string> texts_of(const Operand& it, const char* key) {
  return it.fields.optional<std::vector<std::string>>(key).value_or(std::vector<std::string>());
}

Status append_turn(Operand& it) {
  agent::SessionRef session = session_of(it);
  const agent::Turn turn = require(agent::turn_from_json(it.fields.any("turn")));
  if (!it.fields.boolean("once")) return session.append(turn);
  it.scope.request.is_repeated = !require(session.append_once(turn));
  return {};
}

Status advance_step(Operand& it) {
  const auto detail =
      it.fields.has("detail") ? std::optional(it.fields.value("detail")) : std::nullopt;
  const agent::StepStatus status = require(agent::parse_step_status(it.fields.text("status")));
  return session_of(it).workflow().advance(it.fields.text("step"), status, detail);
}

Status add_usage(Operand& it) {
  return session_of(it).usage().add({it.fields.integer("tokens_in"),
                                     it.fields.integer("tokens_out"), it.fields.integer("calls")});
}

Status set_preference(Operand& it) {
  return session_of(it).preferences().set(it.fields.text("name"), it.fields.value("value"));
}

Status summarize_turns(Operand& it) {
  return session_of(it).summarize({it.fields.text("content"), it.fields.text("author")},
                                  it.fields.position("keep"));
}

Status plan_step(Operand& it) {
  return session_of(it).workflow().plan(it.fields.text("step"),
                                        {texts_of(it, "after"), it.fields.integer("attempts_max")});
}

Status claim_step(Operand& it) {
  REJOIN_TRY(it.scope.request.needs.begin_exclusive());
  const std::int64_t now_ms = lease_now_ms();
  const agent::Claim claim{it.fields.text("worker"), now_ms, lease_end_ms(it, now_ms)};
  return it.return_value("attempt",
                         require(session_of(it).workflow().claim(it.fields.text("step"), claim)));
}

template <bool succeeded>
Status report_attempt(Operand& it) {
  agent::SessionRef session = session_of(it);
  const std::string& step = it.fields.text("step");
  const std::string& worker = it.fields.text("worker");
  const std::int64_t attempt = it.fields.integer("attempt");
  const Value value = it.fields.value("value");
  if (!succeeded) return session.workflow().fail(step, worker, attempt, value);
  const auto reported = require(session.workflow().complete(step, worker, attempt, value));
  constexpr const char* words[] = {"chosen", "duplicate", "repeated"};
  return it.return_value("reported", words[static_cast<std::size_t>(reported)]);
}

Status decide_question(Operand& it) {
  agent::Decision decision{it.fields.text("author"), it.fields.text("choice"),
                           it.fields.text("reason")};
  for (const std::string& id : texts_of(it, "supersedes"))
    decision.supersedes.push_back(require(Dot::parse(id)));
  const Dot id = require(session_of(it).decisions().decide(it.fields.text("question"), decision));
  return it.return_value("id", id.full_name());
}

agent::BudgetRef budget_of(Operand& it) { return agent::BudgetRef(it.parent.map(it.name)); }

Status grant_of_budget(Operand& it) {
  agent::GrantTerms terms;
  if (it.fields.boolean("capacity")) terms.kind = agent::GrantKind::capacity;
  terms.holder = it.fields.has("holder") ? require(ReplicaId::parse(it.fields.text("holder")))
                                         : it.scope.map.self();
  terms.amount = it.fields.integer("amount");
  terms.expires_ms = lease_end_ms(it, lease_now_ms());
  terms.clock_error_ms = it.fields.integer("clock_error_ms");
  terms.purpose = it.fields.text("purpose");
  Result<std::string> id = budget_of(it).grant(terms);
  if (id || id.error().code == ErrorCode::out_of_range)
    it.scope.request.needs.note_take(budget_of(it).pool(), terms.amount, id.ok());
  return it.return_value("id", require(std::move(id)));
}

Status spend_of_grant(Operand& it) {
  return budget_of(it).spend(it.fields.text("grant"), it.fields.integer("amount"), lease_now_ms());
}

Status reclaim_grants(Operand& it) {
  return it.return_value("amount", require(budget_of(it).reclaim(lease_now_ms())));
}

}  // namespace

std::vector<Operation> agent_operations() {
  const auto on_session = [](const char* name, const std::string& fields, Status (*run)(Operand&)) {
    return Operation{name, {}, "session: text, " + fields, run, true};
  };
  const auto on_budget = [](const char* name, const std::string& fields, Status (*run)(Operand&)) {
    return Operation{name, {Type::map}, "path: path, " + fields, run, true};
  };
  const std::string attempts_max = std::to_string(agent::StepPlan().attempts_max);
  const char* const report = "step: text, worker: text, attempt: integer, value: value";
  return {
      on_session("turn", "turn: <json>, once: boolean = false", append_turn),
      on_session("step", "step: text, status: text, detail?: value", advance_step),
      on_session("usage", "tokens_in: integer = 0, tokens_out: integer = 0, calls: integer = 0",
                 add_usage),
      on_session("preference", "name: text, value: value", set_preference),
      on_session("summarize", "content: text, keep: integer = 0, author: text = ''",
                 summarize_turns),
      on_session("plan", "step: text, after?: [text], attempts_max: integer = " + attempts_max,
                 plan_step),
      on_session("claim", "step: text, worker: text, for_ms: integer", claim_step),
      on_session("complete", report, report_attempt<true>),
      on_session("fail", report, report_attempt<false>),
      on_session(
          "decide",
          "question: text, choice: text, author: text, reason: text = '', supersedes?: [text]",
          decide_question),
      on_budget("fund", "amount: integer",
                [](Operand& it) { return budget_of(it).fund(it.fields.integer("amount")); }),
      on_budget("grant",
                "amount: integer, for_ms: integer, holder?: text, capacity: boolean = false, "
                "clock_error_ms: integer = 0, purpose: text = ''",
                grant_of_budget),
      on_budget("spend", "grant: text, amount: integer", spend_of_grant),
      on_budget("close_grant", "grant: text",
                [](Operand& it) { return budget_of(it).close(it.fields.text("grant")); }),
      on_budget("reclaim", "", reclaim_grants),
  };
}

}  // namespace rejoin::node
