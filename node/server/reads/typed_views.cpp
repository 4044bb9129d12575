#include "server/reads/typed_views.h"

#include <nlohmann/json.hpp>
#include <span>

#include "base/time_now.h"
#include "rejoin/crdt/agent/budget.h"
#include "rejoin/crdt/agent/session.h"
#include "rejoin/crdt/json.h"

namespace rejoin::node {

using nlohmann::json;

namespace {

json turns_json(const std::vector<agent::Turn>& turns, const Slice& slice) {
  const auto [from, to] = slice.within(turns.size());
  json all = json::array();
  for (const agent::Turn& turn : std::span(turns).subspan(from, to - from)) {
    if (auto record = agent::turn_to_json(turn)) {
      all.push_back(*std::move(record));
    } else {  // of a foreign writer
      all.push_back({{"role", turn.role_name}, {"content", turn.content.value_or("")}});
    }
  }
  return all;
}

json context_json(const agent::Context& context) {
  json summary;
  if (const auto& last = context.summary) {
    summary = {{"content", last->content}, {"author", last->author}, {"turns", last->turns}};
  }
  return {{"summary", std::move(summary)}, {"turns", turns_json(context.turns, {})}};
}

json workflow_json(const agent::WorkflowView& workflow, std::int64_t now_ms) {
  json steps = json::object();
  for (const agent::WorkflowStep& step : workflow.steps()) {
    const auto holder = workflow.holder(step.name, now_ms);
    const auto result = workflow.result(step.name);
    steps[step.name] = {{"status", to_string(step.status)},
                        {"detail", value_to_json(step.detail.value_or(Value()))},
                        {"after", step.after},
                        {"attempts_max", step.attempts_max},
                        {"ready", false},
                        {"holder", holder ? json(holder->worker) : json()},
                        {"result", result ? value_to_json(result->value) : json()}};
  }
  for (const std::string& name : workflow.ready(now_ms)) steps[name]["ready"] = true;
  return steps;
}

json decisions_json(const agent::DecisionsView& decisions) {
  json questions = json::object();
  for (const std::string& question : decisions.questions()) {
    for (const agent::Decision& one : decisions.history(question)) {
      questions[question].push_back({{"id", one.id.full_name()},
                                     {"author", one.author},
                                     {"choice", one.choice},
                                     {"reason", one.reason},
                                     {"stands", one.stands}});
    }
  }
  return questions;
}

json budget_json(const agent::BudgetView& budget, std::int64_t now_ms) {
  json grants = json::object();
  for (const agent::Grant& grant : budget.grants()) {
    grants[grant.id] = {{"kind", to_string(grant.kind)},    {"holder", grant.holder.to_string()},
                        {"amount", grant.amount},           {"spent", grant.spent},
                        {"expires_ms", grant.expires_ms},   {"purpose", grant.purpose},
                        {"usable", grant.is_usable(now_ms)}};
  }
  return {{"available", budget.available()},
          {"available_here", budget.available_here()},
          {"spent", budget.spent()},
          {"grants", std::move(grants)}};
}

}  // namespace

json spans_json(const TextView& text) {
  json spans = json::array();
  for (const TextSpan& span : text.spans()) {
    json marks = json::object();
    for (const TextMark& mark : span.marks) marks[mark.name] = value_to_json(mark.value);
    spans.push_back({{"begin", span.begin}, {"end", span.end}, {"marks", std::move(marks)}});
  }
  return spans;
}

json rights_json(const BoundedCounterView& counter) {
  json holders = json::object();
  for (const RightsHolder& one : counter.holders()) holders[one.replica.to_string()] = one.rights;
  return {
      {"bound", counter.bound()}, {"here", counter.rights_here()}, {"holders", std::move(holders)}};
}

json agent_view_json(const MapView& map, const Query& query) {
  const agent::SessionView session(map);
  const auto now_ms = static_cast<std::int64_t>(time_now().wall_millis);
  switch (query.as) {
    case Query::As::turns:
      return turns_json(session.turns(), query.slice);
    case Query::As::context:
      return context_json(session.context());
    case Query::As::workflow:
      return workflow_json(session.workflow(), now_ms);
    case Query::As::decisions:
      return decisions_json(session.decisions());
    case Query::As::budget:
      return budget_json(agent::BudgetView(map), now_ms);
    default:
      return nullptr;
  }
}

}  // namespace rejoin::node
