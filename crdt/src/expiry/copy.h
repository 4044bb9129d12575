// Writing again, at another place, what a subtree shows.
#pragma once

#include "store/store.h"

namespace rejoin {

// `to` has the type of `from`, and what it holds counts as written later: its values stay, its
// elements stand behind those that come (in a log, before them), counters add up. Of siblings the
// one that is read is copied; of a bounded counter this replica's rights alone, as no two may come
// to hold the same. After an error a part is written.
Status copy_cells(Store& store, NodeIndex from, NodeIndex to);
// The same from one document to another.
Status copy_cells(Store& source, NodeIndex from, Store& target, NodeIndex to);

}  // namespace rejoin
