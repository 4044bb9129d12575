// To whom members have passed their spaces when they stopped (docs/internals/ownership.md).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin::node {

// Stands for a node's name, which a device must not learn. Never 0.
using NodeKey = std::uint64_t;
inline NodeKey node_key(std::string_view name) { return hash_bytes(name).low | 1U; }

// A term of a node ends with a graceful stop. Only the holder of a seat writes it.
struct Seat {
  NodeKey node = 0;
  std::uint64_t term = 0;     // it covers the node's terms since the previous seat, up to this one
  std::uint64_t process = 0;  // that has stopped
  NodeKey holder = 0;

  Status write(Transaction& transaction) const;
  Status remove(Transaction& transaction) const;
};

class Successors {
 public:
  void read(const MapView& member_list);

  std::uint64_t term_of(NodeKey node) const;  // the present one
  // The node that acts for `node` in the spaces that it had in this term.
  NodeKey holder(NodeKey node, std::uint64_t term) const;
  bool has_stopped(std::uint64_t process) const;  // its link may not have timed out yet

  std::map<std::pair<NodeKey, std::uint64_t>, Seat> seats;
};

}  // namespace rejoin::node
