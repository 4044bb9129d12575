#include "rejoin/crdt/types/map.h"

#include <algorithm>
#include <utility>

#include "expiry/timetable.h"
#include "host/hosting.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/types/map_walk.h"
#include "store/store.h"
#include "types/view_access.h"

namespace rejoin {

thread_local constinit std::vector<Path>* looked_up_paths = nullptr;

namespace {

[[gnu::cold]] void note_lookup(const Store* store, NodeIndex map, Type type, std::string_view name) {
  if (map != no_node) looked_up_paths->push_back(store->tree.path_of(map).child(type, name));
}

}  // namespace

NodeRef MapView::find(Type type, std::string_view name) const {
  const NodeIndex i = index();
  if (looked_up_paths != nullptr) note_lookup(store_, i, type, name);
  return i == no_node ? NodeRef{} : store_->tree.ref(store_->tree.find_child(i, type, Value(name)));
}

std::vector<Child> MapView::children() const { return children_from(*this, "", "", SIZE_MAX); }

std::vector<Child> MapView::first_children(std::string_view prefix, std::size_t most) const {
  return children_from(*this, prefix, "", most);
}

bool MapView::contains(std::string_view name, Type type) const {
  return View(store_, find(type, name)).exists();
}

MapView MapView::map(std::string_view name) const { return {store_, find(Type::map, name)}; }
ListView MapView::list(std::string_view name) const { return {store_, find(Type::list, name)}; }
LogView MapView::log(std::string_view name) const { return {store_, find(Type::log, name)}; }
TextView MapView::text(std::string_view name) const { return {store_, find(Type::text, name)}; }
TreeView MapView::tree(std::string_view name) const { return {store_, find(Type::tree, name)}; }
CounterView MapView::counter(std::string_view name) const {
  return {store_, find(Type::counter, name)};
}
BoundedCounterView MapView::bounded_counter(std::string_view name) const {
  return {store_, find(Type::bounded_counter, name)};
}
RegisterView MapView::reg(std::string_view name, Type type) const {
  REJOIN_REQUIRE(is_register(type), "reg() requires a register type");
  return {store_, find(type, name)};
}
FlagView MapView::flag(std::string_view name, Type type) const {
  REJOIN_REQUIRE(type == Type::enable_flag || type == Type::disable_flag,
                 "flag() requires a flag type");
  return {store_, find(type, name)};
}
SetView MapView::set(std::string_view name, Type type) const {
  REJOIN_REQUIRE(type == Type::set || type == Type::remove_wins_set, "set() requires a set type");
  return {store_, find(type, name)};
}
SortedSetView MapView::sorted_set(std::string_view name) const {
  return {store_, find(Type::sorted_set, name)};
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
  NodeIndex i = index();
  walk_to_map(path, [&](const Step& step) {
    if (i != no_node) i = store_->tree.find_child(i, step.type, step.key);
  });
  return {store_, i == no_node ? NodeRef{} : store_->tree.ref(i)};
}

NodeRef MapRef::child(Type type, std::string_view name) {
  require_transaction();
  const NodeIndex i = ViewAccess::held_node(*this);
  REJOIN_REQUIRE(i != no_node, stale_reference);
  if (looked_up_paths != nullptr) note_lookup(store_, i, type, name);
  return store_->tree.ref(store_->tree.find_or_create_child(i, type, Value(name)));
}

MapRef MapRef::map(std::string_view name) { return {store_, child(Type::map, name)}; }
ListRef MapRef::list(std::string_view name) { return {store_, child(Type::list, name)}; }
LogRef MapRef::log(std::string_view name) { return {store_, child(Type::log, name)}; }
TextRef MapRef::text(std::string_view name) { return {store_, child(Type::text, name)}; }
TreeRef MapRef::tree(std::string_view name) { return {store_, child(Type::tree, name)}; }
CounterRef MapRef::counter(std::string_view name) { return {store_, child(Type::counter, name)}; }
BoundedCounterRef MapRef::bounded_counter(std::string_view name) {
  return {store_, child(Type::bounded_counter, name)};
}
RegisterRef MapRef::reg(std::string_view name, Type type) {
  REJOIN_REQUIRE(is_register(type), "reg() requires a register type");
  return {store_, child(type, name)};
}
FlagRef MapRef::flag(std::string_view name, Type type) {
  REJOIN_REQUIRE(type == Type::enable_flag || type == Type::disable_flag,
                 "flag() requires a flag type");
  return {store_, child(type, name)};
}
SetRef MapRef::set(std::string_view name, Type type) {
  REJOIN_REQUIRE(type == Type::set || type == Type::remove_wins_set, "set() requires a set type");
  return {store_, child(type, name)};
}
SortedSetRef MapRef::sorted_set(std::string_view name) {
  return {store_, child(Type::sorted_set, name)};
}

MapRef MapRef::at(const Path& path) {
  require_transaction();
  NodeIndex i = ViewAccess::held_node(*this);
  REJOIN_REQUIRE(i != no_node, stale_reference);
  walk_to_map(path, [&](const Step& step) {
    i = store_->tree.find_or_create_child(i, step.type, step.key);
  });
  return {store_, store_->tree.ref(i)};
}

Dot MapRef::next_dot() const {
  require_transaction();
  return store_->writes.next_dot();
}

Status MapRef::create() { return create_container(); }

// Removals take what has expired, too: nothing is to bring it back.
Status MapRef::remove(std::string_view name, Type type) {
  require_transaction();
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
