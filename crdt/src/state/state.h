// The cells of a document, and all that is kept in step with them. It is enough to load, hash and
// save cells; a Store (store/store.h) adds paging and local writes.
//
// Cost a cell: one Node (136 bytes, one entry in place), 12 to 24 bytes of hash table, and 16
// bytes of index an entry. A write costs one table look-up a new path step, two entry hashes, and
// one append to the index.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cells/latest.h"
#include "nodes/memos.h"
#include "nodes/node_tree.h"
#include "segments/segments.h"
#include "state/cells.h"
#include "state/changed_nodes.h"
#include "state/expiries.h"
#include "state/undo_log.h"
#include "state/write_index.h"
#include "writers/writers.h"

namespace rejoin {

class State {
 public:
  explicit State(ReplicaId self) : writers(self) {}
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  // Of a paged document. It must outlive the sequences.
  std::optional<SegmentCache> segments;

  Writers writers;                                   // who wrote, and what was seen of them
  NodeTree tree;                                     // where things are
  WriteIndex written{tree, writers};                 // who wrote where
  Memos memos{tree};                                 // what was worked out of them
  ChangedNodes changed{tree};                        // for watchers
  UndoLog undo;                                      // of the open transaction
  Expiries expiries{tree, writers, memos, changed};  // what is held, and not shown
  Cells cells{tree, writers, memos, changed, undo, expiries};  // what is there

  // While it is loaded: nodes below a list that did not have their element when they came.
  std::vector<NodeIndex> maybe_orphans;
  // While a document that is not paged is loaded: heads and segments. Afterwards: the segments
  // that the next change of their sequence deletes.
  StoredCells unjoined;
  std::set<std::string> stale_segments;

  SegmentCache* segment_cache() { return segments ? &*segments : nullptr; }
};

// The register must have a value.
inline const Value& register_value(const State& state, NodeIndex cell) {
  return latest(state.writers, std::get<Entries>(state.tree.node(cell).cell))->value;
}

}  // namespace rejoin
