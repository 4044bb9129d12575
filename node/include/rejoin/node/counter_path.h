// Validates the path of a bounded counter.
#pragma once

#include "rejoin/crdt/path.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

// `wrong_type` unless the path is that of a bounded counter below maps.
Status check_counter_path(const Path& counter);

}  // namespace rejoin::node
