#include "redis/commands/layout.h"

#include <cmath>

#include "redis/protocol/command_error.h"
#include "redis/protocol/numbers.h"
#include "rejoin/crdt/base64.h"

namespace rejoin::node::redis {

std::string_view name_of(KeyType type) {
  constexpr std::array names = {"none", "string", "hash", "list", "set", "zset", "stream"};
  return names[static_cast<std::size_t>(type)];
}

Name::Name(std::string_view bytes) : bytes_(bytes) {
  if (bytes.starts_with(escape_prefix) || !is_valid_utf8(bytes)) {
    escaped_ = std::string(escape_prefix) + base64_encode(bytes);
  }
}

std::string bytes_of_name(std::string name) {
  if (!name.starts_with(escape_prefix)) return name;
  return base64_decode(std::string_view(name).substr(escape_prefix.size())).value_or(name);
}

Path path_of_key(std::string_view name, Type type) {
  return Path({{Type::map, Value(keys_map)}, {type, Value(name)}});
}

Key::Key(const MapView& keys, std::string_view bytes) : Name(bytes) {
  if (std::optional<Scalar> scalar = read_scalar(keys, name())) {
    stored_ = {scalar->is_counter ? Type::counter : Type::reg, KeyType::string};
    value_ = std::move(scalar->value);
    return;
  }
  for (const StoredType& stored : stored_types) {
    if (stored.key == KeyType::string || !keys.contains(name(), stored.cell)) continue;
    stored_ = stored;
    if (stored.cell == Type::map && keys.map(name()).contains(stream_marker, Type::max_register)) {
      stored_.key = KeyType::stream;
    }
    return;
  }
}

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
  if (std::optional<Value> value = map.reg(name).get()) return Scalar{*std::move(value)};
  const CounterView counter = map.counter(name);
  if (!counter.exists()) return std::nullopt;
  return Scalar{counter.value(), true};
}

// A counter that is set to an integer stays one, so that concurrent increments still count.
Status write_scalar(MapRef map, std::string_view name, bool is_counter, std::string_view bytes) {
  if (!is_counter) return map.reg(name).set(to_value(bytes));
  CounterRef counter = map.counter(name);
  if (const auto number = parse_integer(bytes); number && counter.set(*number)) return {};
  if (Status written = map.reg(name).set(to_value(bytes)); !written) return written;
  return counter.reset();
}

// Nodes that convert one register concurrently set the counter to the same value, and keep each
// other's increments.
Status add_to_scalar(MapRef map, std::string_view name, bool is_register, std::int64_t before,
                     std::int64_t amount) {
  CounterRef counter = map.counter(name);
  if (is_register) {
    if (Status set = counter.set(before); !set) return set;
    if (Status cleared = map.reg(name).clear(); !cleared) return cleared;
  }
  Status added = counter.add(amount);
  // This node's total of all its increments can overflow although the value does not.
  if (!added && added.error().code == ErrorCode::out_of_range) return counter.set(before + amount);
  return added;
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
