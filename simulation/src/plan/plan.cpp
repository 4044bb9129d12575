#include "rejoin/simulation/plan.h"

#include "plan/questions.h"
#include "wording/amounts.h"

namespace rejoin::simulation {

namespace {

Section ask_goals(const Study& study) {
  Section section{"verdict", "Does the deployment meet its goals?", study.broken_promises()};
  Sheet sheet{"goals", "", {{"verdict", ""}, {"goal", "goal"}, {"measured", "measured"}}};
  std::uint64_t missed = 0;
  for (const Goal& goal : study.scenario.deployment->goals) {
    const Verdict verdict = study.worst(goal);
    if (!verdict.is_met) ++missed;
    sheet.rows.push_back({{verdict.is_met ? "met" : "MISSED"}, {goal_text(goal)}, {verdict.words}});
  }
  if (missed > 0) {
    section.answers.push_back("No: it misses " + std::to_string(missed) + " of " +
                              count_text(sheet.rows.size(), "goal") + '.');
  } else if (section.answers.empty()) {
    section.answers.emplace_back(sheet.rows.empty() ? "No [[goal]] is defined. All nodes converged."
                                                    : "Yes, and all nodes converged.");
  }
  section.sheets = {sheet};
  return section;
}

}  // namespace

Result<Report> plan(const Scenario& scenario, const PlanOptions& options) {
  const std::vector<Scenario> deployed{scenario.deployed()};
  const auto studies = run_studies(deployed, options);
  if (!studies) return studies.error();
  const Study& study = studies->front();
  std::uint64_t commits = 0;
  for (const auto& one : study.runs) commits += one.result.commits;
  const std::string about = scenario.description + (scenario.description.empty() ? "" : " ") +
                            "Simulated: " + count_text(scenario.nodes.size(), "node") + ", " +
                            duration_text(scenario.duration) + ", " + study.seeds_text() + ", " +
                            count_text(commits, "commit") + '.';
  return report_of(
      {study.is_ok(),
       scenario.name,
       about,
       {ask_delays(study), ask_bytes(study), ask_cuts(study), ask_losses(study),
        ask_providers(study), ask_clocks(study), ask_footprints(study), ask_goals(study)},
       deployed[0].to_toml()});
}

}  // namespace rejoin::simulation
