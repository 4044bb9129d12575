#include "redis/commands/scalars.h"

#include <cmath>

#include "redis/protocol/command_error.h"
#include "redis/protocol/numbers.h"
#include "rejoin/crdt/types/float_counter.h"

namespace rejoin::node::redis {
namespace {

constexpr std::size_t total_chars_max = 40;

std::optional<FixedDecimal> parse_total(std::string_view text) {
  return text.size() <= total_chars_max ? FixedDecimal::parse(text) : std::nullopt;
}

}  // namespace

Value to_value(std::string_view bytes) {
  return is_valid_utf8(bytes) ? Value(bytes) : Value::bytes(bytes);
}

std::string bytes_of(const Value& value) {
  if (value.is_integer()) return std::to_string(value.as_integer());
  if (value.is_real() || value.is_bool()) return value.to_string();
  return std::string(value.contents());
}

std::optional<std::int64_t> integer_of(const Value& value) {
  return value.is_integer() ? value.as_integer() : parse_integer(value.contents());
}

// A counter that is set to a number stays one, so that other interfaces still read a number.
Status write_scalar(MapRef map, std::string_view name, const NamedValue& before,
                    std::string_view bytes) {
  if (before.is_float_counter) {
    const std::optional<FixedDecimal> total = parse_total(bytes);
    if (total && total->to_string() == bytes) return FloatCounterRef(map.map(name)).set(*total);
  } else if (before.type == Type::counter) {
    if (const auto number = parse_integer(bytes)) return map.counter(name).set(*number);
  }
  return map.reg(name).set(to_value(bytes));
}

Status add_to_scalar(MapRef map, std::string_view name, const NamedValue& before,
                     std::int64_t amount) {
  CounterRef counter = map.counter(name);
  Status added = counter.add(amount);
  if (added || !before.scalar || before.type == Type::bounded_counter) return added;
  // The kernel does not take every spelling of a number. And this node's total of all its
  // increments can overflow although the value does not.
  const ErrorCode code = added.error().code;
  if (code != ErrorCode::wrong_type && code != ErrorCode::out_of_range) return added;
  const std::int64_t value = integer_of(*before.scalar).value_or(0);
  if (code == ErrorCode::out_of_range) return counter.set(value + amount);
  REJOIN_TRY(counter.set(value));
  return counter.add(amount);
}

// The increment is the difference of the two texts, so one node rounds exactly as Redis does.
Status raise_scalar(MapRef map, std::string_view name, const NamedValue& before,
                    std::string_view sum) {
  const std::string text = before.scalar ? bytes_of(*before.scalar) : "0";
  std::optional<FixedDecimal> from = parse_total(text);
  if (!from) from = parse_total(format_decimal(parse_long_double(text).value_or(0)));
  const std::optional<FixedDecimal> to = parse_total(sum);
  if (!from || !to || !(*to - *from).is_in_range()) return write_scalar(map, name, before, sum);
  FloatCounterRef counter(map.map(name));
  Status added = counter.add(*to - *from);
  if (added || added.error().code != ErrorCode::wrong_type ||
      before.type == Type::bounded_counter) {
    return added;
  }
  REJOIN_TRY(counter.set(*from));  // it was spelled as in "1.50" or "5e3"
  return counter.add(*to - *from);
}

std::int64_t checked_sum(std::int64_t value, std::int64_t amount) {
  std::int64_t sum = 0;
  if (__builtin_add_overflow(value, amount, &sum)) {
    fail("ERR increment or decrement would overflow");
  }
  return sum;
}

std::string decimal_sum(long double value, long double amount) {
  if (!std::isfinite(value + amount)) fail("ERR increment would produce NaN or Infinity");
  return format_decimal(value + amount);
}

}  // namespace rejoin::node::redis
