// Which cells hold what a replica wrote since some write: found without looking at the others.
#pragma once

#include <utility>
#include <vector>

#include "nodes/node_tree.h"
#include "writers/writers.h"

namespace rejoin {

class WriteIndex {
 public:
  using NewItems = std::vector<std::pair<ReplicaIndex, IndexItem>>;

  WriteIndex(NodeTree& tree, Writers& writers) : tree_(tree), writers_(writers) {}

  void append(ReplicaIndex replica, Sequence sequence, NodeIndex node);
  void insert_sorted(NewItems items);
  // Of what was appended in any order while a document was loaded.
  void sort();
  // Sweeps out what is stale where there is much of it. Not within a transaction, which may be
  // undone.
  void compact_if_stale(ReplicaIndex replica) {
    if (writers_[replica].wants_compaction()) compact(replica);
  }
  // The same for every replica. It also frees the memory of an index that has become much smaller.
  void compact_all_stale() {
    for (ReplicaIndex r = 0; r < writers_.size(); ++r) {
      compact_if_stale(r);
      std::vector<IndexItem>& index = writers_[r].index;
      if (index.size() < index.capacity() / 4) index.shrink_to_fit();
    }
  }
  void compact_all() {
    for (ReplicaIndex r = 0; r < writers_.size(); ++r) compact(r);
  }
  // The cells with writes beyond `since`, a clock by number.
  std::vector<NodeIndex> touched_since(const std::vector<Sequence>& since) const;

 private:
  static bool is_valid(ReplicaIndex replica, const IndexItem& item, const Node& n);
  void compact(ReplicaIndex replica);

  NodeTree& tree_;
  Writers& writers_;
};

}  // namespace rejoin
