#include "rejoin/crdt/types/subtree.h"

#include "index/index_cells.h"
#include "names/name.h"
#include "segments/segments.h"
#include "types/expiry/copy.h"
#include "types/expiry/timetable.h"
#include "types/view_access.h"
#include "values/function_ref.h"

namespace rejoin {
namespace {

using NodeVisitor = FunctionRef<void(const Store&, NodeIndex)>;

void visit_shown(const Store& store, NodeIndex index, NodeVisitor visit) {
  if (index == no_node || !store.expiries.shows(index)) return;
  visit(store, index);
  store.tree.for_each_child(index, [&](NodeIndex child) { visit_shown(store, child, visit); });
}

void visit_shown(const MapView& map, std::string_view name, NodeVisitor visit) {
  const NodeIndex parent = ViewAccess::node(map);
  if (parent == no_node) return;
  const Store& store = *ViewAccess::store(map);
  for (const NodeIndex cell : store.tree.find_name(parent, Value(name))) {
    visit_shown(store, cell, visit);
  }
}

}  // namespace

void for_each_child(const MapView& map, const std::function<void(std::string_view, Type)>& visit) {
  const NodeIndex parent = ViewAccess::node(map);
  if (parent == no_node) return;
  const Store& store = *ViewAccess::store(map);
  store.tree.for_each_child(parent, [&](NodeIndex child) {
    const Node& node = store.tree.node(child);
    if (!stands_for_name(store, child)) return;
    const bool is_plain = !is_contested(store.tree, child);
    visit(node.key.contents(),
          is_plain ? node.type : Name(store, child).type().value_or(node.type));
  });
}

StateHash hash_of_child(const MapView& map, std::string_view name) {
  StateHash sum;
  visit_shown(map, name, [&](const Store& store, NodeIndex index) {
    const Node& node = store.tree.node(index);
    sum += store.cells.cell_hash(node);
    with_existing_sequence(
        node, [&](const auto& sequence) { sum += sequence.hash(store.cells.context_of(index)); });
  });
  return sum;
}

bool has_writes_beyond(const MapView& map, std::string_view name, const Clock& clock) {
  if (ViewAccess::node(map) == no_node) return false;
  const std::vector<Sequence> seen = ViewAccess::store(map)->writers.dense_with_retired(clock);
  bool has = false;
  visit_shown(map, name, [&](const Store& store, NodeIndex index) {
    const Node& node = store.tree.node(index);
    const auto check = [&](const auto& writes) {
      for (const auto& write : writes) has |= write.sequence > seen[write.replica];
    };
    std::visit(check, node.cell);
    with_existing_sequence(node, [&](const auto& sequence) {
      sequence.for_each_piece_since(seen, [&](const auto& piece) { has |= piece.live; });
    });
  });
  return has;
}

std::size_t memory_of_child(const MapView& map, std::string_view name) {
  std::size_t bytes = 0;
  visit_shown(map, name, [&](const Store& store, NodeIndex index) {
    bytes += node_overhead_bytes + content_size(store.tree.node(index));
    const Segments* segments = Segments::of(store.tree.node(index));
    if (segments != nullptr) bytes += segments->summary().bytes;
  });
  return bytes;
}

Status copy_child(MapRef& map, std::string_view from, std::string_view to) {
  if (!map.type_of(from)) return {};
  Store& store = *ViewAccess::store(map);
  const NodeIndex parent = ViewAccess::node(map);
  REJOIN_TRY(make_way(store, store.tree.find_or_create_child(parent, Type::map, Value(to))));
  return copy_value(store, {parent, Value(from)}, {parent, Value(to)});
}

std::optional<WallTime> expiry_of_name(const MapView& map, std::string_view name) {
  const NodeIndex parent = ViewAccess::node(map);
  if (parent == no_node) return std::nullopt;
  const Expiries& expiries = ViewAccess::store(map)->expiries;
  if (!expiries.has_records()) return std::nullopt;
  NodeIndex mirror = expiries.timetable();
  const Path path = map.path();
  for (const Step& step : path.steps()) mirror = expiries.below(mirror, step.key);
  const std::int64_t until = expiries.until(expiries.record_at(expiries.below(mirror, name)));
  if (until == Lifetime::endless) return std::nullopt;
  return WallTime(std::chrono::milliseconds(until));
}

}  // namespace rejoin
