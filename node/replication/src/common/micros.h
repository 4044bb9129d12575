// Time as the core measures it.
#pragma once

#include <chrono>

namespace rejoin::node {

using Micros = std::chrono::microseconds;

inline constexpr Micros never = Micros::max();

}  // namespace rejoin::node
