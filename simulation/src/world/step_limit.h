// How many steps a run may take, and what it means when it takes more.
#pragma once

#include <string>

#include "rejoin/simulation/cluster.h"

namespace rejoin::simulation {

class StepLimit {
 public:
  // `links`: directions in which nodes talk. `exchange_interval`: the shortest.
  StepLimit(const Scenario& scenario, std::uint64_t links, Duration exchange_interval)
      : stated_(scenario.steps_max), links_(links), exchange_interval_(exchange_interval) {}

  bool is_passed(std::uint64_t steps, Duration now, std::uint64_t client_steps) const {
    if (stated_ > 0) return steps > stated_;
    return steps > for_faults && steps > for_faults + explained(now, client_steps);
  }
  std::string why(const Cluster& cluster, std::uint64_t steps, std::uint64_t client_steps) const;

 private:
  static constexpr std::uint64_t for_faults = 5'000'000;  // and for catching up after them

  std::uint64_t explained(Duration now, std::uint64_t client_steps) const;

  std::uint64_t stated_;
  std::uint64_t links_;
  Duration exchange_interval_;
};

}  // namespace rejoin::simulation
