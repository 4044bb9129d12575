// A document: its parts, each with what it alone knows. docs/internals/kernel.md explains the
// design and what it was chosen against.
//
// Cost a cell: one Node (136 bytes, one entry in place), 12 to 24 bytes of hash table, and 16
// bytes of index an entry. A write costs one table look-up a new path step, two entry hashes, and
// one append to the index.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "nodes/node_tree.h"
#include "paging/pager.h"
#include "store/cells.h"
#include "store/changed_nodes.h"
#include "store/expiries.h"
#include "store/memos.h"
#include "store/undo_log.h"
#include "store/write_index.h"
#include "store/writers.h"
#include "types/assignments.h"
#include "writes/local_writes.h"

namespace rejoin {

class Store {
 public:
  explicit Store(ReplicaId self) : writers(self) {}
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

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
  LocalWrites writes{*this};                                   // how this replica changes it
  OverruledCache overruled;

  // While it is loaded: nodes below a list that did not have their element when they came.
  std::vector<NodeIndex> maybe_orphans;
  // While a document that is not paged is loaded: heads and segments. Afterwards: the segments
  // that the next change of their sequence deletes.
  StoredCells unjoined;
  std::set<std::string> stale_segments;

  std::unique_ptr<Pager> pager;  // null unless the document is paged
  bool has_evicted() const { return pager && pager->has_evicted(); }
  // For a read that must not see another reader's loads halfway (Pager::exclude_readers()).
  void exclude_readers() const {
    if (has_evicted()) pager->exclude_readers();
  }
  SegmentCache* segment_cache() { return segments ? &*segments : nullptr; }
};

// Base of those who do one kind of work on a document: what they have at hand.
class StoreWorker {
 public:
  explicit StoreWorker(Store& store)
      : store_(store), tree_(store.tree), writers_(store.writers), cells_(store.cells) {}

 protected:
  Store& store_;
  NodeTree& tree_;
  Writers& writers_;
  Cells& cells_;
};

}  // namespace rejoin
