// How a write replaces the other values under its name, and under the names above it.
#pragma once

#include "names/name.h"
#include "rejoin/crdt/result.h"
#include "rejoin/crdt/types/cell.h"

namespace rejoin {

// Returns `wrong_type` unless each name on the path to `cell` can take the write. Otherwise the
// transaction's next write at or below `cell` calls displace_others() first. So a write that fails,
// or has nothing to do, changes nothing.
Status claim_names(Store& store, NodeIndex cell, WriteIntent intent);
void displace_others(Store& store, NodeIndex cell, WriteIntent intent);

// Removes all that a name holds except the value that it shows, or that too. The name keeps its
// expiry.
Status end_conflict(Store& store, const Name& name);
Status vacate(Store& store, const Name& name);
// The same for one of its cells.
Status give_way(Store& store, NodeIndex cell);

}  // namespace rejoin
