// Nodes that nobody looks at, in a few bytes each.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "nodes/node.h"

namespace rejoin {

struct PackedNodes {
  // The hashes of their paths, which nothing makes smaller; then all else, compressed.
  std::string bytes;
  std::size_t plain_bytes = 0;  // of that before
  // What some of them hold beside their cells, in their order, where it is more than a plain list.
  std::vector<std::unique_ptr<CellExtra>> extras;
};

// `first` is the index of the first of them. They are left without contents.
PackedNodes pack_nodes(std::span<Node> nodes, NodeIndex first);
// Into nodes that are new. They take the extras.
void unpack_nodes(PackedNodes& packed, std::span<Node> nodes, NodeIndex first);
// Instead of packing them anew, where nothing of them was changed since.
void take_back_extras(PackedNodes& packed, std::span<Node> nodes);

}  // namespace rejoin
