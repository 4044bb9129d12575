#include <algorithm>

#include "plan/questions.h"
#include "rejoin/simulation/plan.h"
#include "wording/amounts.h"

namespace rejoin::simulation {

namespace {

std::vector<Scenario> with_each_provider(const Scenario& scenario) {
  std::vector<Scenario> all;
  for (const auto& [name, provider] : scenario.deployment->providers) {
    Scenario one = scenario;
    one.name = name;
    bool is_used = false;
    for (Group& group : one.deployment->groups) {
      if (group.providers.empty()) continue;
      group.providers = {name};
      is_used = true;
    }
    if (is_used) all.push_back(std::move(one));
  }
  if (!all.empty()) return all;
  for (const LinkOptions& model : scenario.network.links) {
    const std::string name = provider_of(model);
    if (name.empty() || std::ranges::count(all, name, &Scenario::name) > 0) continue;
    Scenario& one = all.emplace_back(scenario);
    one.name = name;
    for (LinkOptions& link : one.network.links) {
      if (!provider_of(link).empty()) link.nodes = std::exchange(link, model).nodes;
    }
  }
  return all;
}

// Copies of one file mostly have one name.
void name_apart(std::vector<Scenario>& all) {
  const auto are_alike = [&] {
    return std::ranges::any_of(all, [&](const Scenario& one) {
      return one.name == "what" || std::ranges::count(all, one.name, &Scenario::name) > 1;
    });
  };
  if (!are_alike()) return;
  for (Scenario& one : all) one.name = one.source.empty() ? one.name : one.source;
  if (!are_alike()) return;
  for (std::size_t i = 0; i < all.size(); ++i) all[i].name += ' ' + std::to_string(i + 1);
}

std::vector<std::pair<Figure, Figure>> headlines(const Study& study) {
  const Nodes nodes = study.mobile();
  const std::string at = " at " + study.name_of(nodes);
  const std::string way = study.name_of(nodes) + " to " + study.name_of(study.hubs());
  const Delays delays = study.delays(nodes, study.hubs());
  Histogram mended;
  std::uint64_t lost = 0, clock_wins = 0;
  for (const auto& [result, measured] : study.runs) {
    for (const Cut& cut : measured.cuts) mended.add(cut.took);
    for (const Loss& loss : measured.losses) lost += loss.acknowledged;
    for (const auto& [pair, wins] : measured.clock_wins) clock_wins += wins.count;
  }
  const Footprint most = study.footprint(nodes);
  std::vector<std::pair<Figure, Figure>> all{
      {Figure{way + " while connected, median"}, percentile_of(delays.connected, 50)},
      {Figure{way + " while connected, 99%"}, percentile_of(delays.connected, 99)},
      {Figure{way + " while connected, slowest"}, percentile_of(delays.connected, 100)},
      {Figure{way + " including outages, 99%"}, percentile_of(delays.all, 99)},
      {Figure{"busiest day" + at}, Figure::size(study.most_bytes_a_day(nodes).first)},
      {Figure{"slowest convergence after an outage"}, percentile_of(mended, 100)},
      {Figure{"acknowledged commits lost"}, Figure::count(lost)},
      {Figure{"writes that won due to clock skew"}, Figure::count(clock_wins)},
      {Figure{"disk" + at}, Figure::size(static_cast<double>(most.disk))},
      {Figure{"memory" + at}, Figure::size(static_cast<double>(most.memory))}};
  for (const Goal& goal : study.scenario.deployment->goals) {
    all.emplace_back(Figure{"goal: " + goal_text(goal)},
                     Figure{study.worst(goal).is_met ? "met" : "MISSED"});
  }
  return all;
}

Sheet side_by_side(const std::vector<Study>& studies) {
  Sheet sheet{"comparison", "", {{"what", ""}}};
  for (const Study& study : studies) {
    for (const auto& [what, figure] : headlines(study)) {
      auto row =
          std::ranges::find(sheet.rows, what.text, [](const auto& any) { return any[0].text; });
      if (row == sheet.rows.end()) row = sheet.rows.emplace(row, studies.size() + 1);
      row->front() = what;
      (*row)[sheet.columns.size()] = figure;
    }
    sheet.columns.push_back({study.scenario.name, study.scenario.name});
  }
  return sheet;
}

std::string conclusion(const Study& study, const Histogram& times) {
  const std::vector<Goal>& goals = study.scenario.deployment->goals;
  std::string text = study.scenario.name;
  if (!study.is_ok()) {
    text += " is not suitable.";
  } else if (!goals.empty()) {
    text += " is suitable: it meets every goal.";
  } else {
    text += " is suitable if ";
    if (times.count() > 0) {
      text +=
          "99% of the writes may take " + percentile_of(times, 99).text + " while connected, and ";
    }
    text +=
        "a link may carry " + size_text(study.most_bytes_a_day(study.mobile()).first) + " per day.";
  }
  for (const std::string& broken : study.broken_promises()) text += ' ' + broken;
  for (const Goal& goal : goals) {
    const Verdict verdict = study.worst(goal);
    if (!verdict.is_met) text += " It misses \"" + goal_text(goal) + "\": " + verdict.words + '.';
  }
  const NamedNodes providers = study.providers();
  return providers.size() == 1 ? text + ' ' + provider_text(study, providers[0].first) : text;
}

}  // namespace

Result<Report> compare(const std::vector<Scenario>& scenarios, const PlanOptions& options) {
  std::vector<Scenario> all;
  all.reserve(scenarios.size());
  for (const Scenario& scenario : scenarios) all.push_back(scenario.deployed());
  if (all.size() == 1) all = with_each_provider(all[0]);
  if (all.size() < 2) {
    return make_error(ErrorCode::invalid_argument,
                      "specify two scenarios, or one scenario with two providers and a group that "
                      "uses one of them");
  }
  name_apart(all);
  const auto studies = run_studies(all, options);
  if (!studies) return studies.error();
  Section verdict{"verdict", "Which option is suitable?"};
  Sheet curves = sheet_of_curves("percentiles", "Write latency to the hubs while connected");
  Names names;
  std::string files;
  bool is_sound = true;
  for (const Study& study : *studies) {
    const Histogram times = study.delays(study.mobile(), study.hubs()).connected;
    verdict.answers.push_back(conclusion(study, times));
    add_curve(curves, study.scenario.name, times);
    names.push_back(study.scenario.name);
    files += study.scenario.to_toml() + "\n\n";
    is_sound &= study.broken_promises().empty();
  }
  const std::string what = scenarios.size() == 1
                               ? scenarios[0].name + " with each provider on all its mobile links"
                               : "each scenario";
  return report_of({is_sound && std::ranges::any_of(*studies, &Study::is_ok),
                    names_text(names),
                    "Simulated: " + what + ", with " + studies->front().seeds_text() + '.',
                    {{"comparison", "Comparison", {}, {side_by_side(*studies), curves}}, verdict},
                    files});
}

}  // namespace rejoin::simulation
