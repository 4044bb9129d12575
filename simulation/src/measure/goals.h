// Whether a run has met the goals of its deployment.
#pragma once

#include <string>

#include "measure/measurements.h"

namespace rejoin::simulation {

struct Verdict {
  bool is_met = false;
  double value = 0;   // in the goal's unit; infinite for never, and where nothing was measured
  std::string words;  // what was measured, and by how much it misses
};

std::string goal_text(const Goal& goal);
Verdict judge(const Goal& goal, const Scenario& scenario, const Measurements& measured);
// All that it misses, as one sentence; empty when it misses none.
std::string missed_goals(const Scenario& scenario, const Measurements& measured);

std::string cut_text(const Cut& cut);  // "the partition of shop07 at 09:00:00"

}  // namespace rejoin::simulation
