// How Redis keys and values are stored in a space (docs/internals/redis.md).
//
// A key is a child of the map /redis, and its Redis type follows from the type of that child.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "redis/commands/scalars.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin::node::redis {

inline constexpr std::string_view keys_map = "redis";

enum class KeyType : std::uint8_t { none, string, hash, list, set, zset, stream, other };
std::string_view name_of(KeyType type);  // as TYPE reports it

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

Path path_of_key(std::string_view name);

// A key, and what it held when it was looked up.
class Key : public Name {
 public:
  Key(const MapView& keys, std::string_view bytes);

  KeyType type() const { return type_; }
  Type cell_type() const { return found_.type.value_or(Type::reg); }
  bool exists() const { return type() != KeyType::none; }
  const NamedValue& found() const { return found_; }
  const Value& value() const;  // of a string; null if it is absent
  Path path() const { return path_of_key(name()); }

 private:
  NamedValue found_;
  KeyType type_ = KeyType::none;
};

}  // namespace rejoin::node::redis
