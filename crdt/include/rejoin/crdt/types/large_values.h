// Working with values of a paged document that may not fit into memory. Without a limit on loading
// (CellCache::load_bytes_max), everything here is done at once.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "rejoin/crdt/types/list.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin {

// Removes a child as MapRef::remove() does if it is small enough, and otherwise a part of it.
// Returns false if the caller must call again, in another transaction and with the same
// `position`, which is empty at first. What is written to the child meanwhile may stay.
Result<bool> remove_part(MapRef map, std::string_view name, Type type, std::string& position);

// How many of `count` elements from `first` on one transaction should remove.
std::size_t removable_at_once(const ListView& list, std::size_t first, std::size_t count);

// Whether a container may be too large to load. Read such a map with children_from().
bool is_read_in_pages(const View& container);
// The live cells below a map, not counting its own. O(1).
std::size_t cells_below(const MapView& map);
// Whether the present operation has loaded as much as one step of a long task should.
bool has_loaded_enough(const View& view);
// About how large the event of the open transaction is so far. 0 if none is open.
std::size_t uncommitted_bytes(const View& view);

}  // namespace rejoin
