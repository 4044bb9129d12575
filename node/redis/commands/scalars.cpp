#include "redis/commands/scalars.h"

#include <cmath>

#include "redis/protocol/command_error.h"
#include "redis/protocol/numbers.h"
#include "rejoin/crdt/types/float_counter.h"

namespace rejoin::node::redis {
namespace {

constexpr std::size_t total_chars_max = 40;

bool has_kind(const std::optional<Scalar>& scalar, Scalar::Kind kind) {
  return scalar && scalar->kind == kind;
}

std::optional<FixedDecimal> parse_total(std::string_view text) {
  return text.size() <= total_chars_max ? FixedDecimal::parse(text) : std::nullopt;
}

// An integer counter of the same name holds the increments that were concurrent with its
// conversion.
FixedDecimal total_of(const MapView& map, std::string_view name) {
  return FloatCounterView(map.map(name)).exact() +
         FixedDecimal({.units = increments_of(map.counter(name))});
}

// Nodes that convert one value concurrently set the same total, and keep each other's increments.
Status set_total(MapRef map, std::string_view name, const FixedDecimal& total) {
  REJOIN_TRY(FloatCounterRef(map.map(name)).set(total));
  return map.counter(name).reset();
}

Status remove_float_counter(MapRef map, std::string_view name) {
  if (!FloatCounterView(MapView(map).map(name)).exists()) return {};
  return map.map(name).clear();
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

std::optional<Scalar> read_scalar(const MapView& map, std::string_view name) {
  std::optional<Value> value = map.reg(name).get();
  if (!value) {
    const CounterView counter = map.counter(name);
    if (!counter.exists()) return std::nullopt;
    return Scalar{counter.value(), Scalar::Kind::counter};
  }
  const auto written = value->is_bytes() ? parse_total(value->contents()) : std::nullopt;
  if (!written || !FloatCounterView(map.map(name)).exists()) return Scalar{*std::move(value)};
  // SET may have spelled the total differently, as in "1.50".
  const FixedDecimal total = total_of(map, name);
  return Scalar{total == *written ? *std::move(value) : Value(total.to_string()),
                Scalar::Kind::float_counter};
}

// A counter that is set to a number stays one, so that concurrent increments still count.
Status write_scalar(MapRef map, std::string_view name, const std::optional<Scalar>& before,
                    std::string_view bytes) {
  if (!before || before->kind == Scalar::Kind::plain) return map.reg(name).set(to_value(bytes));
  if (before->kind == Scalar::Kind::counter) {
    if (const auto number = parse_integer(bytes); number && map.counter(name).set(*number)) {
      return {};
    }
  } else if (const std::optional<FixedDecimal> total = parse_total(bytes)) {
    REJOIN_TRY(set_total(map, name, *total));
    return map.reg(name).set(Value::bytes(bytes));
  }
  REJOIN_TRY(map.reg(name).set(to_value(bytes)));
  REJOIN_TRY(remove_float_counter(map, name));
  return map.counter(name).reset();
}

// Nodes that convert one register concurrently set the counter to the same value, and keep each
// other's increments.
Status add_to_scalar(MapRef map, std::string_view name, const std::optional<Scalar>& before,
                     std::int64_t amount) {
  const std::int64_t value = before ? integer_of(before->value).value_or(0) : 0;
  if (has_kind(before, Scalar::Kind::float_counter)) {
    return raise_scalar(map, name, before, std::to_string(value + amount));
  }
  CounterRef counter = map.counter(name);
  if (has_kind(before, Scalar::Kind::plain)) {
    REJOIN_TRY(counter.set(value));
    REJOIN_TRY(map.reg(name).clear());
  }
  Status added = counter.add(amount);
  // This node's total of all its increments can overflow although the value does not.
  if (!added && added.error().code == ErrorCode::out_of_range) return counter.set(value + amount);
  return added;
}

// The increment is the difference of the two texts, so one node rounds exactly as Redis does.
Status raise_scalar(MapRef map, std::string_view name, const std::optional<Scalar>& before,
                    std::string_view sum) {
  const std::string text = before ? bytes_of(before->value) : "0";
  std::optional<FixedDecimal> from = parse_total(text);
  if (!from) from = parse_total(format_decimal(parse_long_double(text).value_or(0)));
  const std::optional<FixedDecimal> to = parse_total(sum);
  const bool is_counted = has_kind(before, Scalar::Kind::float_counter);
  if (!from || !to || !(*to - *from).is_in_range()) {
    return write_scalar(map, name, before, sum);
  }
  FloatCounterRef counter(map.map(name));
  // A float counter may be left over from a field that was removed or overwritten.
  if (!is_counted && (before || counter.exists())) REJOIN_TRY(set_total(map, name, *from));
  REJOIN_TRY(counter.add(*to - *from));
  return map.reg(name).set(Value::bytes(sum));
}

Status remove_scalar(MapRef map, std::string_view name) {
  REJOIN_TRY(map.reg(name).clear());
  REJOIN_TRY(remove_float_counter(map, name));
  return map.counter(name).reset();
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
