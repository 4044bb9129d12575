#include "state/changed_nodes.h"

#include <algorithm>

#include "rejoin/crdt/reserved.h"

namespace rejoin {

void ChangedNodes::track(bool enabled) {
  tracking_ = enabled;
  if (!enabled) (void)take();
}

void ChangedNodes::add(NodeIndex index) {
  Node& n = tree_.node(index);
  if (!tracking_ || n.changed) return;
  n.changed = true;
  nodes_.push_back({index, n.generation});
}

std::vector<Path> ChangedNodes::take() {
  const auto is_below_changed = [&](NodeIndex index) {
    while (index != NodeTree::root) {
      index = tree_.node(index).parent;
      if (tree_.node(index).changed) return true;
    }
    return false;
  };
  // Nobody reads there.
  const NodeIndex undone =
      tree_.find_resident_child(NodeTree::root, Type::reg, Value(undone_register));
  // Of one that is gone its parent, or the removal's place, stands for it.
  std::erase_if(nodes_, [&](const NodeRef& ref) { return tree_.resolve(ref) == no_node; });
  std::vector<Path> tops;
  for (const NodeRef& ref : nodes_) {
    if (ref.index != undone && !is_below_changed(ref.index))
      tops.push_back(tree_.path_of(ref.index));
  }
  for (const NodeRef& ref : nodes_) tree_.node(ref.index).changed = false;
  nodes_.clear();
  std::erase_if(tops, [](const Path& path) { return is_hidden(path.steps()); });
  std::sort(tops.begin(), tops.end());
  return tops;
}

void ChangedNodes::shrink(std::size_t size) {
  while (nodes_.size() > size) {
    const NodeIndex undone = tree_.resolve(nodes_.back());
    if (undone != no_node) tree_.node(undone).changed = false;
    nodes_.pop_back();
  }
}

}  // namespace rejoin
