// What merges have found that the host must hear of (host/merges.h).
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <utility>

#include "cells/effect.h"
#include "nodes/node_tree.h"
#include "values/function_ref.h"
#include "writers/writers.h"

namespace rejoin {

// Visits the last dot and the value of each live write in a cell, except for those that only make a
// container exist.
void for_each_write(const NodeTree& tree, NodeIndex cell,
                    FunctionRef<void(LocalDot, const Value&)> visit);

class MergeNotes {
 public:
  MergeNotes(const NodeTree& tree, const Writers& writers) : tree_(tree), writers_(writers) {}

  bool is_enabled = false;

  // ---- Conflicts ----
  // Call it for each node on the path of a merged write, before that write.
  void note_path(NodeIndex node) {
    if (tree_.node(node).shares_name && tree_.node(node).live == 0) note_rivalry(node);
  }
  void note_rivalry(NodeIndex cell);
  std::set<NodeRef> take_rivalries() { return std::exchange(rivalries_, {}); }

  // ---- Writes inside list elements that were removed concurrently ----
  // While one lives, the contents of a dropped element are noted unless its remover has seen them.
  class Removal {
   public:
    Removal(MergeNotes& notes, FunctionRef<bool(LocalDot)> was_seen)
        : notes_(notes), was_seen_(was_seen) {
      if (notes.is_enabled) notes.was_seen_ = &was_seen_;
    }
    ~Removal() { notes_.was_seen_ = nullptr; }
    Removal(const Removal&) = delete;
    Removal& operator=(const Removal&) = delete;

   private:
    MergeNotes& notes_;
    FunctionRef<bool(LocalDot)> was_seen_;
  };
  void note_dropped(NodeIndex cell);
  void note_orphaned(NodeIndex cell, const Effect& effect, ReplicaIndex writer);

  // By cell and write. A counter has one total for each writer, under sequence 0.
  using Orphans = std::map<Path, std::map<Dot, Value>>;
  const Orphans& orphans() const { return orphans_; }
  void forget_orphans() {
    orphans_.clear();
    orphan_bytes_ = 0;
  }

 private:
  void add_orphan(NodeIndex cell, LocalDot write, const Value& value);

  const NodeTree& tree_;
  const Writers& writers_;
  std::set<NodeRef> rivalries_;
  const FunctionRef<bool(LocalDot)>* was_seen_ = nullptr;
  Orphans orphans_;
  std::size_t orphan_bytes_ = 0;
};

}  // namespace rejoin
