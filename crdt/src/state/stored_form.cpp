#include "state/stored_form.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "formats/cell_codec.h"
#include "formats/stored_header.h"
#include "host/hosting.h"
#include "nodes/node_paths.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/limits.h"
#include "segments/segment_codec.h"
#include "segments/segments.h"
#include "state/join_sequence.h"

namespace rejoin {

namespace {

// A list mostly comes before what is below it, so that few are left to be looked at again in the
// end, when they are packed.
NodeIndex load_path(State& state, const std::vector<Step>& steps) {
  NodeIndex index = NodeTree::root;
  for (const Step& step : steps) {
    const std::size_t before = state.tree.size();
    const bool has_segments = Segments::of(state.tree.node(index)) != nullptr;  // not loaded yet
    index = state.tree.find_or_create_child(index, step.type, step.key);
    if (state.tree.size() > before && !has_segments && state.cells.is_orphan(index)) {
      state.maybe_orphans.push_back(index);
    }
  }
  return index;
}

std::vector<StoredRemoval> removals_in_cell(const State& state, const Node& node) {
  std::vector<StoredRemoval> stored;
  if (!stores_removals(node)) return stored;
  for (const std::uint64_t number : node.extra->removals) {
    const SubtreeRemoval& removal = state.cells.removals().at(number);
    stored.push_back({removal.dot, removal.clock, removal.keep_self});
  }
  return stored;
}

bool needs_segments(const State& state, NodeIndex index) {
  const Node& node = state.tree.node(index);
  if (state.cells.units() == nullptr || !state.segments) return false;
  // A sequence in an element of a list may be dropped without being loaded.
  for (NodeIndex above = node.parent; above != no_node; above = state.tree.node(above).parent) {
    if (state.tree.node(above).type != Type::map) return false;
  }
  return content_size(node) > state.segments->unsegmented_bytes_max() + sequence_overhead_bytes;
}

// Returns the head of a sequence that is stored in segments, and nothing for any other cell.
std::optional<std::string> save_segments(State& state, NodeIndex index,
                                         const Segments::Sink& sink) {
  Node& node = state.tree.node(index);
  if (!is_sequence(node.type) || !state.segments) return std::nullopt;
  Segments* segments = Segments::of(node);
  if (segments == nullptr) {
    if (!needs_segments(state, index)) return std::nullopt;
    segments = &Segments::begin(*state.segments, node, stored_key(state.tree, index));
  }
  const std::uint64_t checkpoint = state.cells.units()->index().next_checkpoint();
  std::optional<DecodedCell> head = segments->save(checkpoint, sink);
  if (!head) {
    for (std::string& key : segments->dissolve()) sink({std::move(key), {}});
    state.tree.doom(index);
    return std::nullopt;
  }
  head->subtree_removals = removals_in_cell(state, node);
  head->touches = node.extra->touches;
  head->entries = std::get<Entries>(node.cell);
  return encode_stored_sequence(*head, node.type);
}

Status place_unjoined(State& state) {
  StoredCells cells = std::exchange(state.unjoined, {});
  for (const Document::StoredCell& cell : cells) {
    if (is_segment_key(cell.key)) state.stale_segments.insert(cell.key);
  }
  REJOIN_TRY(join_segments(cells));
  WriteIndex::NewItems items;
  for (const auto& [key, bytes] : cells) REJOIN_TRY(place_cell(state, key, bytes, items));
  for (const auto& [replica, item] : items) state.writers[replica].index.push_back(item);
  return {};
}

}  // namespace

void take_dirty(State& state, const std::function<void(Document::StoredCell)>& sink) {
  REJOIN_ASSERT(!state.undo.is_open());
  UnitTable* const units = state.cells.units();
  const auto replace = [&](std::string key, std::string bytes) {
    auto stale = state.stale_segments.upper_bound(key);
    while (stale != state.stale_segments.end() && without_segment(*stale) == key) {
      sink({std::move(state.stale_segments.extract(stale++).value()), {}});
    }
    sink({std::move(key), std::move(bytes)});
  };
  const auto deleted = [&](std::string key) { replace(std::move(key), {}); };
  std::string bytes;  // grows once for all cells; each gets a copy of its exact size
  state.cells.take_dirty(deleted, [&](NodeIndex index) {
    Node& n = state.tree.node(index);
    with_existing_sequence(n, [](auto& sequence) { sequence.removals().coarsen_pins(); });
    std::optional<std::string> head = save_segments(state, index, sink);
    if (!has_content(n)) {
      if (!std::exchange(n.stored, false)) return;
      if (units != nullptr) units->note_deleted(stored_key(state.tree, index));
      return deleted(stored_key(state.tree, index));
    }
    if (units != nullptr && has_garbage(n)) {
      units->index().note_garbage(stored_key(state.tree, index));
    }
    n.stored = true;
    if (head) return sink({stored_key(state.tree, index), *std::move(head)});
    bytes.clear();
    Writer out(bytes);
    encode_removals(removals_in_cell(state, n), out);
    CellWriters column{out, out, out, out, {}};
    const auto number = [](ReplicaIndex r) { return std::uint64_t{r}; };
    encode_cell(n, state.writers, nullptr, number, column);
    replace(stored_key(state.tree, index), bytes);
  });
}

std::string_view cell_without_garbage_state(std::string_view key, std::string_view bytes) {
  if (has_removals(bytes)) {
    bytes = without_removals(bytes);
    if (bytes.find_first_not_of('\0') == std::string_view::npos) return {};
  }
  std::vector<Step> steps;
  if (!decode_stored_key(key, steps) || steps.empty()) return bytes;
  if (!may_have_pins(steps.back().type)) return bytes;
  DecodedCell cell;
  Reader in(bytes);
  CellReaders column{in, in, in, in, limits::clock_entries_max, {}};
  if (!decode_cell(column, steps.back().type, Type::map, cell)) return bytes;
  return bytes.substr(0, bytes.size() - in.remaining());
}

void make_all_dirty(State& state) {
  state.tree.for_each([&](NodeIndex index) {
    if (Segments* segments = Segments::of(state.tree.node(index))) segments->mark_all_changed();
    if (has_content(state.tree.node(index))) state.cells.mark_dirty(index);
  });
}

std::string header_of(const State& state) {
  std::string bytes;
  Writer out(bytes);
  out.u8(header_format);
  state.writers.encode(out);
  std::vector<const SubtreeRemoval*> removals;
  for (const auto& [number, removal] : state.cells.removals()) {
    if (!stores_removals(state.tree.node(removal.node))) removals.push_back(&removal);
  }
  out.varint(removals.size());
  for (const SubtreeRemoval* removal : removals) {
    out.bytes(stored_key(state.tree, removal->node));
    StoredRemoval{removal->dot, removal->clock, removal->keep_self}.encode(out);
  }
  return bytes;
}

Status load_writers(State& state, std::string_view header) {
  Reader in(header);
  return read_writers(state.writers, in);
}

Status load_header(State& state, std::string_view bytes) {
  return load_header(state, bytes, [&] { state.tree.set_loading(true); });
}

Status load_header(State& state, std::string_view bytes, const std::function<void()>& open_cells) {
  REJOIN_ASSERT(state.writers.clock().empty() && state.tree.size() == 1);
  Reader in(bytes);
  REJOIN_TRY(read_writers(state.writers, in));
  open_cells();
  REJOIN_TRY_ASSIGN(auto removals, read_removals(state.writers, in));
  for (StoredHeader::Removal& removal : removals) {
    const NodeIndex node = load_path(state, removal.steps);
    state.writers[removal.dot.replica].index.push_back(
        {removal.dot.sequence, state.tree.ref(node)});
    state.cells.load_removal({removal.dot, node, std::move(removal.clock), removal.keep_self});
  }
  return {};
}

Status load_cell(State& state, std::string_view key, std::string_view bytes) {
  state.tree.set_loading(true);
  if (lists_segments(bytes) || is_segment_key(key)) {
    state.unjoined.push_back({std::string(key), std::string(bytes)});
    return {};
  }
  WriteIndex::NewItems items;
  Status placed = place_cell(state, key, bytes, items);
  for (const auto& [replica, item] : items) state.writers[replica].index.push_back(item);
  return placed;
}

Status place_cell(State& state, std::string_view key, std::string_view bytes,
                  WriteIndex::NewItems& items) {
  std::vector<Step> steps;
  DecodedCell cell;
  REJOIN_TRY(decode_stored_cell(key, bytes, state.writers, steps, cell));
  const Type type = steps.empty() ? Type::map : steps.back().type;
  const Type parent = steps.size() < 2 ? Type::map : steps[steps.size() - 2].type;
  const NodeIndex index = load_path(state, steps);
  Node& n = state.tree.node(index);
  if (n.stored) {
    return make_error(ErrorCode::corrupt, "stored cell is duplicated",
                      state.tree.path_of(index).to_string());
  }
  n.stored = true;
  const auto add_item = [&](ReplicaIndex r, Sequence s) {
    items.push_back({r, {s, state.tree.ref(index)}});
  };
  for (const LocalDot& d : cell.touches) {
    add_item(d.replica, d.sequence);
    state.cells.add_touch(index, d);
  }
  for (StoredRemoval& removal : cell.subtree_removals) {
    extra_of(n).stores_removals = true;
    state.cells.load_removal({removal.dot, index, std::move(removal.clock), removal.keep_self});
  }
  if (is_counter(type)) {
    for (const CounterEntry& e : cell.counters) {
      add_item(e.replica, e.sequence);
      if (!e.live()) state.cells.remember_for_prune(index);
    }
    n.cell = std::move(cell.counters);
  } else {
    const bool remove_wins = is_remove_wins(type, parent);
    for (const Entry& e : cell.entries) {
      add_item(e.replica, e.sequence);
      if (remove_wins && !e.value.as_bool()) state.cells.remember_for_prune(index);
    }
    n.cell = std::move(cell.entries);
  }
  if (!cell.segments.empty()) {
    const auto is_map = [](const Step& step) { return step.type == Type::map; };
    if (!state.segments || !std::all_of(steps.begin(), steps.end() - 1, is_map)) {
      return make_error(ErrorCode::corrupt, "stored cell cannot have segments");
    }
    if (!cell.sequence.removals.empty()) state.cells.remember_for_prune(index);
    REJOIN_TRY(
        catch_load_error([&] { Segments::open(*state.segments, n, std::string(key), cell); }));
  } else if (!cell.sequence.pieces.empty() || !cell.sequence.removals.empty()) {
    join_sequence(state, index, cell.sequence, std::vector<Sequence>(state.writers.size(), 0),
                  items);
    state.cells.remember_for_settling(index);
  }
  state.cells.hash += state.cells.cell_hash(n);
  state.tree.count_live(index, false, state.tree.is_live(n));
  state.expiries.note_loaded(index);
  return {};
}

void finish_loading_place(State& state) {
  (void)place_unjoined(state);  // the state hash shows what is missing
  state.tree.set_loading(false);
  state.written.sort();
  // What our last event depended on is not stored: the next one names all of it.
  for (ReplicaIndex r = 0; r < state.writers.size(); ++r) state.writers.note_changed(r);
}

Status finish_load(State& state) {
  REJOIN_TRY(place_unjoined(state));
  finish_loading_place(state);
  return check_orphans(state);
}

Status check_orphans(State& state) {
  for (const NodeIndex index : std::exchange(state.maybe_orphans, {})) {
    if (!state.tree.node(index).in_use || !state.cells.is_orphan(index)) continue;
    return make_error(ErrorCode::corrupt,
                      "stored cell belongs to a list element that does not exist",
                      state.tree.path_of(index).to_string());
  }
  return {};
}

}  // namespace rejoin
