#include "document/stored_form.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cells/cell_codec.h"
#include "deltas/join_sequence.h"
#include "host/hosting.h"
#include "nodes/node_paths.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/limits.h"
#include "segments/segment_codec.h"
#include "segments/segments.h"

namespace rejoin {

namespace {
constexpr std::uint8_t header_format = 2;
constexpr std::uint8_t header_format_without_retired = 1;

// A list mostly comes before what is below it, so that few are left to be looked at again in the
// end, when they are packed.
NodeIndex load_path(Store& store, const std::vector<Step>& steps) {
  NodeIndex index = NodeTree::root;
  for (const Step& step : steps) {
    const std::size_t before = store.tree.size();
    const bool has_segments = Segments::of(store.tree.node(index)) != nullptr;  // not loaded yet
    index = store.tree.find_or_create_child(index, step.type, step.key);
    if (store.tree.size() > before && !has_segments && store.cells.is_orphan(index)) {
      store.maybe_orphans.push_back(index);
    }
  }
  return index;
}

Error unparsable_header() { return make_error(ErrorCode::corrupt, "the header cannot be parsed"); }

Status read_writers(Writers& writers, Reader& in) {
  const std::uint8_t format = in.u8();
  if (in.ok() && format != header_format && format != header_format_without_retired) {
    return make_error(ErrorCode::unsupported_version, "header format " + std::to_string(format) +
                                                          ", this build reads up to " +
                                                          std::to_string(header_format));
  }
  return writers.decode(in, format == header_format) ? Status() : unparsable_header();
}

// A removal is a write within the clock, of what had been seen by then.
bool is_plausible(const StoredRemoval& removal, const std::vector<Step>& steps,
                  const Writers& writers) {
  return removal.dot.sequence <= writers[removal.dot.replica].clock &&
         writers.includes(removal.clock) && (steps.empty() || is_container(steps.back().type));
}

Result<std::vector<StoredHeader::Removal>> read_removals(const Writers& writers, Reader& in) {
  std::vector<StoredHeader::Removal> removals;
  for (std::uint64_t n = in.varint_at_most(in.remaining()); n > 0 && in.ok(); --n) {
    const std::string_view key = in.bytes(in.remaining());
    StoredHeader::Removal removal{StoredRemoval::decode(in, writers.size()), std::string(key), {}};
    if (!in.ok() || !decode_stored_key(key, removal.steps) ||
        !is_plausible(removal, removal.steps, writers)) {
      return unparsable_header();
    }
    removals.push_back(std::move(removal));
  }
  if (!in.ok() || !in.at_end()) return unparsable_header();
  return removals;
}

std::vector<StoredRemoval> removals_in_cell(const Store& store, const Node& node) {
  std::vector<StoredRemoval> stored;
  if (!stores_removals(node)) return stored;
  for (const std::uint64_t number : node.extra->removals) {
    const SubtreeRemoval& removal = store.cells.removals().at(number);
    stored.push_back({removal.dot, removal.clock, removal.keep_self});
  }
  return stored;
}

bool needs_segments(const Store& store, NodeIndex index) {
  const Node& node = store.tree.node(index);
  if (!store.pager || !store.segments) return false;
  // A sequence in an element of a list may be dropped without being loaded.
  for (NodeIndex above = node.parent; above != no_node; above = store.tree.node(above).parent) {
    if (store.tree.node(above).type != Type::map) return false;
  }
  return content_size(node) > store.segments->unsegmented_bytes_max() + sequence_overhead_bytes;
}

// Returns the head of a sequence that is stored in segments, and nothing for any other cell.
std::optional<std::string> save_segments(Store& store, NodeIndex index,
                                         const Segments::Sink& sink) {
  Node& node = store.tree.node(index);
  if (!is_sequence(node.type) || !store.segments) return std::nullopt;
  Segments* segments = Segments::of(node);
  if (segments == nullptr) {
    if (!needs_segments(store, index)) return std::nullopt;
    segments = &Segments::begin(*store.segments, node, stored_key(store.tree, index));
  }
  std::optional<DecodedCell> head = segments->save(store.pager->index().next_checkpoint(), sink);
  if (!head) {
    for (std::string& key : segments->dissolve()) sink({std::move(key), {}});
    store.tree.doom(index);
    return std::nullopt;
  }
  head->subtree_removals = removals_in_cell(store, node);
  head->touches = node.extra->touches;
  head->entries = std::get<Entries>(node.cell);
  return encode_stored_sequence(*head, node.type);
}

Status place_unjoined(Store& store) {
  StoredCells cells = std::exchange(store.unjoined, {});
  for (const Document::StoredCell& cell : cells) {
    if (is_segment_key(cell.key)) store.stale_segments.insert(cell.key);
  }
  REJOIN_TRY(join_segments(cells));
  WriteIndex::NewItems items;
  for (const auto& [key, bytes] : cells) REJOIN_TRY(place_cell(store, key, bytes, items));
  for (const auto& [replica, item] : items) store.writers[replica].index.push_back(item);
  return {};
}

}  // namespace

void take_dirty(Store& store, const std::function<void(Document::StoredCell)>& sink) {
  REJOIN_ASSERT(!store.undo.is_open());
  const auto replace = [&](std::string key, std::string bytes) {
    auto stale = store.stale_segments.upper_bound(key);
    while (stale != store.stale_segments.end() && without_segment(*stale) == key) {
      sink({std::move(store.stale_segments.extract(stale++).value()), {}});
    }
    sink({std::move(key), std::move(bytes)});
  };
  const auto deleted = [&](std::string key) { replace(std::move(key), {}); };
  std::string bytes;  // grows once for all cells; each gets a copy of its exact size
  store.cells.take_dirty(deleted, [&](NodeIndex index) {
    Node& n = store.tree.node(index);
    with_existing_sequence(n, [](auto& sequence) { sequence.removals().coarsen_pins(); });
    std::optional<std::string> head = save_segments(store, index, sink);
    if (!has_content(n)) {
      if (!std::exchange(n.stored, false)) return;
      if (store.pager) store.pager->note_deleted(stored_key(store.tree, index));
      return deleted(stored_key(store.tree, index));
    }
    if (store.pager && has_garbage(n)) {
      store.pager->index().note_garbage(stored_key(store.tree, index));
    }
    n.stored = true;
    if (head) return sink({stored_key(store.tree, index), *std::move(head)});
    bytes.clear();
    Writer out(bytes);
    encode_removals(removals_in_cell(store, n), out);
    CellWriters column{out, out, out, out, {}};
    const auto number = [](ReplicaIndex r) { return std::uint64_t{r}; };
    encode_cell(n, store.writers, nullptr, number, column);
    replace(stored_key(store.tree, index), bytes);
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

void make_all_dirty(Store& store) {
  if (store.pager) store.pager->load_below(NodeTree::root);
  store.tree.for_each([&](NodeIndex index) {
    if (Segments* segments = Segments::of(store.tree.node(index))) segments->mark_all_changed();
    if (has_content(store.tree.node(index))) store.cells.mark_dirty(index);
  });
}

std::string header_of(const Store& store) {
  std::string bytes;
  Writer out(bytes);
  out.u8(header_format);
  store.writers.encode(out);
  std::vector<const SubtreeRemoval*> removals;
  for (const auto& [number, removal] : store.cells.removals()) {
    if (!stores_removals(store.tree.node(removal.node))) removals.push_back(&removal);
  }
  out.varint(removals.size());
  for (const SubtreeRemoval* removal : removals) {
    out.bytes(stored_key(store.tree, removal->node));
    StoredRemoval{removal->dot, removal->clock, removal->keep_self}.encode(out);
  }
  return bytes;
}

Status load_writers(Store& store, std::string_view header) {
  Reader in(header);
  return read_writers(store.writers, in);
}

Result<StoredHeader> StoredHeader::decode(std::string_view bytes) {
  StoredHeader header;
  Reader in(bytes);
  REJOIN_TRY(read_writers(header.writers, in));
  REJOIN_TRY_ASSIGN(header.removals, read_removals(header.writers, in));
  return header;
}

Status load_header(Store& store, std::string_view bytes) {
  return load_header(store, bytes, [&] { store.tree.set_loading(true); });
}

Status load_header(Store& store, std::string_view bytes, const std::function<void()>& open_cells) {
  REJOIN_ASSERT(store.writers.clock().empty() && store.tree.size() == 1);
  Reader in(bytes);
  REJOIN_TRY(read_writers(store.writers, in));
  open_cells();
  REJOIN_TRY_ASSIGN(auto removals, read_removals(store.writers, in));
  for (StoredHeader::Removal& removal : removals) {
    const NodeIndex node = load_path(store, removal.steps);
    store.writers[removal.dot.replica].index.push_back(
        {removal.dot.sequence, store.tree.ref(node)});
    store.cells.load_removal({removal.dot, node, std::move(removal.clock), removal.keep_self});
  }
  return {};
}

Status load_cell(Store& store, std::string_view key, std::string_view bytes) {
  store.tree.set_loading(true);
  if (lists_segments(bytes) || is_segment_key(key)) {
    store.unjoined.push_back({std::string(key), std::string(bytes)});
    return {};
  }
  WriteIndex::NewItems items;
  Status placed = place_cell(store, key, bytes, items);
  for (const auto& [replica, item] : items) store.writers[replica].index.push_back(item);
  return placed;
}

Status decode_stored_cell(std::string_view key, std::string_view bytes, const Writers& writers,
                          std::vector<Step>& steps, DecodedCell& cell) {
  if (!decode_stored_key(without_segment(key), steps)) {
    return make_error(ErrorCode::corrupt, "stored cell: its key cannot be parsed");
  }
  const Type type = steps.empty() ? Type::map : steps.back().type;
  const Type parent = steps.size() < 2 ? Type::map : steps[steps.size() - 2].type;
  if (!parse_stored_cell(bytes, type, parent, writers.size(), cell)) {
    return make_error(ErrorCode::corrupt, "stored cell cannot be parsed", Path(steps).to_string());
  }
  bool beyond = !std::ranges::all_of(cell.subtree_removals, [&](const StoredRemoval& removal) {
    return is_plausible(removal, steps, writers);
  });
  cell.for_each_dot([&](ReplicaIndex& r, Sequence s) { beyond |= s > writers[r].clock; });
  if (!beyond) return {};
  return make_error(ErrorCode::corrupt,
                    "stored cell contains a write that the stored clock does not cover",
                    Path(steps).to_string());
}

Status place_cell(Store& store, std::string_view key, std::string_view bytes,
                  WriteIndex::NewItems& items) {
  std::vector<Step> steps;
  DecodedCell cell;
  REJOIN_TRY(decode_stored_cell(key, bytes, store.writers, steps, cell));
  const Type type = steps.empty() ? Type::map : steps.back().type;
  const Type parent = steps.size() < 2 ? Type::map : steps[steps.size() - 2].type;
  const NodeIndex index = load_path(store, steps);
  Node& n = store.tree.node(index);
  if (n.stored) {
    return make_error(ErrorCode::corrupt, "stored cell is duplicated",
                      store.tree.path_of(index).to_string());
  }
  n.stored = true;
  const auto add_item = [&](ReplicaIndex r, Sequence s) {
    items.push_back({r, {s, store.tree.ref(index)}});
  };
  for (const LocalDot& d : cell.touches) {
    add_item(d.replica, d.sequence);
    store.cells.add_touch(index, d);
  }
  for (StoredRemoval& removal : cell.subtree_removals) {
    extra_of(n).stores_removals = true;
    store.cells.load_removal({removal.dot, index, std::move(removal.clock), removal.keep_self});
  }
  if (is_counter(type)) {
    for (const CounterEntry& e : cell.counters) {
      add_item(e.replica, e.sequence);
      if (!e.live()) store.cells.remember_for_prune(index);
    }
    n.cell = std::move(cell.counters);
  } else {
    const bool remove_wins = is_remove_wins(type, parent);
    for (const Entry& e : cell.entries) {
      add_item(e.replica, e.sequence);
      if (remove_wins && !e.value.as_bool()) store.cells.remember_for_prune(index);
    }
    n.cell = std::move(cell.entries);
  }
  if (!cell.segments.empty()) {
    const auto is_map = [](const Step& step) { return step.type == Type::map; };
    if (!store.segments || !std::all_of(steps.begin(), steps.end() - 1, is_map)) {
      return make_error(ErrorCode::corrupt, "stored cell cannot have segments");
    }
    if (!cell.sequence.removals.empty()) store.cells.remember_for_prune(index);
    REJOIN_TRY(
        catch_load_error([&] { Segments::open(*store.segments, n, std::string(key), cell); }));
  } else if (!cell.sequence.pieces.empty() || !cell.sequence.removals.empty()) {
    join_sequence(store, index, cell.sequence, std::vector<Sequence>(store.writers.size(), 0),
                  items);
    store.cells.remember_for_settling(index);
  }
  store.cells.hash += store.cells.cell_hash(n);
  store.tree.count_live(index, false, store.tree.is_live(n));
  store.expiries.note_loaded(index);
  return {};
}

void finish_loading_place(Store& store) {
  (void)place_unjoined(store);  // the state hash shows what is missing
  store.tree.set_loading(false);
  store.written.sort();
  // What our last event depended on is not stored: the next one names all of it.
  for (ReplicaIndex r = 0; r < store.writers.size(); ++r) store.writers.note_changed(r);
}

Status finish_load(Store& store) {
  REJOIN_TRY(place_unjoined(store));
  finish_loading_place(store);
  return check_orphans(store);
}

Status check_orphans(Store& store) {
  for (const NodeIndex index : std::exchange(store.maybe_orphans, {})) {
    if (!store.tree.node(index).in_use || !store.cells.is_orphan(index)) continue;
    return make_error(ErrorCode::corrupt,
                      "stored cell belongs to a list element that does not exist",
                      store.tree.path_of(index).to_string());
  }
  return {};
}

}  // namespace rejoin
