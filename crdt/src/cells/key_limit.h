// The size limit of a cell's key.
#pragma once

#include <cstddef>

#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/path.h"

namespace rejoin {

// Queues keep whole messages as members of sorted sets, so these have the limit of values.
constexpr std::size_t key_bytes_max_below(Type parent) {
  return parent == Type::sorted_set ? limits::value_bytes_max : limits::key_bytes_max;
}

}  // namespace rejoin
