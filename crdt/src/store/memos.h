// The memos of a document's cells.
#pragma once

#include <memory>
#include <unordered_map>

#include "nodes/node_tree.h"
#include "store/memo.h"

namespace rejoin {

class Memos {
 public:
  explicit Memos(NodeTree& tree) : tree_(tree) {}

  // That of a cell, made where there is none of this kind.
  template <class Kind>
  Kind& of(NodeIndex index) {
    std::unique_ptr<Memo>& kept = at(index);
    if (auto* memo = dynamic_cast<Kind*>(kept.get())) return *memo;
    kept = std::make_unique<Kind>();
    return static_cast<Kind&>(*kept);
  }
  // Null where there is none, or it is not up to date.
  template <class Kind>
  const Kind* current(NodeIndex index) const {
    if (index == no_node || !tree_.node(index).has_memo) return nullptr;
    const auto* memo = dynamic_cast<const Kind*>(memos_.at(index).get());
    return memo != nullptr && memo->is_current() ? memo : nullptr;
  }
  void drop(NodeIndex index);

  // That something changed at a cell, to those above it.
  void tell(NodeIndex index);
  void begin_anew(NodeIndex index);
  void invalidate_all();
  // That elements of a list are gone by undo: those of this replica from there on.
  void undone(NodeIndex index, ReplicaIndex own, Sequence from);

 private:
  std::unique_ptr<Memo>& at(NodeIndex index);

  NodeTree& tree_;
  std::unordered_map<NodeIndex, std::unique_ptr<Memo>> memos_;  // looked up, never iterated
};

}  // namespace rejoin
