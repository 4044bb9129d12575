// Connects a node to its backups in S3, or explains that this build has none.
#pragma once

#include <memory>

#include "engine/runtime.h"
#include "rejoin/node/node_handle.h"

namespace rejoin::node {

// Call it before the store is opened. It does nothing if the directory has one.
Status seed_from_backup(NodeOptions options);
void schedule_backups(const NodeHandle& node, Runtime& runtime);

}  // namespace rejoin::node
