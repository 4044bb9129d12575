#include "state/cells.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cells/counter_sum.h"
#include "cells/element_key.h"
#include "nodes/node_paths.h"

namespace rejoin {

void Cells::mark_dirty(NodeIndex index) {
  Node& n = tree_.node(index);
  if (is_sequence(n.type)) remember_for_settling(index);
  if (n.dirty) return;
  n.dirty = true;
  dirty_.push_back({index, n.generation});
  if (units_ != nullptr) units_->note_change(index);
}

void Cells::mark_changed(NodeIndex index) {
  memos_.tell(index);
  expiries_.tell(index);
  if (index != NodeTree::root && is_counter(tree_.parent_type(tree_.node(index)))) {
    index = tree_.node(index).parent;
  }
  const Node& n = tree_.node(index);
  const bool is_part = is_counter(n.type) && tree_.node(n.parent).has_float_parts;
  changed_.add(is_part && is_float_part(n.type, n.key) ? n.parent : index);
}

void Cells::sweep() {
  while (const std::optional<NodeIndex> index = tree_.take_empty()) {
    const Node& n = tree_.node(*index);
    if (n.stored) {
      note_deleted(stored_key(tree_, *index));
    }
    if (units_ != nullptr) {
      if (n.stored) units_->note_deleted(deleted_keys_.back());
      units_->note_removal(*index);
    }
    if (n.changed) mark_changed(n.parent);  // its path goes with it
    memos_.drop(*index);
    tree_.remove(*index);
  }
  if (units_ != nullptr) units_->recount();
}

void Cells::drop_stale_awaiting() {
  for (std::vector<NodeRef>* list : {&awaiting_prune_, &awaiting_settling_}) {
    std::erase_if(*list, [&](const NodeRef& ref) { return tree_.resolve(ref) == no_node; });
  }
}

bool Cells::erase_entries(NodeIndex index, const std::function<bool(LocalDot)>& which) {
  Entries& entries = std::get<Entries>(tree_.node(index).cell);
  bool any = false;
  for (std::size_t i = entries.size(); i-- > 0;) {
    if (!which(entries[i].dot())) continue;
    ++writers_[entries[i].replica].stale;
    entries.erase(entries.begin() + static_cast<std::ptrdiff_t>(i));
    any = true;
  }
  if (any) tree_.doom(index);
  return any;
}

void Cells::merge_counter(NodeIndex index, const CounterEntry& entry) {
  CounterEntries& entries = std::get<CounterEntries>(tree_.node(index).cell);
  for (CounterEntry& e : entries) {
    if (e.replica != entry.replica) continue;
    // A writer that had forgotten its part counts from 0 again, with a base just before its first
    // increment: that may be the very sequence up to which a reset took the old part away.
    const bool newer = entry.sequence > e.sequence;
    if (entry.base_sequence > e.base_sequence ||
        (entry.base_sequence == e.base_sequence && newer)) {
      e.base_sequence = entry.base_sequence;
      e.base = entry.base;
    }
    if (newer) {
      e.sequence = entry.sequence;
      e.total = entry.total;
      ++writers_[e.replica].stale;
    }
    return;
  }
  entries.push_back(entry);
}

void Cells::check_balance(NodeIndex index) {
  const Node& account = tree_.node(index);
  if (tree_.parent_type(account) == Type::bounded_counter &&
      sum_of(std::get<CounterEntries>(account.cell)) < 0) {
    overdrawn_.insert(tree_.path_of(account.parent));
  }
}

void Cells::reset_counter(NodeIndex index, LocalDot up_to, std::int64_t total) {
  for (CounterEntry& e : std::get<CounterEntries>(tree_.node(index).cell)) {
    if (e.replica != up_to.replica) continue;
    if (up_to.sequence <= e.base_sequence) continue;
    e.base_sequence = up_to.sequence;
    e.base = total;
  }
}

void Cells::remove_elements(NodeIndex index, ElementId id, std::uint64_t count) {
  const bool has_maps =
      tree_.node(index).type == Type::list && tree_.node(index).first_child != no_node;
  if (tree_.node(index).type == Type::text) memos_.begin_anew(index);
  std::vector<ElementRange> gone;
  with_sequence(tree_.node(index), [&](auto& sequence) {
    hash += sequence.remove_ids(context_of(index), id, count, [&](const auto& piece) {
      if (undo_.is_open()) undo_.sequence(index).note_removal(piece);
      if (has_maps) gone.push_back({piece.id, piece.count});
    });
  });
  for (const ElementRange& range : gone) {
    for (std::uint64_t i = 0; i < range.count; ++i) {
      const NodeIndex map = find_element_map(index, range.id.plus(i));
      if (map != no_node) drop(map);
    }
  }
}

NodeIndex Cells::find_element_map(NodeIndex list, ElementId element) const {
  if (tree_.node(list).first_child == no_node) return no_node;
  return tree_.find_child(list, Type::map,
                          element_key(writers_.to_dot({element.replica, element.sequence})));
}

NodeIndex Cells::list_of_element(NodeIndex map) const {
  return content_of_element(map, Type::list);
}

NodeIndex Cells::register_of_element(NodeIndex map) const {
  return content_of_element(map, Type::reg);
}

NodeIndex Cells::content_of_element(NodeIndex map, Type type) const {
  const Node& n = tree_.node(map);
  if (map == NodeTree::root || tree_.node(n.parent).type != Type::list) return no_node;
  if (!std::get<Entries>(n.cell).empty()) return no_node;
  const NodeIndex content = tree_.find_child(map, type, Value(""));
  return content != no_node && tree_.node(content).live > 0 ? content : no_node;
}

bool Cells::element_lives(NodeIndex list, const Value& key) const {
  const Dot element = element_of_key(key);
  const ReplicaIndex replica = writers_.find(element.replica);
  const Node& n = tree_.node(list);
  return replica != Writers::none && n.extra && n.extra->list &&
         n.extra->list->lives({replica, element.sequence});
}

bool Cells::is_below_orphan(NodeIndex index) const {
  for (; index != NodeTree::root; index = tree_.node(index).parent) {
    if (is_orphan(index)) return true;
  }
  return false;
}

void Cells::drop(NodeIndex index) {
  tree_.for_each_child(index, [&](NodeIndex child) { drop(child); });
  while (tree_.node(index).extra && !tree_.node(index).extra->removals.empty()) {
    forget_removal(tree_.node(index).extra->removals.back());
  }
  tree_.doom(index);
  if (!has_content(tree_.node(index))) return;
  if (undo_.is_open()) {
    // The event's dependencies then tell which of the element's writes its remover has seen.
    for_each_write(tree_, index, [&](LocalDot write, const Value&) {
      if (write.replica != writers_.own()) writers_.note_changed(write.replica);
    });
  }
  merges.note_dropped(index);
  Change change(*this, index);
  Node& n = tree_.node(index);
  if (auto* counters = std::get_if<CounterEntries>(&n.cell)) {
    for (const CounterEntry& e : *counters) ++writers_[e.replica].stale;
  } else {
    for (const Entry& e : std::get<Entries>(n.cell)) ++writers_[e.replica].stale;
  }
  with_existing_sequence(n,
                         [&](const auto& sequence) { hash -= sequence.hash(context_of(index)); });
  Undo::CellBefore before{std::move(n.cell), {}, {}, {}};
  n.cell = is_counter(n.type) ? Cell(CounterEntries()) : Cell(Entries());
  if (n.extra) {
    memos_.begin_anew(index);
    if (!n.extra->touches.empty()) before.touches = std::make_unique<Touches>(n.extra->touches);
    before.list = std::move(n.extra->list);
    before.text = std::move(n.extra->text);
  }
  clear_touches(index);
  undo_.save_whole(index, std::move(before));
}

void Cells::add_touch(NodeIndex index, LocalDot dot) {
  subsume_touches(index, dot.replica);
  extra_of(tree_.node(index)).touches.push_back(dot);
  ++touch_count_;
  remember_for_prune(index);
}

// The header is rewritten by every checkpoint, and its records keep their nodes in memory. So a
// paged document stores all but a few with their cells.
void Cells::add_removal(SubtreeRemoval removal) {
  CellExtra& extra = extra_of(tree_.node(removal.node));
  extra.stores_removals |= units_ != nullptr && removal.node != NodeTree::root &&
                           removals_.size() >= header_removals_max(units_->cache());
  if (extra.stores_removals) mark_dirty(removal.node);
  load_removal(std::move(removal));
}

void Cells::evict_removals(NodeIndex index) {
  if (!tree_.node(index).extra) return;
  for (const std::uint64_t number : tree_.node(index).extra->removals) removals_.erase(number);
}

void Cells::load_removal(SubtreeRemoval removal) {
  const std::uint64_t number = next_removal_++;
  undo_.note_removal(removal.node, RemovalUndo{number, std::nullopt});
  extra_of(tree_.node(removal.node)).removals.push_back(number);
  removals_.emplace_hint(removals_.end(), number, std::move(removal));
}

void Cells::forget_removal(std::uint64_t number) {
  const auto found = removals_.find(number);
  SubtreeRemoval& removal = found->second;
  ++writers_[removal.dot.replica].stale;
  std::erase(tree_.node(removal.node).extra->removals, number);
  tree_.doom(removal.node);
  if (tree_.node(removal.node).extra->stores_removals) mark_dirty(removal.node);
  if (units_ != nullptr) units_->note_change(removal.node);
  undo_.note_removal(removal.node, RemovalUndo{number, std::move(removal)});
  removals_.erase(found);
}

void Cells::remember_for_prune(NodeIndex index) {
  Node& n = tree_.node(index);
  if (n.awaits_prune) return;
  n.awaits_prune = true;
  awaiting_prune_.push_back({index, n.generation});
}

void Cells::remember_for_settling(NodeIndex index) {
  Node& n = tree_.node(index);
  if (n.awaits_settling) return;
  n.awaits_settling = true;
  awaiting_settling_.push_back({index, n.generation});
}

void Cells::shrink_awaiting(const Awaiting& to) {
  const auto shrink = [&](std::vector<NodeRef>& list, std::size_t size, bool Node::*awaits) {
    for (; list.size() > size; list.pop_back()) {
      const NodeIndex index = tree_.resolve(list.back());
      if (index != no_node) tree_.node(index).*awaits = false;
    }
  };
  shrink(awaiting_prune_, to.prune, &Node::awaits_prune);
  shrink(awaiting_settling_, to.settling, &Node::awaits_settling);
}

void Cells::set_touches(NodeIndex index, Touches touches) {
  Node& n = tree_.node(index);
  if (n.extra) touch_count_ -= n.extra->touches.size();
  touch_count_ += touches.size();
  if (n.extra || !touches.empty()) extra_of(n).touches = std::move(touches);
  if (n.extra && !n.extra->touches.empty()) remember_for_prune(index);
}

void Cells::undo_removal(NodeIndex index, RemovalUndo removal) {
  std::vector<std::uint64_t>& here = extra_of(tree_.node(index)).removals;
  if (removal.gone) {
    here.push_back(removal.number);
    removals_.emplace(removal.number, *std::move(removal.gone));
  } else {
    std::erase(here, removal.number);
    removals_.erase(removal.number);
    tree_.doom(index);
  }
}

}  // namespace rejoin
