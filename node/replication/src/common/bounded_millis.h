#pragma once

#include <algorithm>
#include <cstdint>

namespace rejoin::node {

inline constexpr std::uint64_t millis_max = std::uint64_t{1} << 48;

// Bounds a time from a peer, so that arithmetic on it cannot overflow.
inline std::int64_t bounded_millis(std::uint64_t millis) {
  return static_cast<std::int64_t>(std::min(millis, millis_max));
}

}  // namespace rejoin::node
