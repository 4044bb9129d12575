// The part of Pager that splits units at checkpoints, and evicts them.
#include <algorithm>

#include "nodes/node_paths.h"
#include "nodes/scores.h"
#include "paging/pager.h"
#include "segments/segments.h"

namespace rejoin {

namespace {

// A unit with more nodes is measured again only when its number of cells has changed by an eighth.
constexpr std::size_t measured_nodes_max = 4096;
constexpr std::size_t stale_references_min = 64;

}  // namespace

void Pager::note_renumbering() {
  for (ReplicaIndex r = 0; r < unindexed_.size(); ++r) {
    unindexed_[r] = std::min(unindexed_[r], state_.writers[r].clock);
  }
  index_.note_renumbering();
}

Pager::Size Pager::measure(NodeIndex top) const {
  Size size{content_size(tree_.node(top)), 1, Segments::of(tree_.node(top)) != nullptr};
  if (tree_.node(top).split) return size;
  tree_.for_each_resident_child(top, [&](NodeIndex child) {
    const Size below = measure(child);
    size.content += below.content;
    size.nodes += below.nodes;
    size.has_segments |= below.has_segments;
  });
  return size;
}

// ---- Checkpoints ----

StoredCells Pager::checkpoint(const std::string& header, const StoredCells& dirty_cells) {
  remove_vacant_maps();
  StoredCells cells;
  for (std::string& key : std::exchange(deleted_summaries_, {})) {
    cells.push_back({std::move(key), {}});
  }
  for (const NodeRef& ref : std::exchange(unsaved_, {})) {
    if (const NodeIndex top = tree_.resolve(ref); top != no_node) save_unit(top, cells);
  }
  const SegmentCache::Saved segments = segments_.take_saved();
  total_content_ += segments.added;
  total_content_ -= std::min(total_content_, segments.removed);
  index_.note_segments(segments.written);
  scores_.save(cells);
  ExpiryIndex& expiries = state_.expiries.index();
  if (expiries.is_stored()) expiries.save(cells);
  index_.checkpoint(header, dirty_cells,
                    {.header = RootSummary::hash_of(header, expiries.is_stored()),
                     .state = state_.cells.hash,
                     .live = tree_.node(NodeTree::root).live,
                     .touches = state_.cells.touch_count(),
                     .content_bytes = total_content_,
                     .had_bounded_counter = tree_.had_bounded_counter()},
                    cells);
  drop_stale_references();
  recount();
  return cells;
}

// A partial map whose children were all deleted would otherwise keep its name in the index.
void Pager::remove_vacant_maps() {
  // Removing a map may leave its parent vacant, and appends that to the list.
  for (bool has_removed = true; std::exchange(has_removed, false);) {
    for (const NodeRef& ref : std::vector(unsaved_)) {
      const NodeIndex map = tree_.resolve(ref);
      if (map == no_node || map == NodeTree::root) continue;
      const Node& node = tree_.node(map);
      if (!node.partial || node.live > 0 || node.first_child != no_node) continue;
      const std::string key = stored_key(tree_, map);
      bool is_vacant = false;  // after a failure, the map stays
      (void)catch_load_error([&] { is_vacant = !next_child(key, key + '\1'); });
      if (!is_vacant) continue;
      set_partial(map, false);
      tree_.doom(map);
      has_removed = true;
    }
    state_.cells.sweep();
  }
}

void Pager::save_unit(NodeIndex top, StoredCells& summaries) {
  Node& node = tree_.node(top);
  Unit& unit = units_[top];
  unit.is_unsaved = false;
  unit.saved_in = index_.next_checkpoint();
  if (top == NodeTree::root) return;
  saving_.push_back(tree_.ref(top));
  if (is_scored_member(tree_, top)) scores_.update(top);

  const bool may_split = can_split(node.type) && !node.split;
  const std::uint32_t drift = std::max(node.live, unit.live) - std::min(node.live, unit.live);
  if ((may_split && node.type == Type::map) || unit.size.nodes <= measured_nodes_max ||
      drift > unit.live / 8) {
    resize(unit, measure(top));
    unit.live = node.live;
  }
  if (may_split && node.first_child != no_node &&
      (unit.size.bytes() > unsplit_bytes_max(node.type, *cache_) || unit.size.has_segments)) {
    if (is_unindexed_expiry_map(node.parent, {node.type, node.key})) {
      state_.expiries.index().start_storing(*source_);
    }
    node.split = true;
    resize(unit, measure(top));
    tree_.for_each_resident_child(top, [&](NodeIndex child) { save_unit(child, summaries); });
  }
  if (node.split) summaries.push_back(summary_cell(stored_key(tree_, top), node.live));
}

void Pager::confirm_checkpoint() {
  if (!index_.confirm()) return;
  segments_.confirm(index_.durable());
  scores_.confirm();
  if (state_.expiries.index().is_stored()) state_.expiries.index().confirm();
  std::erase_if(deleted_, [&](const auto& cell) { return cell.second <= index_.durable(); });
  for (const NodeRef& ref : std::exchange(saving_, {})) {
    if (const NodeIndex top = tree_.resolve(ref); top != no_node) enqueue(top);
  }
}

// ---- Eviction ----

void Pager::enqueue(NodeIndex top) {
  const Node& node = tree_.node(top);
  if (top == NodeTree::root || is_unindexed_expiry_map(node.parent, {node.type, node.key})) return;
  if (!std::exchange(units_[top].is_queued, true)) queue_.push_back(tree_.ref(top));
}

Pager::Pin Pager::pin_of(NodeIndex index) const {
  const Node& node = tree_.node(index);
  // The subtree removals in the header refer to their nodes.
  if ((node.extra && !node.extra->removals.empty() && !stores_removals(node)) ||
      (node.split && node.first_child != no_node)) {
    return Pin::until_changed;
  }
  Pin pin = node.changed ? Pin::until_reported : Pin::none;
  tree_.for_each_resident_child(index,
                                [&](NodeIndex child) { pin = std::max(pin, pin_of(child)); });
  return pin;
}

// Segments go first if they take more than the units do.
std::size_t Pager::evict(std::size_t bytes) {
  REJOIN_ASSERT(!state_.undo.is_open());
  state_.cells.sweep();
  const std::size_t before = resident_bytes();
  const auto missing = [&] { return bytes - std::min(bytes, before - resident_bytes()); };
  if (segments_.bytes() > counted_bytes_) segments_.evict(bytes);
  evict_units(missing());
  segments_.evict(missing());
  return before - resident_bytes();
}

// A unit that must stay leaves the queue. What releases it enqueues it again.
void Pager::evict_units(std::size_t bytes) {
  const std::size_t before = counted_bytes_;
  std::vector<NodeIndex> unreported;
  while (!queue_.empty() && before - counted_bytes_ < bytes) {
    const NodeIndex top = tree_.resolve(queue_.front());
    queue_.pop_front();
    if (top == no_node) continue;
    Unit& unit = units_[top];
    unit.is_queued = false;
    if (unit.is_unsaved || unit.saved_in > index_.durable()) continue;
    if (std::exchange(tree_.node(top).used, false)) {
      enqueue(top);
      continue;
    }
    const Pin pin = pin_of(top);
    if (pin == Pin::until_reported) unreported.push_back(top);
    if (pin != Pin::none) continue;
    unindexed_ = index_.saved_clock();
    ++cache_->evictions;
    unload(top);
  }
  for (const NodeIndex top : unreported) enqueue(top);
  drop_stale_references();
}

void Pager::unload(NodeIndex top) {
  const NodeIndex parent = tree_.node(top).parent;
  if (!tree_.node(parent).partial) {
    set_partial(parent, true);
    stored_types_[parent] = {};
  }
  if (const auto stored = stored_types_.find(parent); stored != stored_types_.end()) {
    stored->second.set(static_cast<std::size_t>(tree_.node(top).type));
  }
  const StateHash& place = tree_.node(parent).path_hash;
  const auto first_live = first_live_names_.find({place.low, place.high});
  if (first_live != first_live_names_.end() && tree_.node(top).live > 0) {
    first_live->second = std::min(first_live->second, std::string(tree_.node(top).key.contents()));
  }
  drop_nodes(top);
  if (tree_.node(parent).first_child == no_node) enqueue(parent);
  while (!queue_.empty() && tree_.resolve(queue_.back()) == no_node) queue_.pop_back();
  recount();
}

void Pager::drop_nodes(NodeIndex index) {
  tree_.for_each_resident_child(index, [&](NodeIndex child) { drop_nodes(child); });
  const Node& node = tree_.node(index);
  if (tree_.node(node.parent).split) {
    if (is_scored_member(tree_, index)) scores_.note_gone(index);
    if (const auto unit = units_.find(index); unit != units_.end()) {
      resident_content_ -= unit->second.size.content;
      units_.erase(unit);
    }
  }
  forget_absence(node);
  set_partial(index, false);
  state_.cells.evict_removals(index);
  state_.memos.drop(index);
  state_.expiries.note_evicted(index);
  tree_.unlink(index);
  ++dropped_nodes_;
}

// Lists of node references would otherwise grow with every load.
void Pager::drop_stale_references() {
  if (dropped_nodes_ < tree_.size() + stale_references_min) return;
  dropped_nodes_ = 0;
  std::erase_if(queue_, [&](const NodeRef& ref) { return tree_.resolve(ref) == no_node; });
  state_.cells.drop_stale_awaiting();
  state_.written.compact_all();
}

}  // namespace rejoin
