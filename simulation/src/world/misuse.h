// Exceptions for a workload's mistakes. Like any exception from a workload, they fail the run.
#pragma once

#include <stdexcept>

namespace rejoin::simulation {

struct NoSuchNode : std::out_of_range {
  using std::out_of_range::out_of_range;
};

struct NodeIsDown : std::logic_error {
  using std::logic_error::logic_error;
};

}  // namespace rejoin::simulation
