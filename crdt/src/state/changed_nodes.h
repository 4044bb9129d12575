// What watchers are to hear of: the nodes at which something changed.
#pragma once

#include <vector>

#include "nodes/node_tree.h"
#include "rejoin/crdt/path.h"

namespace rejoin {

class ChangedNodes {
 public:
  explicit ChangedNodes(NodeTree& tree) : tree_(tree) {}

  void track(bool enabled);
  bool is_tracking() const { return tracking_; }
  void add(NodeIndex index);
  // Their places, without those below another, and forgets them.
  std::vector<Path> take();
  std::size_t size() const { return nodes_.size(); }
  // Forgets those that came after the first `size`.
  void shrink(std::size_t size);

 private:
  NodeTree& tree_;
  bool tracking_ = false;
  std::vector<NodeRef> nodes_;
};

}  // namespace rejoin
