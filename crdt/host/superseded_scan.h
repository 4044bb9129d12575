// The superseded values of a document that may be larger than memory.
#pragma once

#include <vector>

#include "rejoin/crdt/superseded.h"

namespace rejoin {

// As superseded_values() for the root and without a limit, but it evicts cells as it goes.
std::vector<Superseded> scan_superseded_values(Document& document);

}  // namespace rejoin
