// Formats the difference between two clocks for messages.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string>

namespace rejoin::node {

inline std::string span_text(std::int64_t millis) {
  constexpr std::int64_t second = 1000, hour = 3600 * second, day = 24 * hour;
  const std::int64_t apart = std::abs(millis);
  const auto in = [&](std::int64_t unit) { return std::to_string((apart + unit / 2) / unit); };
  return apart < 2 * hour  ? in(second) + " s"
         : apart < 3 * day ? in(hour) + " h"
                           : in(day) + " days";
}

}  // namespace rejoin::node
