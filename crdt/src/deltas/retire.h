#pragma once

#include "store/store.h"

namespace rejoin {

// Leaves a replica out of the clock. False when nothing of it is in there.
bool retire(Store& store, const ReplicaId& id);

// Gives the numbers of retired replicas of which nothing is here any more to others, where there
// are many of them.
void free_unused_numbers(Store& store);

}  // namespace rejoin
