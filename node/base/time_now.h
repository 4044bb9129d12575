// Reads the monotonic and wall clocks.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/machine.h"
#include "rejoin/node/now.h"

namespace rejoin::node {

inline Now time_now() {
  using std::chrono::duration_cast;
  if (const Machine* machine = Machine::current) return machine->now();
  const auto wall = std::chrono::system_clock::now().time_since_epoch();
  return Now{
      duration_cast<std::chrono::microseconds>(std::chrono::steady_clock::now().time_since_epoch()),
      static_cast<std::uint64_t>(
          std::max<std::int64_t>(0, duration_cast<std::chrono::milliseconds>(wall).count()))};
}

}  // namespace rejoin::node
