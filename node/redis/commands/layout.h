// How Redis keys and values are stored in a space (docs/internals/redis.md).
//
// A key is a child of the map /redis, and its Redis type follows from the type of that child.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "redis/commands/scalars.h"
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
  const std::optional<Scalar>& scalar() const { return scalar_; }  // of a string
  const Value& value() const;                                      // likewise; null if it is absent
  bool is_float_counter() const { return scalar_ && scalar_->kind == Scalar::Kind::float_counter; }
  Path path() const { return path_of_key(name(), cell_type()); }

 private:
  StoredType stored_{Type::reg, KeyType::none};
  std::optional<Scalar> scalar_;
};

}  // namespace rejoin::node::redis
