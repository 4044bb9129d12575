// A replica's part in a batch: its checkpoint, and what follows when the batch is durable.
#pragma once

#include <optional>

#include "replica/step.h"

namespace rejoin::node::persistence {

// Returns a checkpoint if one is due.
std::optional<CheckpointRecord> begin_batch(Step& step);
void end_batch(Step& step);

}  // namespace rejoin::node::persistence
