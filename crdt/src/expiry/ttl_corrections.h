// Moves the deadlines of provisional TTLs by the error of the clock that they were counted from.
#pragma once

#include "store/store.h"

namespace rejoin {

// Examines a bounded number of records, in the open transaction. Call it while
// Expiries::awaits_corrections().
Status correct_ttls(Store& store);

}  // namespace rejoin
