// Takes a staged copy (copies.h) into the replica (docs/internals/larger-than-memory.md, "Copies").
//
// A complete copy from a trusted peer replaces the replica's cells, if few local writes must be
// joined into it. Any other is merged into a patch of them (patching.h).
#pragma once

#include "replica/step.h"

namespace rejoin::node::adoption {

// Takes the next step, if all pages are staged and everything that it has written is durable.
void tick(Step& step);
// While there is a patch, the next batch has a checkpoint with these cells.
void on_checkpoint(Step& step, const StoredCells& dirty, const StoredCells& index);

}  // namespace rejoin::node::adoption
