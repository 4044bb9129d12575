// Formats amounts for people, with three significant digits.
#pragma once

#include <array>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <string>

namespace rejoin {

inline std::string three_digits(double number, const char* unit) {
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), std::abs(number) < 100 ? "%.3g%s" : "%.0f%s",
                std::round(number * 1'000) / 1'000, unit);
  return text.data();
}

// "85 ms", "4.2 s", "3.5 h"; the longest duration is "never".
inline std::string duration_text(std::chrono::microseconds time) {
  if (time == std::chrono::microseconds::max()) return "never";
  const double in_seconds = std::chrono::duration<double>(time).count();
  const double size = std::abs(in_seconds);
  if (size > 0 && size < 1) return three_digits(in_seconds * 1'000, " ms");
  if (size < 120) return three_digits(in_seconds, " s");
  if (size < 3'600) return three_digits(in_seconds / 60, " min");
  return three_digits(in_seconds / 3'600, " h");
}

// "730 B", "21.4 MB".
template <class Number>
std::string size_text(Number count) {
  const auto bytes = static_cast<double>(count);
  if (bytes < 1e3) return three_digits(std::round(bytes), " B");
  if (bytes < 1e6) return three_digits(bytes / 1e3, " kB");
  return bytes < 1e9 ? three_digits(bytes / 1e6, " MB") : three_digits(bytes / 1e9, " GB");
}

// A count per second: "0.5", "1200", "150k".
inline std::string rate_text(double rate) {
  if (rate <= 0) return "0";
  return rate < 100'000 ? three_digits(rate, "") : three_digits(rate / 1'000, "k");
}

}  // namespace rejoin
