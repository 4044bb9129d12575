// How small and how large a window of history may be asked for.
#pragma once

#include <cstdint>

namespace rejoin::node {

// A window moves in steps of an eighth, and each needs a checkpoint.
inline constexpr std::int64_t history_bytes_min = 1'000'000;
inline constexpr std::int64_t history_days_max = 100'000;

}  // namespace rejoin::node
