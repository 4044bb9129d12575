// Where a node keeps its Badge: a small file in its directory, beside the store.
#pragma once

#include <string>

#include "rejoin/crdt/result.h"
#include "rejoin/node/core.h"

namespace rejoin::node {

// Drawn anew where the file is missing or cannot be read: the node then belongs to the first whom
// it meets. Without a directory nothing is kept.
Badge load_badge(const std::string& directory);
// As replace_file().
Status save_badge(const std::string& directory, const Badge& badge);

}  // namespace rejoin::node
