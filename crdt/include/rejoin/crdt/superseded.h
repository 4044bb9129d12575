// Values that have lost to a concurrent write. The state keeps each until the next write to its
// name, so they can be listed without a history.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "rejoin/crdt/document.h"

namespace rejoin {

struct Superseded {
  Path path;  // with the type of the value that has lost
  std::string json;
  // These are set if a single write has made the value.
  std::optional<Dot> write = {};
  HybridTime time = {};
};

// The first `most` at or below a path, by name. The path's last step may have any type. It lists
// values of another type, and assignments to a register, a number or an array. O(subtree).
std::vector<Superseded> superseded_values(const Document& document, const Path& path = {},
                                          std::size_t most = 1000);

}  // namespace rejoin
