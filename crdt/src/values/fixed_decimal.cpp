#include "rejoin/crdt/fixed_decimal.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "values/saturate.h"

namespace rejoin {
namespace {

constexpr std::size_t decimal_places = 18;
constexpr WideSum attos_per_nano = 1'000'000'000;
constexpr WideSum attos_per_unit = attos_per_nano * attos_per_nano;
constexpr WideSum attos_limit = attos_per_unit * attos_per_unit;

bool are_decimal_digits(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

std::string digits_of(WideSum number, std::size_t count_min) {
  std::string digits;
  for (; number > 0 || digits.size() < count_min; number /= 10) {
    digits += static_cast<char>('0' + static_cast<int>(number % 10));
  }
  std::ranges::reverse(digits);
  return digits;
}

}  // namespace

FixedDecimal::FixedDecimal(const Parts& parts)
    : attos_(parts.units * attos_per_unit + parts.nanos * attos_per_nano + parts.attos) {}

std::optional<FixedDecimal> FixedDecimal::parse(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative) text.remove_prefix(1);
  const std::string_view whole = text.substr(0, text.find('.'));
  const std::string_view fraction = text.substr(std::min(whole.size() + 1, text.size()));
  if (whole.empty() || whole.size() > decimal_places || text.ends_with('.') ||
      !are_decimal_digits(whole) || !are_decimal_digits(fraction)) {
    return std::nullopt;
  }
  FixedDecimal number;
  for (const char digit : whole) number.attos_ = number.attos_ * 10 + (digit - '0');
  for (std::size_t place = 0; place < decimal_places; ++place) {
    number.attos_ = number.attos_ * 10 + (place < fraction.size() ? fraction[place] - '0' : 0);
  }
  if (fraction.size() > decimal_places && fraction[decimal_places] >= '5') ++number.attos_;
  if (is_negative) number.attos_ = -number.attos_;
  return number.is_in_range() ? std::optional(number) : std::nullopt;
}

std::optional<FixedDecimal> FixedDecimal::of(double number) {
  if (std::abs(number) < 1e-20) return FixedDecimal();
  std::array<char, 48> text{};
  const auto [end, failure] =
      std::to_chars(text.begin(), text.end(), number, std::chars_format::fixed);
  return failure == std::errc() ? parse({text.data(), end}) : std::nullopt;
}

bool FixedDecimal::is_in_range() const { return attos_ < attos_limit && attos_ > -attos_limit; }

FixedDecimal::Parts FixedDecimal::parts() const {
  return {saturate(attos_ / attos_per_unit), saturate(attos_ % attos_per_unit / attos_per_nano),
          saturate(attos_ % attos_per_nano)};
}

std::string FixedDecimal::to_string() const {
  std::string text = digits_of(attos_ < 0 ? -attos_ : attos_, decimal_places + 1);
  text.insert(text.size() - decimal_places, ".");
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return attos_ < 0 ? '-' + text : text;
}

double FixedDecimal::to_double() const {
  const std::string text = to_string();
  double number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

}  // namespace rejoin
