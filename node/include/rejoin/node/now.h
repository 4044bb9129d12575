// A reading of the monotonic and wall clocks.
#pragma once

#include <chrono>
#include <cstdint>

namespace rejoin::node {

// A point in time as the core sees it: a clock that never goes back, and the wall clock, which may
// be wrong and may jump.
struct Now {
  std::chrono::microseconds monotonic{0};
  std::uint64_t wall_millis = 0;
};

// A wall clock that shows less, a day in 2001, has not been set since the machine started.
inline constexpr std::uint64_t set_clock_millis_min = 1'000'000'000'000;

}  // namespace rejoin::node
