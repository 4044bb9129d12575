#include "rejoin/crdt/types/subtree.h"

#include "expiry/copy.h"
#include "expiry/timetable.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

void add_subtree_hash(const Store& store, NodeIndex index, StateHash& sum) {
  if (index == no_node || !store.expiries.shows(index)) return;
  const Node& node = store.tree.node(index);
  sum += store.cells.cell_hash(node);
  with_existing_sequence(
      node, [&](const auto& sequence) { sum += sequence.hash(store.cells.context_of(index)); });
  store.tree.for_each_child(index, [&](NodeIndex child) { add_subtree_hash(store, child, sum); });
}

}  // namespace

void for_each_child(const MapView& map, const std::function<void(std::string_view, Type)>& visit) {
  const NodeIndex parent = ViewAccess::node(map);
  if (parent == no_node) return;
  const Store& store = *ViewAccess::store(map);
  store.tree.for_each_child(parent, [&](NodeIndex child) {
    const Node& node = store.tree.node(child);
    if (store.expiries.lists(child)) visit(node.key.contents(), node.type);
  });
}

StateHash hash_of_child(const MapView& map, std::string_view name, Type type) {
  StateHash sum;
  const NodeIndex parent = ViewAccess::node(map);
  if (parent == no_node) return sum;
  const Store& store = *ViewAccess::store(map);
  add_subtree_hash(store, store.tree.find_child(parent, type, Value(name)), sum);
  return sum;
}

Status copy_child(MapRef& map, std::string_view from, std::string_view to, Type type) {
  if (!map.contains(from, type)) return {};
  Store& store = *ViewAccess::store(map);
  const NodeIndex parent = ViewAccess::node(map);
  const NodeIndex target = store.tree.find_or_create_child(parent, type, Value(to));
  if (Status made = make_way(store, target); !made) return made;
  return copy_cells(store, store.tree.find_child(parent, type, Value(from)), target);
}

std::optional<WallTime> expiry_of_name(const MapView& map, std::string_view name) {
  const NodeIndex parent = ViewAccess::node(map);
  if (parent == no_node) return std::nullopt;
  const Expiries& expiries = ViewAccess::store(map)->expiries;
  if (expiries.by_time().empty()) return std::nullopt;
  NodeIndex mirror = expiries.timetable();
  const Path path = map.path();
  for (const Step& step : path.steps()) mirror = expiries.below(mirror, step.key);
  const std::int64_t until = expiries.until(expiries.record_at(expiries.below(mirror, name)));
  if (until == Lifetime::endless) return std::nullopt;
  return WallTime(std::chrono::milliseconds(until));
}

}  // namespace rejoin
