// The agents of a deployment: each holds conversations at its node, while its place is open.
#pragma once

#include <memory>

#include "rejoin/simulation/workload.h"

namespace rejoin::simulation {

// The scenario outlives it.
std::unique_ptr<Workload> make_agents_workload(const Scenario& scenario);

}  // namespace rejoin::simulation
