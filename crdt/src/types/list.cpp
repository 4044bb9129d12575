#include "rejoin/crdt/types/list.h"

#include "cells/latest.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/types/map.h"
#include "types/assignments.h"
#include "types/cursors.h"
#include "types/elements.h"

namespace rejoin {

namespace {

Error beyond(const Store& store, NodeIndex index, std::size_t at, std::size_t size) {
  return index_beyond(at, "a list of " + std::to_string(size), store, index);
}

// The value that set() has given to an element, or else its content.
Value value_of_element(Store& store, NodeIndex list, ElementId id, const Value& content) {
  if (store.tree.node(list).first_child == no_node) return content;
  const NodeIndex map = store.cells.find_element_map(list, elements_of(&store, list)->element_at(id));
  const NodeIndex assigned = map == no_node ? no_node : store.cells.register_of_element(map);
  return assigned == no_node ? content : register_value(store, assigned);
}

}  // namespace

std::size_t ListView::size() const {
  const std::size_t all = sequence_size();
  if (all == 0 || !is_by_name() || !may_have_overruled(store_->tree.node(node_.index))) return all;
  const Overruled overruled = find_overruled(*store_, index());
  return overruled ? all - overruled->positions.size() : all;
}

std::size_t ListView::position_of(std::size_t at) const {
  const Overruled overruled = is_by_name() ? find_overruled(*store_, index()) : nullptr;
  return overruled ? overruled->position_of(at) : at;
}

Result<Value> ListView::at(std::size_t at) const {
  if (at >= size()) return beyond(*store_, index(), at, size());
  Value value;
  const NodeIndex list = index();
  elements_of(store_, list)->for_each_live(position_of(at), 1, [&](const ListSequence::Piece& piece) {
    value = value_of_element(*store_, list, piece.id, piece.content[0]);
  });
  return value;
}

std::vector<Value> ListView::values() const {
  const NodeIndex list = index();
  const ListSequence* elements = elements_of(store_, list);
  if (elements == nullptr) return {};
  const Overruled overruled = is_by_name() ? find_overruled(*store_, list) : nullptr;
  if (!overruled && store_->tree.node(list).first_child == no_node) return values_of(elements);
  std::vector<Value> values;
  std::size_t position = 0;
  elements->for_each_live(0, elements->live_count(), [&](const ListSequence::Piece& piece) {
    for (std::size_t i = 0; i < piece.content.size(); ++i, ++position) {
      if (overruled && overruled->contains(position)) continue;
      values.push_back(value_of_element(*store_, list, piece.id.plus(i), piece.content[i]));
    }
  });
  return values;
}

Result<std::uint32_t> ListView::map_index(std::size_t at) const {
  if (at >= size()) return beyond(*store_, index(), at, size());
  NodeIndex map = no_node;
  const std::size_t position = position_of(at);
  elements_of(store_, index())->for_each_live(position, 1, [&](const ListSequence::Piece& piece) {
    // A dishonest writer may have put a map below a value.
    if (!piece.content[0].is_null()) return;
    map =
        store_->cells.find_element_map(index(), elements_of(store_, index())->element_at(piece.id));
  });
  if (map != no_node && store_->tree.node(map).live > 0 &&
      store_->cells.register_of_element(map) == no_node) {
    return map;
  }
  return make_error(ErrorCode::wrong_type,
                    "the element at index " + std::to_string(at) + " of " + std::to_string(size()) +
                        " is a value, not a map",
                    store_->tree.path_of(index()).to_string());
}

Result<MapView> ListView::map(std::size_t at) const {
  const Result<std::uint32_t> found = map_index(at);
  if (!found.ok()) return found.error();
  return MapView(store_, store_->tree.ref(*found), inherit(Type::map));
}

Result<std::uint32_t> ListView::list_index(std::size_t at) const {
  const Result<std::uint32_t> map = map_index(at);
  if (!map.ok() && map.error().code != ErrorCode::wrong_type) return map.error();
  const NodeIndex list = map.ok() ? store_->cells.list_of_element(*map) : no_node;
  if (list != no_node) return list;
  return make_error(ErrorCode::wrong_type,
                    "the element at index " + std::to_string(at) + " of " + std::to_string(size()) +
                        " is not a list",
                    store_->tree.path_of(index()).to_string());
}

Result<ListView> ListView::list(std::size_t at) const {
  const Result<std::uint32_t> found = list_index(at);
  if (!found.ok()) return found.error();
  return ListView(store_, store_->tree.ref(*found), inherit(Type::list));
}

Result<ListRef> ListRef::list(std::size_t at) {
  require_transaction();
  if (is_by_name() && at < size()) REJOIN_TRY(remove_overruled(*store_, index()));
  const Result<std::uint32_t> found = list_index(at);
  if (!found.ok()) return found.error();
  return ListRef(store_, store_->tree.ref(*found), inherit(Type::list));
}

Result<MapRef> ListRef::map(std::size_t at) {
  require_transaction();
  if (is_by_name() && at < size()) REJOIN_TRY(remove_overruled(*store_, index()));
  const Result<std::uint32_t> found = map_index(at);
  if (!found.ok()) return found.error();
  return MapRef(store_, store_->tree.ref(*found), inherit(Type::map));
}

Result<std::uint32_t> ListRef::writable_list() {
  Result<std::uint32_t> list = writable_sequence();
  if (list.ok() && may_have_overruled(store_->tree.node(*list)) && is_by_name()) {
    REJOIN_TRY(remove_overruled(*store_, *list));
  }
  return list;
}

Status ListRef::create() {
  REJOIN_TRY_ASSIGN(const NodeIndex list, writable_list());
  renew_assignments(*store_, list);
  return {};
}

Status ListRef::set(std::size_t at, const Value& value) {
  REJOIN_TRY_ASSIGN(const NodeIndex list, writable_list());
  if (at >= size()) return beyond(*store_, list, at, size());
  if (map_index(at).ok() || store_->tree.depth_of(list) + 2 > limits::path_depth_max) {
    REJOIN_TRY(insert(at + 1, value));
    store_->writes.sequence_remove(list, at, 1);
    return {};
  }
  REJOIN_TRY(check_value(value, limits::value_bytes_max, *store_, list));
  const ListSequence& elements = *elements_of(store_, list);
  ElementId element;
  elements.for_each_live(at, 1, [&](const ListSequence::Piece& piece) {
    element = elements.element_at(piece.id);
  });
  const Dot dot = store_->writers.to_dot({element.replica, element.sequence});
  const NodeIndex map = store_->writes.element_map(list, dot);
  store_->writes.put(store_->tree.find_or_create_child(map, Type::reg, Value("")), value);
  return {};
}

Result<std::uint32_t> ListRef::insert_container(std::size_t at, std::size_t steps) {
  Result<std::uint32_t> i = writable_list();
  if (!i.ok()) return i.error();
  const std::size_t size = store_->writes.sequence_size(*i);
  if (at > size) return beyond(*store_, *i, at, size);
  if (Status fits = store_->writes.check_depth(store_->tree.depth_of(*i) + steps, *i); !fits.ok()) {
    return std::move(fits).error();
  }
  return store_->writes.list_insert_place(*i, at);
}

Result<MapRef> ListRef::insert_map(std::size_t at) {
  const Result<std::uint32_t> map = insert_container(at, 1);
  if (!map.ok()) return map.error();
  store_->writes.put(*map, Value());
  return MapRef(store_, store_->tree.ref(*map), inherit(Type::map));
}

Result<ListRef> ListRef::insert_list(std::size_t at) {
  const Result<std::uint32_t> map = insert_container(at, 2);
  if (!map.ok()) return map.error();
  const NodeIndex list = store_->writes.list_in_element(*map);
  store_->writes.put(list, Value());
  return ListRef(store_, store_->tree.ref(list), inherit(Type::list));
}

Result<Cursor> ListView::cursor(std::size_t at, Sticks sticks) const {
  const NodeIndex i = index();
  if (at > size()) return beyond(*store_, i, at, size());
  // Next to the element that it sticks to, not to an overruled one.
  if (sticks == Sticks::left && at > 0) at = position_of(at - 1) + 1;
  if (sticks == Sticks::right && i != no_node) at = position_of(at);
  return cursor_at(store_, elements_of(store_, i), at, sticks);
}

Result<std::size_t> ListView::index_of(const Cursor& cursor) const {
  const NodeIndex i = index();
  Result<std::size_t> position = find_cursor(store_, i, elements_of(store_, i), cursor);
  const Overruled overruled = i != no_node && is_by_name() ? find_overruled(*store_, i) : nullptr;
  return position && overruled ? overruled->index_of(*position) : position;
}

Status ListRef::insert(std::size_t at, const Value& value) {
  return insert(at, std::vector<Value>{value});
}

Status ListRef::insert(std::size_t at, const std::vector<Value>& values) {
  Result<std::uint32_t> i = writable_list();
  if (!i.ok()) return i.error();
  const std::size_t size = store_->writes.sequence_size(*i);
  if (at > size) return beyond(*store_, *i, at, size);
  if (Status valid = check_values(values, *store_, *i); !valid.ok()) return valid;
  if (!values.empty()) store_->writes.list_insert(*i, at, values);
  return {};
}

Status ListRef::push(const Value& value) { return insert(size(), value); }

Status ListRef::move(std::size_t from, std::size_t to) {
  Result<std::uint32_t> i = writable_list();
  if (!i.ok()) return i.error();
  const std::size_t size = store_->writes.sequence_size(*i);
  if (from >= size || to >= size) return beyond(*store_, *i, from >= size ? from : to, size);
  if (from != to && !store_->writes.list_move(*i, from, to)) {
    return make_error(
        ErrorCode::limit_exceeded,
        "the element at index " + std::to_string(from) +
            " cannot be moved again: its last move used the highest possible clock value",
        store_->tree.path_of(*i).to_string());
  }
  return {};
}

Status ListRef::remove(std::size_t at, std::size_t count) {
  Result<std::uint32_t> i = writable_list();
  if (!i.ok()) return i.error();
  const std::size_t size = store_->writes.sequence_size(*i);
  if (at > size || count > size - at) return beyond(*store_, *i, at + count, size);
  if (count > 0) store_->writes.sequence_remove(*i, at, count);
  return {};
}

}  // namespace rejoin
