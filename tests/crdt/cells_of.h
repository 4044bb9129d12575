// Addresses a map's cells by type and name, as release 0.3.0 did. A write leaves the other values
// of its name in place.
#pragma once

#include "rejoin/crdt/types/map.h"

namespace rejoin {

struct CellsOf : MapRef {
  explicit CellsOf(const MapRef& map) : MapRef(map) { type_ = {}; }
};

}  // namespace rejoin
