// What merges leave for the host to do or to report.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin {

// From now on the document keeps notes of its merges. Call it after the log has been replayed.
void note_merges(Document& document);

// The number of names that have got a superseded value since the last call (superseded.h). Throws
// LoadError.
std::size_t take_conflict_count(Document& document);

// Whether a merge has dropped writes because their list element was removed concurrently.
bool has_orphaned_writes(const Document& document);
// Holds those that are not held yet (held_writes.h), and returns how many held writes that made.
std::size_t hold_orphaned_writes(Transaction& transaction, const std::string& node);
void forget_orphaned_writes(Document& document);

}  // namespace rejoin
