// A replica's part in a batch: its checkpoint, and what follows when the batch is durable.
#pragma once

#include <optional>

#include "replica/step.h"

namespace rejoin::node::persistence {

// A checkpoint of the document as it is now. Nothing may use the document before encode().
struct DueCheckpoint {
  CheckpointRecord record;  // without what encode() adds
  bool wants_all_cells = false;
  bool was_replaced = false;
  bool is_small = false;  // not worth another thread

  // `index` gets the index cells of a paged document.
  CheckpointRecord encode(Document& document, StoredCells& index) const;
};

std::optional<DueCheckpoint> begin_batch(Step& step);
Clock take_in_flight(Replica& replica);
void end_batch(Step& step, Clock written);  // the result of take_in_flight()
// Whether the next batch must wait for a thread that is using the space.
bool is_checkpoint_overdue(const Step& step);

}  // namespace rejoin::node::persistence
