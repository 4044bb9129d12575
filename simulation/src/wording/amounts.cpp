#include "wording/amounts.h"

#include <cmath>
#include <cstdio>

namespace rejoin::simulation {
std::string moment_text(Duration at) {
  const int second = static_cast<int>(at % a_day / std::chrono::seconds(1));
  char text[32];
  std::snprintf(text, sizeof text, "%02d:%02d:%02d", second / 3'600, second / 60 % 60, second % 60);
  return at < a_day ? text : "day " + std::to_string(at / a_day + 1) + ' ' + text;
}

// What is not all never reads as all.
std::string share_text(double share) {
  if (share <= 0.999 || share >= 1) return three_digits(share * 100, "%");
  return decimal_text(std::floor(share * 1e5 + 1e-6) / 1e3, std::chars_format::general, 6) + '%';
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
