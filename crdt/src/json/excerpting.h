// An excerpt from within a transaction.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "rejoin/crdt/excerpt.h"
#include "store/store.h"

namespace rejoin {

// Of a node that is there. Edits that wait must be done (LocalWrites::settle).
Excerpt excerpt_of(Store& store, NodeIndex index);
// Of the live element at a position of a list, even if it is overruled (types/assignments.h).
nlohmann::json element_json(Store& store, NodeIndex list, std::size_t position);

}  // namespace rejoin
