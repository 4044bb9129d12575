#include "rejoin/crdt/types/map.h"

#include <algorithm>
#include <utility>

#include "host/hosting.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/map_walk.h"
#include "store/store.h"
#include "types/expiry/timetable.h"
#include "types/remove_cells.h"
#include "types/replacement.h"
#include "types/view_access.h"

namespace rejoin {

thread_local constinit std::vector<Path>* looked_up_paths = nullptr;

namespace {

[[gnu::cold]] void note_lookup(const Store* store, NodeIndex map, Type type, std::string_view name) {
  if (map != no_node) looked_up_paths->push_back(store->tree.path_of(map).child(type, name));
}

}  // namespace

Type MapView::child_type(NodeIndex index, Type type, std::string_view name) const {
  return index == NodeTree::root && is_system_name(name) ? Type{} : inherit(type);
}

// A view may read a cell of another type (Name::cell_as), so any cell of the name will do.
template <class Kind>
Kind MapView::find(Type type, std::string_view name) const {
  const NodeIndex i = index();
  if (looked_up_paths != nullptr) note_lookup(store_, i, type, name);
  if (i == no_node) return {store_, NodeRef{}};
  const NodeTree& tree = store_->tree;
  const Type viewed = child_type(i, type, name);
  const Value key(name);
  NodeIndex child = tree.find_child(i, type, key);
  if (child == no_node && viewed != Type{} && (type == Type::map || !is_container(type))) {
    if (const Namesakes others = tree.find_name(i, key); !others.empty()) child = others.front();
  }
  return {store_, tree.ref(child), viewed};
}

std::optional<Type> MapView::type_of(std::string_view name) const {
  const NodeIndex i = index();
  if (i == no_node) return std::nullopt;
  const std::optional<Type> type = Name(*store_, i, Value(name)).type();
  if (looked_up_paths != nullptr) note_lookup(store_, i, type.value_or(Type::map), name);
  return type;
}

std::vector<Child> MapView::children() const { return children_from(*this, "", "", SIZE_MAX); }

std::vector<Child> MapView::first_children(std::string_view prefix, std::size_t most) const {
  return children_from(*this, prefix, "", most);
}

bool MapView::contains(std::string_view name, Type type) const {
  return find<View>(type, name).exists();
}

MapView MapView::map(std::string_view name) const { return find<MapView>(Type::map, name); }
ListView MapView::list(std::string_view name) const { return find<ListView>(Type::list, name); }
LogView MapView::log(std::string_view name) const { return find<LogView>(Type::log, name); }
TextView MapView::text(std::string_view name) const { return find<TextView>(Type::text, name); }
TreeView MapView::tree(std::string_view name) const { return find<TreeView>(Type::tree, name); }
CounterView MapView::counter(std::string_view name) const {
  return find<CounterView>(Type::counter, name);
}
BoundedCounterView MapView::bounded_counter(std::string_view name) const {
  return find<BoundedCounterView>(Type::bounded_counter, name);
}
RegisterView MapView::reg(std::string_view name, Type type) const {
  REJOIN_REQUIRE(is_register(type), "reg() requires a register type");
  return find<RegisterView>(type, name);
}
FlagView MapView::flag(std::string_view name, Type type) const {
  REJOIN_REQUIRE(type == Type::enable_flag || type == Type::disable_flag,
                 "flag() requires a flag type");
  return find<FlagView>(type, name);
}
SetView MapView::set(std::string_view name, Type type) const {
  REJOIN_REQUIRE(type == Type::set || type == Type::remove_wins_set, "set() requires a set type");
  return find<SetView>(type, name);
}
SortedSetView MapView::sorted_set(std::string_view name) const {
  return find<SortedSetView>(Type::sorted_set, name);
}

namespace {

// Calls step_down(step) along a path to a map.
template <class StepDown>
void walk_to_map(const Path& path, StepDown step_down) {
  const auto mistake = [&] { return "at() requires the path of a map, got " + path.to_string(); };
  Type above = Type::map;
  for (const Step& step : path.steps()) {
    REJOIN_REQUIRE(step.type == Type::map
                       ? above != Type::list || may_contain(above, step.type, step.key)
                       : above == Type::map && (step.type == Type::tree || step.type == Type::list),
                   mistake());
    step_down(step);
    above = step.type;
  }
  REJOIN_REQUIRE(above == Type::map, mistake());
}

}  // namespace

MapView MapView::at(const Path& path) const {
  if (path.is_root()) return *this;
  NodeIndex i = index();
  const Type viewed = child_type(i, Type::map, path.steps().front().key.contents());
  NodeIndex parent = no_node;
  walk_to_map(path, [&](const Step& step) {
    parent = i;
    if (i != no_node) i = store_->tree.find_child(i, step.type, step.key);
  });
  if (i == no_node && parent != no_node && is_name(path)) {
    return MapView(store_, store_->tree.ref(parent), viewed).map(path.steps().back().key.contents());
  }
  return {store_, i == no_node ? NodeRef{} : store_->tree.ref(i), viewed};
}

template <class Kind>
Kind MapRef::child(Type type, std::string_view name) {
  require_transaction();
  const NodeIndex i = ViewAccess::held_node(*this);
  REJOIN_REQUIRE(i != no_node, stale_reference);
  if (looked_up_paths != nullptr) note_lookup(store_, i, type, name);
  NodeTree& tree = store_->tree;
  return {store_, tree.ref(tree.find_or_create_child(i, type, Value(name))),
          child_type(i, type, name)};
}

MapRef MapRef::map(std::string_view name) { return child<MapRef>(Type::map, name); }
ListRef MapRef::list(std::string_view name) { return child<ListRef>(Type::list, name); }
LogRef MapRef::log(std::string_view name) { return child<LogRef>(Type::log, name); }
TextRef MapRef::text(std::string_view name) { return child<TextRef>(Type::text, name); }
TreeRef MapRef::tree(std::string_view name) { return child<TreeRef>(Type::tree, name); }
CounterRef MapRef::counter(std::string_view name) { return child<CounterRef>(Type::counter, name); }
BoundedCounterRef MapRef::bounded_counter(std::string_view name) {
  return child<BoundedCounterRef>(Type::bounded_counter, name);
}
RegisterRef MapRef::reg(std::string_view name, Type type) {
  REJOIN_REQUIRE(is_register(type), "reg() requires a register type");
  return child<RegisterRef>(type, name);
}
FlagRef MapRef::flag(std::string_view name, Type type) {
  REJOIN_REQUIRE(type == Type::enable_flag || type == Type::disable_flag,
                 "flag() requires a flag type");
  return child<FlagRef>(type, name);
}
SetRef MapRef::set(std::string_view name, Type type) {
  REJOIN_REQUIRE(type == Type::set || type == Type::remove_wins_set, "set() requires a set type");
  return child<SetRef>(type, name);
}
SortedSetRef MapRef::sorted_set(std::string_view name) {
  return child<SortedSetRef>(Type::sorted_set, name);
}

MapRef MapRef::at(const Path& path) {
  require_transaction();
  NodeIndex i = ViewAccess::held_node(*this);
  REJOIN_REQUIRE(i != no_node, stale_reference);
  if (path.is_root()) return *this;
  const Type viewed = child_type(i, Type::map, path.steps().front().key.contents());
  walk_to_map(path, [&](const Step& step) {
    i = store_->tree.find_or_create_child(i, step.type, step.key);
  });
  return {store_, store_->tree.ref(i), viewed};
}

Dot MapRef::next_dot() const {
  require_transaction();
  return store_->writes.next_dot();
}

Status MapRef::create() { return create_container(); }

// Removals take what has expired, too: nothing is to bring it back.
Status MapRef::remove(std::string_view name) {
  require_transaction();
  Timetable timetable(*store_);
  const NodeIndex map = ViewAccess::held_node(*this);
  REJOIN_REQUIRE(map != no_node, stale_reference);
  const Name removed(*store_, map, Value(name));
  if (!removed.held().empty()) REJOIN_TRY(writable());
  for (const NodeIndex cell : removed.held()) REJOIN_TRY(remove_cells(*store_, cell));
  if (!store_->expiries.has_records()) return {};
  return timetable.forget(path().map(name), false, !removed.held().empty());
}

Status MapRef::remove(std::string_view name, Type type) {
  require_transaction();
  const NodeIndex map = ViewAccess::held_node(*this);
  REJOIN_REQUIRE(map != no_node, stale_reference);
  if (child_type(map, type, name) == Type{}) return remove_cell(name, type);
  const Expiries::Suspension as_held(store_->expiries);
  const Name now(*store_, map, Value(name));
  const auto type_at = [&](NodeIndex held) { return store_->tree.node(held).type; };
  const auto cell = std::ranges::find(now.held(), type, type_at);
  const bool has_cell = cell != now.held().end();
  if (!now.type() || (has_cell && now.shows(*cell)) || (type == Type::counter && now.number())) {
    return remove(name);
  }
  return has_cell ? give_way(*store_, *cell) : Status();
}

Status MapRef::remove_cell(std::string_view name, Type type) {
  Timetable timetable(*store_);
  Result<std::uint32_t> i = writable();
  if (!i.ok()) return i.error();
  const NodeIndex target = store_->tree.find_child(*i, type, Value(name));
  const bool is_there = target != no_node && store_->tree.node(target).live > 0;
  if (Status removed = remove_cells(*store_, target); !removed.ok()) return removed;
  if (!store_->expiries.has_records()) return {};
  return timetable.forget(path().child(type, name), false, is_there);
}

Status MapRef::clear() {
  require_transaction();
  Timetable timetable(*store_);
  Result<std::uint32_t> i = writable();
  if (!i.ok()) return i.error();
  const Node& n = store_->tree.node(*i);
  const bool has_children = n.live > (store_->tree.is_live(n) ? 1u : 0u);
  if (has_children) store_->writes.remove_subtree(*i, true);
  return timetable.forget(path(), true, has_children);
}

}  // namespace rejoin
