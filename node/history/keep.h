// How an archive keeps step with the storage beside it.
#pragma once

#include <string>
#include <vector>

#include "history/archive/archive.h"
#include "store/storage.h"

namespace rejoin::node::history {

// Before anything else of a space, with what the storage gave back of it. The events of its log may
// not be in the archive yet.
Status begin(Archive& archive, const StoredSpace& stored);
// The same of a space that is open already, and has so far kept no history: it has all of `clock`,
// retired ids included.
Status begin(Archive& archive, const std::string& space, const Clock& clock);

// What a batch brings to the spaces that keep their history. Before the storage has it: the batch
// may let the log go that has it otherwise. One that comes again brings nothing new. It syncs at
// most once. Archive::confirm() is for when the storage has it.
Status keep(Archive& archive, const PersistBatch& batch);

}  // namespace rejoin::node::history
