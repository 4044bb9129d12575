// Operations on the children of a map, whatever their types.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin {

// Visits the children that exist, in no meaningful order, and loads those that are evicted.
// `visit` must not write. O(children).
void for_each_child(const MapView& map,
                    const std::function<void(std::string_view name, Type type)>& visit);

// A hash of the writes that a child shows. It changes with every write there, even one that repeats
// a value, and is zero if the child does not exist. O(subtree).
StateHash hash_of_child(const MapView& map, std::string_view name);

// Whether a child shows a write that `clock` does not include. O(subtree).
bool has_writes_beyond(const MapView& map, std::string_view name, const Clock& clock);

// An estimate of the memory that a child takes while it is in the cache. O(subtree).
std::size_t memory_of_child(const MapView& map, std::string_view name);

// Writes what the child `from` shows under the name `to`, which should not exist. Expiries are not
// copied. After an error, a part may be written. O(subtree).
Status copy_child(MapRef& map, std::string_view from, std::string_view to);

// The expiry that is set for this name itself, even if it has passed or nothing is there. All
// ancestors must be maps. O(1) in a document without expiries.
std::optional<WallTime> expiry_of_name(const MapView& map, std::string_view name);

}  // namespace rejoin
