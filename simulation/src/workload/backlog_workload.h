// A workload whose state, backlog and garbage all outgrow a node's memory.
#pragma once

#include <memory>

#include "rejoin/simulation/workload.h"

namespace rejoin::simulation {

std::unique_ptr<Workload> make_backlog_workload(const WorkloadOptions& options);

}  // namespace rejoin::simulation
