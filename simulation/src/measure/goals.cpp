#include "measure/goals.h"

#include <limits>

#include "wording/amounts.h"

namespace rejoin::simulation {

namespace {

constexpr double beyond_all = std::numeric_limits<double>::infinity();

std::string amount_text(const Goal& goal, double amount) {
  if (goal.kind == Goal::Kind::bytes_a_day) return size_text(amount);
  const auto whole = static_cast<std::uint64_t>(amount);
  return goal.kind == Goal::Kind::lost_commits ? count_text(whole, "commit")
                                               : duration_text(Duration(whole));
}

Verdict verdict_of(const Goal& goal, double value, const std::string& where) {
  const double over = value - static_cast<double>(goal.most);
  return {over <= 0, value,
          amount_text(goal, value) + where +
              (over <= 0 ? "" : ", " + amount_text(goal, over) + " over the limit")};
}

Verdict judge_delays(const Goal& goal, const Scenario& scenario, const Measurements& measured) {
  Delays delays = measured.delays_between(nodes_called_or_all(scenario, goal.from),
                                          nodes_called_or_all(scenario, goal.at));
  delays.all.add(Duration::max(), delays.never);
  const Histogram& times = goal.while_connected ? delays.connected : delays.all;
  if (times.count() == 0) return {false, beyond_all, "no writes were made on this route"};
  const Duration took = times.percentile(goal.share);
  const std::string in_time =
      " (" + share_text(times.share_within(Duration(goal.most))) + " in time)";
  if (took == Duration::max()) return {false, beyond_all, "too many writes were lost" + in_time};
  return verdict_of(goal, static_cast<double>(took.count()), in_time);
}

Verdict judge_bytes(const Goal& goal, const Scenario& scenario, const Measurements& measured) {
  const std::vector<Place> places = places_of(scenario);
  std::pair<double, NodeIndex> most{-1, 0};
  for (const NodeIndex node : nodes_called_or_all(scenario, goal.at)) {
    most = std::max(most, {bytes_a_day(measured.bytes_at(node, places), scenario.duration), node});
  }
  return verdict_of(goal, most.first, " at " + scenario.nodes[most.second]);
}

Verdict judge_cuts(const Goal& goal, const Measurements& measured) {
  const Cut* slowest = nullptr;
  for (const Cut& cut : measured.cuts) {
    if (cut.outcome == Cut::Outcome::open)
      return {false, beyond_all, "no convergence after " + cut_text(cut)};
    if (slowest == nullptr || cut.took > slowest->took) slowest = &cut;
  }
  if (slowest == nullptr) return {true, 0, "no outage occurred"};
  return verdict_of(goal, static_cast<double>(slowest->took.count()),
                    " after " + cut_text(*slowest));
}

}  // namespace

std::string cut_text(const Cut& cut) {
  return "the " + std::string(to_string(cut.fault.kind)) + " of " + names_text(cut.fault.nodes) +
         " at " + moment_text(cut.fault.at);
}

std::string goal_text(const Goal& goal) {
  const std::string most = amount_text(goal, static_cast<double>(goal.most));
  const std::string at = goal.at.empty() ? "" : " at " + names_text(goal.at);
  switch (goal.kind) {
    case Goal::Kind::visible_within:
      return share_text(goal.share.ppm / 1e6) +
             (goal.from.empty() ? "" : " from " + names_text(goal.from)) + " visible" + at +
             " within " + most + (goal.while_connected ? " while connected" : "");
    case Goal::Kind::bytes_a_day:
      return "at most " + most + " a day" + at;
    case Goal::Kind::agree_within:
      return "convergence within " + most + " after an outage";
    case Goal::Kind::lost_commits:
      break;
  }
  return "at most " + most + " lost";
}

Verdict judge(const Goal& goal, const Scenario& scenario, const Measurements& measured) {
  switch (goal.kind) {
    case Goal::Kind::visible_within:
      return judge_delays(goal, scenario, measured);
    case Goal::Kind::bytes_a_day:
      return judge_bytes(goal, scenario, measured);
    case Goal::Kind::agree_within:
      return judge_cuts(goal, measured);
    case Goal::Kind::lost_commits:
      break;
  }
  double lost = 0;
  for (const Loss& loss : measured.losses) lost += static_cast<double>(loss.acknowledged);
  return verdict_of(goal, lost, "");
}

std::string missed_goals(const Scenario& scenario, const Measurements& measured) {
  std::string text;
  for (const Goal& goal : scenario.deployment->goals) {
    const Verdict verdict = judge(goal, scenario, measured);
    if (verdict.is_met) continue;
    text += (text.empty() ? "missed \"" : "; missed \"") + goal_text(goal) + "\": " + verdict.words;
  }
  return text;
}

}  // namespace rejoin::simulation
