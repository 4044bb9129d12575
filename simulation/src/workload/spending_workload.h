// A workload of float counters, and of entries with a TTL that are written and removed
// concurrently.
#pragma once

#include <memory>

#include "rejoin/simulation/workload.h"

namespace rejoin::simulation {

std::unique_ptr<Workload> make_spending_workload(const WorkloadOptions& options);

}  // namespace rejoin::simulation
