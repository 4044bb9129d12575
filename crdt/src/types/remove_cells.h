// Removing a value of any type.
#pragma once

#include "store/store.h"

namespace rejoin {

// Removes a child of a map with all below it, expired or not, and leaves the timetable alone.
Status remove_cells(Store& store, NodeIndex index);

}  // namespace rejoin
