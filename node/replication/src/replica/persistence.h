// A replica's part in a batch: its checkpoint, and what follows when the batch is durable.
#pragma once

#include <optional>

#include "replica/step.h"

namespace rejoin::node::persistence {

// Returns a checkpoint if one is due.
std::optional<CheckpointRecord> begin_batch(Step& step);
Clock take_in_flight(Replica& replica);
void end_batch(Step& step, Clock written);  // the result of take_in_flight()
bool is_checkpoint_due(const Step& step);

}  // namespace rejoin::node::persistence
