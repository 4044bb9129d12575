// Adding to the held writes of a document (docs/internals/formats.md, "Held writes").
#pragma once

#include <string>

#include "rejoin/crdt/held_writes.h"
#include "store/store.h"

namespace rejoin {

// The longest start of a path whose ancestors are all maps, with every step as a map.
Path enclosing_entry(const Path& path);

// Starts a held write in the open transaction. Returns the map that stands for the parent of
// `path`, in which the caller puts the content under the path's last name.
Result<NodeIndex> begin_held_write(Store& store, const Path& path, HeldWrite::Reason reason,
                                   const std::string& node, const std::string& id);

// Whether hold_value() has held this JSON text for the path. Throws LoadError.
bool is_value_held(const Document& document, const Path& path, const std::string& json);
// The same, even if it was discarded so recently that its tombstone remains.
bool was_value_held(const Store& store, const Path& path, const std::string& json);

}  // namespace rejoin
