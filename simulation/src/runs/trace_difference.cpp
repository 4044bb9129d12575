#include "runs/trace_difference.h"

#include <algorithm>

namespace rejoin::simulation {

std::optional<TraceDifference> first_difference(std::string_view first, std::string_view second) {
  if (first == second) return std::nullopt;
  const std::string_view common(first.begin(), std::ranges::mismatch(first, second).in1);
  const std::size_t start = common.rfind('\n') + 1;  // 0 on the first line
  const auto line_of = [&](std::string_view trace) {
    return trace.substr(start, trace.find('\n', start) - start);
  };
  return TraceDifference{1 + static_cast<std::size_t>(std::ranges::count(common, '\n')),
                         line_of(first), line_of(second)};
}

}  // namespace rejoin::simulation
