// The life of a replica's patch (store/patch.h), in which a merge builds the replica's next state.
//
//   open       The patched cells are a fork of the last checkpoint. Before the replica's later
//              checkpoints overwrite a cell, the patch gets its former content.
//   committed  They are the replica's cells. A checkpoint takes its cells out of the patch, and the
//              others are folded in, one part per batch.
//
// The patch may be read only while Replica::Copy::staged_at is durable.
#pragma once

#include "replica/step.h"

namespace rejoin::node::patching {

// The patch must be stored and empty. Null while a checkpoint is being written.
const Replica::Patch* open(Step& step);
void write(Step& step, StoredCells cells);
// The same batch must have the first checkpoint of the document that reads the patched cells.
void commit(Step& step);
void drop(Step& step);  // unless it is committed; a crash may have left one

// Completes the batch that has this checkpoint. After a failure, the open patch must be dropped.
Status on_checkpoint(Step& step, const StoredCells& dirty, const StoredCells& index);
Micros fold(Step& step);  // of a committed patch; returns when it is due again

}  // namespace rejoin::node::patching
