#include "redis/protocol/numbers.h"

#include <array>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "redis/protocol/c_locale.h"
#include "redis/protocol/command_error.h"

namespace rejoin::node::redis {
namespace {

constexpr std::size_t decimal_chars_max = 5U << 10;  // the largest long double has 4,933 digits

// from_chars() would reject a plus sign and hexadecimal numbers, which Redis accepts.
template <class Real>
std::optional<Real> parse_real(std::string_view text, Real (*convert)(const char*, char**)) {
  if (text.empty() || text.size() >= decimal_chars_max) return std::nullopt;
  const CLocale c_locale;
  if (std::isspace(static_cast<unsigned char>(text.front())) != 0) return std::nullopt;
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const Real value = convert(terminated.c_str(), &end);
  const bool is_out_of_range = errno == ERANGE && (std::isinf(value) || value == 0);
  if (end != terminated.c_str() + text.size() || is_out_of_range || std::isnan(value)) {
    return std::nullopt;
  }
  return value;
}

}  // namespace

std::optional<std::int64_t> parse_integer(std::string_view text) {
  if (text.starts_with("-0") || (text.starts_with('0') && text.size() > 1)) return std::nullopt;
  std::int64_t value = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (failure != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::optional<double> parse_double(std::string_view text) {
  return parse_real<double>(text, std::strtod);
}

std::optional<long double> parse_long_double(std::string_view text) {
  return parse_real<long double>(text, std::strtold);
}

std::int64_t to_integer(std::string_view text, const char* error) {
  const std::optional<std::int64_t> value = parse_integer(text);
  if (!value) fail(error);
  return *value;
}

double to_double(std::string_view text, const char* error) {
  const std::optional<double> value = parse_double(text);
  if (!value) fail(error);
  return *value;
}

std::string format_double(double value) {
  std::array<char, 32> text{};
  return {text.data(),
          std::to_chars(text.begin(), text.end(), value, std::chars_format::general, 17).ptr};
}

std::string format_decimal(long double value) {
  std::array<char, decimal_chars_max> digits{};
  std::string text(
      digits.data(),
      std::to_chars(digits.begin(), digits.end(), value, std::chars_format::fixed, 17).ptr);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace rejoin::node::redis
