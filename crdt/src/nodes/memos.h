// The memos of a document's cells.
#pragma once

#include <memory>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "nodes/memo.h"
#include "nodes/node_tree.h"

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
    const std::lock_guard lock(readers_);
    if (index == no_node || !tree_.node(index).has_memo) return nullptr;
    const auto* memo = dynamic_cast<const Kind*>(memos_.at(index).get());
    return memo != nullptr && memo->is_current() ? memo : nullptr;
  }
  // Calls use(memo), which may update it, outside of transactions too: readers take turns. Returns
  // false if the cell has a memo of another kind, which another reader may be using.
  template <class Kind, class Use>
  bool share(NodeIndex index, Use use) {
    const std::lock_guard lock(readers_);
    std::unique_ptr<Memo>& kept = memos_[index];
    if (!kept) {
      kept = std::make_unique<Kind>();
      tree_.node(index).has_memo = true;
    }
    auto* memo = dynamic_cast<Kind*>(kept.get());
    if (memo == nullptr) return false;
    try {
      use(*memo);
    } catch (...) {
      kept->begin_anew();
      throw;
    }
    return true;
  }
  void drop(NodeIndex index);

  // That something changed at a cell, to those above it.
  void tell(NodeIndex index);
  void begin_anew(NodeIndex index);
  void invalidate_all();
  // Those that of() has returned since a transaction began. A failed load may interrupt their update.
  void begin_transaction() { in_use_.clear(); }
  void invalidate_in_use();
  // That elements of a list are gone by undo: those of this replica from there on.
  void undone(NodeIndex index, ReplicaIndex own, Sequence from);

 private:
  std::unique_ptr<Memo>& at(NodeIndex index);

  NodeTree& tree_;
  std::unordered_map<NodeIndex, std::unique_ptr<Memo>> memos_;  // looked up, never iterated
  std::vector<NodeIndex> in_use_;
  std::size_t made_ = 0;  // by at(), since it last dropped memos
  mutable std::mutex readers_;
};

}  // namespace rejoin
