#include "redis/commands/layout.h"

#include <array>

#include "rejoin/crdt/base64.h"

namespace rejoin::node::redis {

std::string_view name_of(KeyType type) {
  constexpr std::array names = {"none", "string", "hash",   "list",
                                "set",  "zset",   "stream", "rejoin"};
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

Path path_of_key(std::string_view name) {
  return Path({{Type::map, Value(keys_map)}, {Type::map, Value(name)}});
}

Key::Key(const MapView& keys, std::string_view bytes)
    : Name(bytes), found_(find_named(keys, name())) {
  if (found_.scalar) {
    type_ = KeyType::string;
  } else if (found_.type == Type::map) {
    const bool is_stream = keys.map(name()).contains(stream_marker, Type::max_register);
    type_ = is_stream ? KeyType::stream : KeyType::hash;
  } else if (found_.type) {
    type_ = found_.type == Type::list         ? KeyType::list
            : found_.type == Type::set        ? KeyType::set
            : found_.type == Type::sorted_set ? KeyType::zset
                                              : KeyType::other;
  }
}

const Value& Key::value() const {
  static const Value absent;
  return found_.scalar ? *found_.scalar : absent;
}

}  // namespace rejoin::node::redis
