// Describes cells and the writes to them, for a timeline.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rejoin/crdt/document.h"
#include "rejoin/crdt/event.h"

namespace rejoin::simulation {

// The cell or map that contains the path: the elements of a set or list are part of it.
Path cell_of(const Path& path);
// The cells of these paths, each once, and without the maps that contain another one of them.
std::vector<Path> cells_of(const std::vector<Path>& paths);
// Whether Rejoin keeps the cell for itself, like the records of idempotency keys.
bool is_internal_cell(const std::string& space, const Path& cell);

std::string cell_name(const std::string& space, const Path& cell);     // "main /seats/1 (register)"
std::string cell_reading(const Document& document, const Path& cell);  // "= 3", "is removed"

struct CellWrite {
  Path cell;
  // "= 3", "gains 3" or "is removed". Unset if only the document has the result.
  std::optional<std::string> text;
};
std::vector<CellWrite> cell_writes(const Event& event);

}  // namespace rejoin::simulation
