// Replica ids that tell whose they are. An event names its writer by id alone. With 24 bits of a
// hash of the node's name in the id, whoever knows the members' names can say where an event was
// made, without having met that node. Any node can put any mark into an id, so a mark
// only limits what a node is believed about: a device supplies the history of its own ids alone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/id.h"

namespace rejoin {

// The mark takes the last three bytes, which an id's successors keep.
inline ReplicaId with_name_mark(ReplicaId id, std::string_view name) {
  constexpr std::size_t mark_bytes = 3;
  const std::uint64_t mark = hash_bytes(name).low;
  for (std::size_t i = 0; i < mark_bytes; ++i) {
    id.bytes[id.bytes.size() - 1 - i] = static_cast<std::uint8_t>(mark >> (8 * i));
  }
  return id;
}

inline bool has_name_mark(const ReplicaId& id, std::string_view name) {
  return with_name_mark(id, name) == id;
}

}  // namespace rejoin
