// How Redis keys and values are stored in a space (docs/internals/redis.md).
//
// A key is a child of the map /redis, and its Redis type follows from the type of that child.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "rejoin/crdt/types/map.h"

namespace rejoin::node::redis {

inline constexpr std::string_view keys_map = "redis";

enum class KeyType : std::uint8_t { none, string, hash, list, set, zset, stream };
std::string_view name_of(KeyType type);  // as TYPE reports it

struct StoredType {
  Type cell;
  KeyType key;
};
// Nodes can give one key several types concurrently. The first of these that exists is shown.
inline constexpr std::array stored_types = {
    StoredType{Type::reg, KeyType::string}, StoredType{Type::counter, KeyType::string},
    StoredType{Type::map, KeyType::hash},   StoredType{Type::list, KeyType::list},
    StoredType{Type::set, KeyType::set},    StoredType{Type::sorted_set, KeyType::zset},
};
// A map that has a max_register of this name is a stream.
inline constexpr std::string_view stream_marker = "last_id";

// The name under which a key or a hash field is stored. Names must be UTF-8, so other bytes are
// stored as "base64:" and their encoding. So is a key that begins with that prefix.
class Name {
 public:
  explicit Name(std::string_view bytes);
  std::string_view bytes() const { return bytes_; }  // as the client sent it; not owned
  std::string_view name() const { return escaped_.empty() ? bytes_ : escaped_; }

 private:
  std::string_view bytes_;
  std::string escaped_;
};
std::string bytes_of_name(std::string name);
inline constexpr std::string_view escape_prefix = "base64:";

Path path_of_key(std::string_view name, Type type);

// A key, and what it held when it was looked up.
class Key : public Name {
 public:
  Key(const MapView& keys, std::string_view bytes);

  KeyType type() const { return stored_.key; }
  Type cell_type() const { return stored_.cell; }  // of a key that exists
  bool exists() const { return type() != KeyType::none; }
  const Value& value() const { return value_; }  // of a string
  Path path() const { return path_of_key(name(), cell_type()); }

 private:
  StoredType stored_{Type::reg, KeyType::none};
  Value value_;
};

// A string if the bytes are UTF-8, so that other interfaces show text as text.
Value to_value(std::string_view bytes);
// Numbers and booleans that other interfaces wrote appear as their text.
std::string bytes_of(const Value& value);

// A string or a hash field is a register, or a counter once it has been incremented. If a name has
// both, the register is shown.
struct Scalar {
  Value value;
  bool is_counter = false;
};
std::optional<Scalar> read_scalar(const MapView& map, std::string_view name);
Status write_scalar(MapRef map, std::string_view name, bool is_counter, std::string_view bytes);
// Adds `amount` to the integer `before`, which is what the name shows now. The sum must fit.
Status add_to_scalar(MapRef map, std::string_view name, bool is_register, std::int64_t before,
                     std::int64_t amount);
std::optional<std::int64_t> integer_of(const Value& value);
// These fail the command if the sum does not fit. The second returns it as text.
std::int64_t checked_sum(std::int64_t value, std::int64_t amount);
std::string decimal_sum(long double value, long double amount);

}  // namespace rejoin::node::redis
