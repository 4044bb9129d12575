#include "runs/amounts.h"

#include <cmath>
#include <cstdio>

namespace rejoin::simulation {
namespace {

std::string three_digits(double number, const char* unit) {
  char text[64];
  std::snprintf(text, sizeof text, std::abs(number) < 100 ? "%.3g%s" : "%.0f%s",
                std::round(number * 1'000) / 1'000, unit);
  return text;
}

}  // namespace

std::string time_text(Duration time) {
  if (time == Duration::max()) return "never";
  const double in_seconds = std::chrono::duration<double>(time).count();
  const double size = std::abs(in_seconds);
  if (size > 0 && size < 1) return three_digits(in_seconds * 1'000, " ms");
  if (size < 120) return three_digits(in_seconds, " s");
  if (size < 3'600) return three_digits(in_seconds / 60, " min");
  return three_digits(in_seconds / 3'600, " h");
}

std::string moment_text(Duration at) {
  const int second = static_cast<int>(at % a_day / std::chrono::seconds(1));
  char text[32];
  std::snprintf(text, sizeof text, "%02d:%02d:%02d", second / 3'600, second / 60 % 60, second % 60);
  return at < a_day ? text : "day " + std::to_string(at / a_day + 1) + ' ' + text;
}

std::string size_text(double bytes) {
  if (bytes < 1e3) return three_digits(std::round(bytes), " B");
  if (bytes < 1e6) return three_digits(bytes / 1e3, " kB");
  return bytes < 1e9 ? three_digits(bytes / 1e6, " MB") : three_digits(bytes / 1e9, " GB");
}

// What is not all never reads as all.
std::string share_text(double share) {
  if (share <= 0.999 || share >= 1) return three_digits(share * 100, "%");
  char text[32];
  std::snprintf(text, sizeof text, "%g%%", std::floor(share * 1e5 + 1e-6) / 1e3);
  return text;
}

std::string count_text(std::uint64_t count, const std::string& thing) {
  return std::to_string(count) + ' ' + thing + (count == 1 ? "" : "s");
}

std::string names_text(const std::vector<std::string>& names) {
  constexpr std::size_t named_max = 3;
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    const bool is_last = i + 1 == names.size();
    if (i == named_max && !is_last) {
      return text + " and " + std::to_string(names.size() - i) + " more";
    }
    if (i > 0) text += is_last ? " and " : ", ";
    text += names[i];
  }
  return text;
}

}  // namespace rejoin::simulation
