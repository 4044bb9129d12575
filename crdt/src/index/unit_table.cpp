#include "index/unit_table.h"

#include <algorithm>
#include <utility>

#include "nodes/node_paths.h"
#include "nodes/scores.h"

namespace rejoin {

UnitTable::UnitTable(NodeTree& tree, const Writers& writers, const Paging& paging)
    : tree_(tree),
      source_(paging.source),
      cache_(paging.cache),
      index_(*source_, writers, cache_->journal_keys_min),
      scores_(tree, writers, *source_, cache_) {}

void UnitTable::note_change(NodeIndex index) {
  while (index != NodeTree::root && !tree_.node(tree_.node(index).parent).split) {
    index = tree_.node(index).parent;
  }
  for (; index != no_node; index = tree_.node(index).parent) {
    if (std::exchange(units_[index].is_unsaved, true)) return;
    unsaved_.push_back(tree_.ref(index));
  }
}

void UnitTable::note_deleted(const std::string& key) { deleted_[key] = index_.next_checkpoint(); }

void UnitTable::note_removal(NodeIndex index) {
  const Node& node = tree_.node(index);
  if (!tree_.node(node.parent).split) return;
  if (is_scored_member(tree_, index)) scores_.update(index);
  if (const auto unit = units_.find(index); unit != units_.end()) {
    resize(unit->second, {});
    units_.erase(unit);
    ++dropped_nodes_;
  }
  if (node.split) {
    note_deleted(deleted_summaries_.emplace_back(summary_key(stored_key(tree_, index))));
  }
  const bool was_last = node.next_sibling == no_node && node.previous_sibling == no_node;
  if (node.split || (was_last && node.parent != NodeTree::root)) note_change(node.parent);
}

void UnitTable::recount() {
  const std::size_t bytes = Size{resident_content_, tree_.size() - 1}.bytes();
  cache_->bytes += bytes - std::exchange(counted_bytes_, bytes);
}

void UnitTable::resize(Unit& unit, Size size) {
  resident_content_ += size.content - unit.size.content;
  total_content_ += size.content;
  total_content_ -= std::min(total_content_, unit.size.content);
  unit.size = size;
}

}  // namespace rejoin
