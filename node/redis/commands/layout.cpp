#include "redis/commands/layout.h"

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

Key::Key(const MapView& keys, std::string_view bytes)
    : Name(bytes), scalar_(read_scalar(keys, name())) {
  if (scalar_) {
    constexpr std::array cell_types = {Type::reg, Type::counter, Type::map};  // by Scalar::Kind
    stored_ = {cell_types[static_cast<std::size_t>(scalar_->kind)], KeyType::string};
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

const Value& Key::value() const {
  static const Value absent;
  return scalar_ ? scalar_->value : absent;
}

}  // namespace rejoin::node::redis
