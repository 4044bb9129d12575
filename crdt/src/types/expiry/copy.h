// Writing again, at another place, what a subtree shows.
#pragma once

#include "store/store.h"

namespace rejoin {

struct NameInMap {
  NodeIndex map;
  Value name;
};

// What `to` holds counts as written later: its values stay, also if they have another type, its
// elements stand behind those that come (in a log, before them), counters add up. Of siblings the
// one that is read is copied; of a bounded counter this replica's rights alone, as no two may come
// to hold the same. After an error a part is written.
Status copy_value(Store& store, const NameInMap& from, const NameInMap& to);

}  // namespace rejoin
