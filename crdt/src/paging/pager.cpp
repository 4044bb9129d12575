#include "paging/pager.h"

#include <algorithm>
#include <queue>

#include "nodes/node_paths.h"
#include "nodes/scores.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/reserved.h"
#include "state/stored_form.h"

namespace rejoin {

namespace {

constexpr std::size_t absence_slots = 256;
constexpr std::size_t absent_reserved_max = 16;
constexpr std::size_t passed_tombstones_min = 4;
constexpr std::size_t first_live_names_max = 1024;
constexpr char least_type = 1;

bool is_reserved(NodeIndex parent, const Value& key) {
  return parent == NodeTree::root && is_system_name(key.contents());
}

Step decode_child_step(std::string_view bytes, Type parent = Type::map) {
  Reader in(bytes);
  Step step = decode_step(in, parent);
  if (!in.ok()) throw_corrupt("the key of a cell cannot be parsed");
  return step;
}

std::span<const Document::StoredCell> without_summary(std::span<const Document::StoredCell> unit) {
  return !unit.empty() && is_index_key(unit.back().key) ? unit.first(unit.size() - 1) : unit;
}

bool has_removals_since(const Node& node, const Cells& cells, const std::vector<Sequence>& since) {
  return stores_removals(node) && std::ranges::any_of(node.extra->removals, [&](auto number) {
           const LocalDot dot = cells.removals().at(number).dot;
           return dot.sequence > since[dot.replica];
         });
}

bool has_writes_since(const Node& node, const std::vector<Sequence>& since) {
  bool found = false;
  const auto check = [&](const auto& writes) {
    for (const auto& write : writes) found |= write.sequence > since[write.replica];
  };
  std::visit(check, node.cell);
  if (node.extra) check(node.extra->touches);
  with_existing_sequence(node, [&](const auto& sequence) {
    sequence.for_each_resident_piece_since(since, [&](const auto&) { found = true; });
    sequence.for_each_stub([&](const auto& stub) { found |= stub.has_write_beyond(since); });
    sequence.removals().for_each_since(since, [&](ReplicaIndex, const auto&) { found = true; });
  });
  return found;
}

}  // namespace

Pager::Pager(State& state, const Paging& paging)
    : UnitTable(state.tree, state.writers, paging),
      state_(state),
      segments_(state.segments.emplace(paging, state.writers, state.memos)) {
  tree_.set_loader(this);
  state_.cells.set_units(this);
  tree_.node(NodeTree::root).split = true;
}

Pager::~Pager() {
  cache_->bytes -= counted_bytes_;
  cache_->partial_maps -= partial_maps_;
}

std::size_t Pager::total_bytes() const {
  const std::size_t cells = std::max<std::size_t>(tree_.node(NodeTree::root).live, tree_.size());
  return Size{total_content_, cells}.bytes();
}

void Pager::open(const RootSummary& root, std::string_view header) {
  index_.open(root, header);
  segments_.confirm(index_.durable());
  unindexed_ = index_.saved_clock();
  total_content_ = root.content_bytes;
  if (root.had_bounded_counter) tree_.note_bounded_counter();
  ExpiryIndex& expiries = state_.expiries.index();
  if (root.header == RootSummary::hash_of(header, true)) expiries.open(*source_);
  const StoredCells cells = read_unit({});
  if (Status built = build(NodeTree::root, without_summary(cells)); !built) fail(built.error());
  state_.cells.hash = root.state;
  state_.cells.set_touch_count(root.touches);
  tree_.node(NodeTree::root).live = static_cast<std::uint32_t>(root.live);
  set_partial(NodeTree::root, true);
  are_reserved_resident_ = false;
  if (!expiries.is_stored()) load(NodeTree::root, {Type::map, Value(expiry_map)});
}

void Pager::preload() {
  load_below(NodeTree::root);
  tree_.for_each([&](NodeIndex index) {
    with_existing_sequence(tree_.node(index), [&](const auto& sequence) {
      if (sequence.loader()) loaded_hash_ += sequence.hash(state_.cells.context_of(index));
    });
  });
  if (loaded_hash_ != state_.cells.hash) {
    throw_corrupt("its cells hash to " + loaded_hash_.to_string() +
                  ", but the checkpoint recorded the state hash " + state_.cells.hash.to_string());
  }
}

// ---- Reading the source ----

Status read_unit(ScanFrom scan, std::string_view key, StoredCells& cells, std::size_t& bytes,
                 std::size_t bytes_max) {
  bool fits = true;
  Status scanned =
      scan_without_segments(scan, key, [&](std::string_view found, std::string_view content) {
        if (!found.starts_with(key)) return false;
        cells.push_back({std::string(found), std::string(content)});
        if (found.size() == key.size() + 1 && found.back() == '\0') return false;  // the summary
        bytes += content.size() + node_overhead_bytes;
        fits = bytes <= bytes_max;
        return fits;
      });
  return !scanned || fits ? scanned : too_much_to_load(bytes_max);
}

Result<TypeSet> read_stored_types(ScanFrom scan, std::string_view map) {
  TypeSet types;
  for (std::uint8_t next = least_type; is_known_type(next);) {
    std::uint8_t found = 0;
    REJOIN_TRY(scan(std::string(map) + static_cast<char>(next),
                    [&](std::string_view key, std::string_view) {
                      if (key.starts_with(map)) found = static_cast<std::uint8_t>(key[map.size()]);
                      return false;
                    }));
    if (!is_known_type(found)) break;
    types.set(found);
    next = found + 1;
  }
  return types;
}

StoredCells Pager::read_unit(const std::string& key) const {
  const auto scan = [&](std::string_view from, const CellSource::Visitor& visit) {
    if (!from.starts_with(key)) return Status();
    return source_->scan(from, [&](std::string_view found, std::string_view content) {
      return deleted_.contains(found) ? found.starts_with(key) : visit(found, content);
    });
  };
  StoredCells cells;
  std::size_t bytes = cache_->loaded_bytes;
  const Status read = rejoin::read_unit(scan, key, cells, bytes, cache_->load_bytes_max);
  if (!read) fail(read.error());
  return cells;
}

std::optional<std::string> Pager::next_child(const std::string& parent_key,
                                             std::string_view from) const {
  std::optional<std::string> child;
  const auto visit = [&](std::string_view key, std::string_view) {
    if (!key.starts_with(parent_key)) return false;
    if (deleted_.contains(key)) return true;
    child = key.substr(0, parent_key.size() + step_length(key.substr(parent_key.size())));
    return false;
  };
  if (Status scanned = source_->scan(from, visit); !scanned) fail(scanned.error());
  if (child == parent_key) throw_corrupt("the key of a cell cannot be parsed");
  return child;
}

void Pager::for_each_stored_child(NodeIndex parent, FunctionRef<void(const Step&)> visit) const {
  const std::string prefix = stored_key(tree_, parent);
  for (auto child = next_child(prefix, prefix + least_type); child;
       child = next_child(prefix, key_after(*child))) {
    visit(
        decode_child_step(std::string_view(*child).substr(prefix.size()), tree_.node(parent).type));
  }
}

std::optional<std::pair<Step, std::string>> Pager::stored_child(NodeIndex parent,
                                                                std::string_view from) const {
  const std::string prefix = stored_key(tree_, parent);
  const std::string first = prefix + least_type;
  std::optional<std::string> key = next_child(prefix, std::max<std::string_view>(from, first));
  if (!key) return std::nullopt;
  Step step = decode_child_step(key->substr(prefix.size()), tree_.node(parent).type);
  return std::pair(std::move(step), *std::move(key));
}

void Pager::fail(Error error) const {
  exclude_readers();
  state_.memos.invalidate_in_use();
  throw LoadError(std::move(error));
}

// ---- Building units ----

NodeIndex Pager::load(NodeIndex parent, const Step& step) {
  std::string key = stored_key(tree_, parent);
  Writer out(key);
  encode(step, out);
  return add_unit(parent, step, read_unit(key));
}

NodeIndex Pager::add_unit(NodeIndex parent, const Step& step,
                          std::span<const Document::StoredCell> cells) {
  if (cells.empty()) return no_node;
  const bool is_split = without_summary(cells).size() < cells.size();
  if (is_split && (!can_split(step.type) || is_unindexed_expiry_map(parent, step))) {
    fail(make_error(ErrorCode::corrupt, "the index has a summary of a unit that cannot be split"));
  }
  const NodeIndex top = tree_.add_child(parent, step.type, step.key);
  if (Status built = build(top, without_summary(cells)); !built) {
    drop_nodes(top);
    fail(built.error());
  }
  if (is_split) {
    Node& node = tree_.node(top);
    node.split = true;
    node.live = static_cast<std::uint32_t>(Reader(cells.back().bytes).varint());
    set_partial(top, true);
  }
  if (is_scored_member(tree_, top)) scores_.note_loaded(top);
  Unit& unit = units_[top];
  unit.size = measure(top);
  unit.live = tree_.node(top).live;
  resident_content_ += unit.size.content;
  cache_->loaded_bytes += unit.size.bytes();
  ++cache_->loads;
  enqueue(top);
  if (loaded_in_visit_ != nullptr) loaded_in_visit_->push_back(tree_.ref(top));
  recount();
  return top;
}

// The totals of the document already include these cells, so what loading adds is taken back.
Status Pager::build(NodeIndex top, std::span<const Document::StoredCell> cells) {
  const StateHash hash = state_.cells.hash;
  const std::size_t touches = state_.cells.touch_count();
  const std::size_t doomed = tree_.doomed_count();
  const Cells::Awaiting awaiting = state_.cells.awaiting();
  const UndoLog::Pause pause(state_.undo);
  is_building_ = true;
  Status status;
  WriteIndex::NewItems items;
  for (const Document::StoredCell& cell : cells) {
    if (status) status = place_cell(state_, cell.key, cell.bytes, items);
  }
  if (Status whole = check_orphans(state_); status) status = std::move(whole);
  is_building_ = false;

  state_.cells.shrink_awaiting(awaiting);  // stored tombstones wait in the garbage queue
  tree_.forget_doomed(doomed);
  loaded_hash_ += state_.cells.hash;
  loaded_hash_ -= hash;
  state_.cells.hash = hash;
  state_.cells.set_touch_count(touches);
  for (NodeIndex i = tree_.node(top).parent; i != no_node; i = tree_.node(i).parent) {
    tree_.node(i).live -= tree_.node(top).live;
  }
  return status;
}

void Pager::set_partial(NodeIndex map, bool is_partial) {
  if (std::exchange(tree_.node(map).partial, is_partial) == is_partial) return;
  for (std::size_t* count : {&partial_maps_, &cache_->partial_maps}) {
    *count = is_partial ? *count + 1 : *count - 1;
  }
  stored_types_.erase(map);
}

std::optional<Pager::Absence>& Pager::absence_slot(NodeIndex parent, const Value& key) {
  absent_.resize(absence_slots);
  return absent_[tree_.name_hash(parent, key) % absence_slots];
}

void Pager::note_absent(NodeIndex parent, const Step& step) {
  if (is_reserved(parent, step.key) && absent_reserved_.size() < absent_reserved_max) {
    absent_reserved_.push_back(step);
    return;
  }
  std::optional<Absence>& absence = absence_slot(parent, step.key);
  if (!absence || absence->parent != tree_.ref(parent) || absence->key != step.key) {
    absence = {tree_.ref(parent), step.key, {}};
  }
  absence->types.set(static_cast<std::size_t>(step.type));
}

void Pager::forget_absence(const Node& node) {
  if (!absent_.empty()) absence_slot(node.parent, node.key).reset();
  if (node.shares_name) {
    for (const NodeIndex other : tree_.find_resident_name(node.parent, node.key)) {
      tree_.node(other).is_name_loaded = false;
    }
  }
  if (!is_reserved(node.parent, node.key)) return;
  are_reserved_resident_ = false;
  std::erase_if(absent_reserved_,
                [&](const Step& step) { return step.type == node.type && step.key == node.key; });
}

bool Pager::is_known_absent(NodeIndex parent, const Step& step) const {
  if (is_unindexed_expiry_map(parent, step)) return true;
  if (is_reserved(parent, step.key) &&
      (are_reserved_resident_ || std::ranges::count(absent_reserved_, step) > 0)) {
    return true;
  }
  const auto type = static_cast<std::size_t>(step.type);
  const auto stored = stored_types_.find(parent);
  if (stored != stored_types_.end() && !stored->second[type]) return true;
  if (absent_.empty()) return false;
  const auto& absence = absent_[tree_.name_hash(parent, step.key) % absence_slots];
  return absence && tree_.resolve(absence->parent) == parent && absence->key == step.key &&
         absence->types[type];
}

TypeSet Pager::unread_types(NodeIndex parent, const Value& key) const {
  const auto stored = stored_types_.find(parent);
  TypeSet types = stored == stored_types_.end() ? ~TypeSet() : stored->second;
  for (const NodeIndex resident : tree_.find_resident_name(parent, key)) {
    if (tree_.node(resident).is_name_loaded) return {};
    types.reset(static_cast<std::size_t>(tree_.node(resident).type));
  }
  TypeSet unread;
  for (std::uint8_t number = 1; is_known_type(number); ++number) {
    const Type type{number};
    unread[number] =
        types[number] && type != Type::element && !is_known_absent(parent, {type, key});
  }
  return unread;
}

void Pager::note_name_loaded(NodeIndex parent, const Value& key) {
  for (const NodeIndex child : tree_.find_resident_name(parent, key)) {
    tree_.node(child).is_name_loaded = true;
  }
}

// Until the map of expiries is first split, their index is built from it, so it stays in memory.
bool Pager::is_unindexed_expiry_map(NodeIndex parent, const Step& step) const {
  return parent == NodeTree::root && step.type == Type::map && step.key.contents() == expiry_map &&
         !state_.expiries.index().is_stored();
}

// ---- On demand ----

NodeIndex Pager::load_child(NodeIndex parent, Type type, const Value& key) {
  const Step step{type, key};
  if (is_building_ || is_known_absent(parent, step)) return no_node;
  if (exclude_readers()) return tree_.find_child(parent, type, key);
  const NodeIndex child = load(parent, step);
  if (child == no_node) note_absent(parent, step);
  return child;
}

// A reader that needs no disk changes nothing, so that it does not exclude the others.
void Pager::load_name(NodeIndex parent, const Value& key) {
  if (is_building_) return;
  if (unread_types(parent, key).any()) {
    if (exclude_readers() && !tree_.node(parent).partial) return;
    if (!stored_types_.contains(parent)) {
      const auto scan = [&](std::string_view from, const CellSource::Visitor& visit) {
        return source_->scan(from, visit);
      };
      const Result<TypeSet> stored = read_stored_types(scan, stored_key(tree_, parent));
      if (!stored) fail(stored.error());
      stored_types_[parent] = *stored;
    }
    const TypeSet types = unread_types(parent, key);
    for (std::uint8_t number = 1; is_known_type(number); ++number) {
      if (types[number]) tree_.find_child(parent, Type{number}, key);
    }
  } else if (!state_.undo.is_open()) {
    return;
  }
  note_name_loaded(parent, key);
}

void Pager::load_children(NodeIndex parent) {
  if (exclude_readers() && !tree_.node(parent).partial) return;
  for_each_stored_child(parent, [&](const Step& step) {
    if (tree_.find_resident_child(parent, step.type, step.key) == no_node) load(parent, step);
  });
  set_partial(parent, false);
  are_reserved_resident_ |= parent == NodeTree::root;
  tree_.doom(parent);
}

void Pager::load_children_of_type(NodeIndex parent, Type type) {
  const std::string prefix = stored_key(tree_, parent);
  const std::string group = prefix + static_cast<char>(type);
  for (auto key = next_child(prefix, group); key && key->starts_with(group);
       key = next_child(prefix, key_after(*key))) {
    tree_.find_child(parent, type, decode_child_step(key->substr(prefix.size())).key);
  }
}

void Pager::load_below(NodeIndex index) {
  load_below(index, [](const SegmentSummary&) { return true; });
}

void Pager::load_for_removal(NodeIndex index, const std::vector<Sequence>& clock) {
  load_below(index,
             [&](const SegmentSummary& stub) { return stub.has_living_element_within(clock); });
}

void Pager::load_below(NodeIndex index, FunctionRef<bool(const SegmentSummary&)> is_wanted) {
  if (!has_evicted()) return;
  const Node& node = tree_.node(index);
  with_existing_sequence(node, [&](const auto& sequence) { sequence.load_where(is_wanted); });
  if (!node.split && (node.type != Type::map || !segments_.has_stubs())) return;
  tree_.for_each_child(index, [&](NodeIndex child) { load_below(child, is_wanted); });
}

NodeIndex Pager::load_key(std::string_view key) {
  std::vector<Step> steps;
  return decode_stored_key(key, steps) ? tree_.find(Path(std::move(steps))) : no_node;
}

bool Pager::load_matching(NodeIndex index, FunctionRef<bool(NodeIndex)> is_wanted) {
  if (tree_.node(index).partial) exclude_readers();
  bool has_wanted = is_wanted(index);
  tree_.for_each_resident_child(
      index, [&](NodeIndex child) { has_wanted |= load_matching(child, is_wanted); });
  if (!tree_.node(index).partial) return has_wanted;
  for_each_stored_child(index, [&](const Step& step) {
    if (tree_.find_resident_child(index, step.type, step.key) != no_node) return;
    const std::size_t loaded_before = cache_->loaded_bytes;
    const NodeIndex child = load(index, step);
    if (child == no_node) return;
    if (load_matching(child, is_wanted)) {
      has_wanted = true;
    } else {
      unload(child);
      cache_->loaded_bytes = loaded_before;
    }
  });
  return has_wanted;
}

// Keys sort by type, then by the length of the name, then by name. So each group of one type and
// length is in name order, and the groups are merged.
void Pager::visit_evicted(NodeIndex parent, std::string_view from,
                          FunctionRef<bool(std::string_view)> is_end,
                          FunctionRef<void(NodeIndex)> visit) {
  if (!tree_.node(parent).partial) return;
  exclude_readers();
  const std::string prefix = stored_key(tree_, parent);
  const std::pair place(tree_.node(parent).path_hash.low, tree_.node(parent).path_hash.high);
  const auto known = first_live_names_.find(place);
  const std::string first_live = known == first_live_names_.end() ? "" : known->second;
  bool is_before_live = from <= first_live;
  from = std::max<std::string_view>(from, first_live);
  std::size_t passed = 0;
  struct Head {
    Step step;
    std::string key;
    std::string group;
  };
  const auto is_later = [](const Head& a, const Head& b) { return a.step > b.step; };
  std::priority_queue<Head, std::vector<Head>, decltype(is_later)> heads(is_later);
  const auto step_of = [&](std::string_view key) {
    return decode_child_step(key.substr(prefix.size()));
  };
  const auto advance = [&](const std::string& group, std::string_view position) {
    const auto key = next_child(prefix, position);
    if (key && key->starts_with(group)) heads.push({step_of(*key), *key, group});
  };

  for (auto key = next_child(prefix, prefix + least_type); key;) {
    const std::string group = key->substr(0, key->size() - step_of(*key).key.contents().size());
    advance(group, group + std::string(from));
    key = next_child(prefix, key_after(group));
  }
  while (!heads.empty()) {
    const Head head = heads.top();
    heads.pop();
    const std::string_view name = head.step.key.contents();
    if (name >= from && is_end(name)) return;
    advance(head.group, key_after(head.key));
    if (name < from) continue;
    if (tree_.find_resident_child(parent, head.step.type, head.step.key) == no_node) {
      visit_briefly(parent, head.step, [&](NodeIndex child) {
        is_before_live &= tree_.node(child).live == 0;
        if (tree_.node(child).live > 0) visit(child);
      });
    }
    if (!is_before_live || ++passed < passed_tombstones_min) continue;
    if (first_live_names_.size() > first_live_names_max) first_live_names_.clear();
    first_live_names_[place] = name;
  }
}

// Afterwards, unloads the child and its mirror in the timetable, if the visit has loaded that.
void Pager::visit_briefly(NodeIndex parent, const Step& step, FunctionRef<void(NodeIndex)> visit) {
  const std::size_t loaded_before = cache_->loaded_bytes;
  std::vector<NodeRef> loaded;
  auto* const outer = std::exchange(loaded_in_visit_, &loaded);
  try {
    if (const NodeIndex child = load(parent, step); child != no_node) visit(child);
  } catch (...) {
    loaded_in_visit_ = outer;
    throw;
  }
  loaded_in_visit_ = outer;
  for (const NodeRef& ref : loaded) {
    const NodeIndex top = tree_.resolve(ref);
    if (top != no_node && tree_.node(top).key == step.key) unload(top);
  }
  cache_->loaded_bytes = loaded_before;
}

// ---- For deltas ----

Sequence Pager::unindexed(ReplicaIndex replica) const {
  return replica < unindexed_.size() ? unindexed_[replica] : 0;
}

bool Pager::is_indexed_since(const std::vector<Sequence>& since) const {
  return dense_includes(since, unindexed_);
}

std::size_t Pager::backlog_bytes(const std::vector<Sequence>& since, std::size_t enough) {
  std::size_t bytes = 0;
  const bool is_complete = index_.for_each_entry_since(
      since, [&](JournalEntry& entry) { return (bytes += entry.bytes) <= enough; });
  return is_complete ? std::min(bytes, total_bytes()) : total_bytes();
}

std::vector<NodeIndex> Pager::load_since(const std::vector<Sequence>& since) {
  std::vector<NodeIndex> nodes;
  if (is_indexed_since(since)) return nodes;
  const auto take = [&](NodeIndex index) {
    if (index == no_node) return false;
    const bool is_new = has_writes_since(tree_.node(index), since);
    if (is_new) nodes.push_back(index);
    return is_new || has_removals_since(tree_.node(index), state_.cells, since);
  };
  std::vector<std::string> keys;
  const bool is_complete = index_.for_each_entry_since(since, [&](JournalEntry& entry) {
    std::ranges::move(entry.keys, std::back_inserter(keys));
    return true;
  });
  if (is_complete) {
    for (const std::string& key : keys) take(load_key(key));
  } else {
    load_matching(NodeTree::root, take);
  }
  return nodes;
}

}  // namespace rejoin
