// Formats amounts for people, with three significant digits.
#pragma once

#include <array>
#include <charconv>
#include <chrono>
#include <cmath>
#include <string>

namespace rejoin {

// Like printf(), in any locale.
inline std::string decimal_text(double number, std::chars_format format, int precision) {
  std::array<char, 352> text{};  // the largest double has 309 digits
  return {text.data(), std::to_chars(text.begin(), text.end(), number, format, precision).ptr};
}

inline std::string three_digits(double number, const char* unit) {
  const double rounded = std::round(number * 1'000) / 1'000;
  if (std::abs(number) < 100) return decimal_text(rounded, std::chars_format::general, 3) + unit;
  return decimal_text(rounded, std::chars_format::fixed, 0) + unit;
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
