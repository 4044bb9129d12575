// The result of a transaction.
#pragma once

#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/event.h"

namespace rejoin::node {

// A commit, as the caller gets it back. Empty transactions give no event.
struct Committed {
  EventPtr event;  // null when nothing was written
  Clock clock;     // of the space right after: the causal token of this commit
};

}  // namespace rejoin::node
