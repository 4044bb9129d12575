#include "nodes/memos.h"

#include <algorithm>
#include <utility>

namespace rejoin {

std::unique_ptr<Memo>& Memos::at(NodeIndex index) {
  // Whoever works in more places than these works things out anew now and then.
  constexpr std::size_t memos_max = 1024;
  if (!tree_.node(index).has_memo && ++made_ > memos_max) {
    made_ = 1;
    std::erase_if(memos_, [&](const auto& kept) {
      tree_.node(kept.first).has_memo = kept.second->is_costly();
      return !kept.second->is_costly();
    });
  }
  tree_.node(index).has_memo = true;
  if (in_use_.empty() || in_use_.back() != index) in_use_.push_back(index);
  return memos_[index];
}

void Memos::drop(NodeIndex index) {
  if (std::exchange(tree_.node(index).has_memo, false)) memos_.erase(index);
}

void Memos::tell(NodeIndex index) {
  if (memos_.empty()) return;
  for (; index != NodeTree::root; index = tree_.node(index).parent) {
    const Node& above = tree_.node(tree_.node(index).parent);
    if (!above.has_memo) continue;
    Memo& memo = *memos_.at(tree_.node(index).parent);
    if (memo.anew_) continue;
    const Step step{tree_.node(index).type, tree_.node(index).key};
    if (!memo.changed_.empty() && memo.changed_.back() == step) continue;
    memo.changed_.push_back(step);
    // Beyond this it is less to look at everything.
    if (memo.changed_.size() > 64 + above.live) memo.begin_anew();
  }
}

void Memos::begin_anew(NodeIndex index) {
  if (tree_.node(index).has_memo) memos_.at(index)->begin_anew();
}

void Memos::invalidate_all() {
  for (const auto& [index, memo] : memos_) memo->begin_anew();
}

void Memos::invalidate_in_use() {
  for (const NodeIndex index : in_use_) begin_anew(index);
}

void Memos::undone(NodeIndex index, ReplicaIndex own, Sequence from) {
  if (!tree_.node(index).has_memo) return;
  std::vector<Sequence>& seen = memos_.at(index)->seen_;
  if (own < seen.size()) seen[own] = std::min(seen[own], from - 1);
}

}  // namespace rejoin
