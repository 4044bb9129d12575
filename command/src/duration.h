// Lengths of time, as people type them.
#pragma once

#include <charconv>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

namespace rejoin::command {

// A whole number with ms, s, m, h or d.
inline std::optional<std::chrono::milliseconds> typed_duration(std::string_view text) {
  constexpr std::pair<std::string_view, std::int64_t> units_ms[] = {
      {"ms", 1}, {"s", 1000}, {"m", 60'000}, {"h", 3'600'000}, {"d", 86'400'000}};
  std::uint32_t count = 0;
  const char* end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, count);
  for (const auto& [unit, ms] : units_ms) {
    if (error == std::errc() && unit == std::string_view(rest, end))
      return std::chrono::milliseconds(count * ms);
  }
  return {};
}

}  // namespace rejoin::command
