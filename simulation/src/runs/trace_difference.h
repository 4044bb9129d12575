// Compares the traces of two runs.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace rejoin::simulation {

struct TraceDifference {
  std::size_t line = 0;            // counted from 1
  std::string_view first, second;  // that line in each trace; empty if the trace has ended
};
std::optional<TraceDifference> first_difference(std::string_view first, std::string_view second);

}  // namespace rejoin::simulation
