#include "config/quantities.h"

#include <charconv>
#include <initializer_list>
#include <utility>

namespace rejoin::node {
namespace {

std::optional<std::int64_t> parse_quantity(
    std::string_view text, std::initializer_list<std::pair<std::string_view, std::int64_t>> units) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || number < 0) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (text.starts_with(' ')) text.remove_prefix(1);
  for (const auto& [unit, factor] : units) {
    if (text == unit && !__builtin_mul_overflow(number, factor, &number)) return number;
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::int64_t> parse_bytes(std::string_view text) {
  return parse_quantity(
      text, {{"MB", 1'000'000}, {"GB", 1'000'000'000}, {"MiB", 1 << 20}, {"GiB", 1 << 30}});
}

std::optional<std::int64_t> parse_milliseconds(std::string_view text) {
  return parse_quantity(text, {{"ms", 1}, {"s", 1000}, {"m", 60'000}, {"h", 3'600'000}});
}

}  // namespace rejoin::node
