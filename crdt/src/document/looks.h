// A document looked at as a whole.
#pragma once

#include <string>
#include <vector>

#include "rejoin/crdt/history.h"
#include "store/store.h"

namespace rejoin {

// The same bytes for the same state, however it came to be.
std::string canonical_state(const Store& store);

// Which writes stand behind what is read at a node and below.
std::vector<Origin> origins(Store& store, NodeIndex index);
// Those of one stored cell, whatever else its name holds.
std::vector<Origin> cell_origins(const Store& store, NodeIndex index);

// Whether all that is kept in step is in step; for tests, it costs much.
Status check_invariants(const Store& store);

}  // namespace rejoin
