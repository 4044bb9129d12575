// Where a node keeps its Badge: a small file in its directory, beside the store.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "core/core.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

// Generates the parts of a node identity that were not found on disk.
Badge complete_badge(Badge stored, bool has_store, const std::function<std::uint64_t()>& random);

// Drawn anew where the file is missing or cannot be read: the node then belongs to the first whom
// it meets. Without a directory nothing is kept.
Badge load_badge(const std::string& directory);
// As replace_file().
Status save_badge(const std::string& directory, const Badge& badge);

}  // namespace rejoin::node
