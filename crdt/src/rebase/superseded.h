#pragma once

#include "names/name.h"

namespace rejoin {

// Whether the name of this cell has a superseded value. It does not look below the name.
bool has_superseded(Store& store, NodeIndex cell);

}  // namespace rejoin
