// Which events are part of a path's history.
#pragma once

#include <span>

#include "rejoin/crdt/history.h"

namespace rejoin::node::history {

// Like touches_any(), but false for an event that only created or unmarked a map above the places.
// Such an event cannot change what is read there, and a token limited to them must not see it.
bool affects(const Event& event, std::span<const Path> places);

}  // namespace rejoin::node::history
