#include "rejoin/crdt/types/list.h"

#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/types/map.h"
#include "types/cursors.h"
#include "types/elements.h"

namespace rejoin {

namespace {

Error beyond(const Store& store, NodeIndex index, std::size_t at, std::size_t size) {
  return index_beyond(at, "a list of " + std::to_string(size), store, index);
}

}  // namespace

std::size_t ListView::size() const { return sequence_size(); }

Result<Value> ListView::at(std::size_t at) const {
  if (at >= size()) return beyond(*store_, index(), at, size());
  Value value;
  elements_of(store_, index())->for_each_live(at, 1, [&](const ListSequence::Piece& piece) {
    value = piece.content[0];
  });
  return value;
}

std::vector<Value> ListView::values() const { return values_of(elements_of(store_, index())); }

Result<std::uint32_t> ListView::map_index(std::size_t at) const {
  if (at >= size()) return beyond(*store_, index(), at, size());
  NodeIndex map = no_node;
  elements_of(store_, index())->for_each_live(at, 1, [&](const ListSequence::Piece& piece) {
    // A dishonest writer may have put a map below a value.
    if (!piece.content[0].is_null()) return;
    map =
        store_->cells.find_element_map(index(), elements_of(store_, index())->element_at(piece.id));
  });
  if (map != no_node && store_->tree.node(map).live > 0) return map;
  return make_error(ErrorCode::wrong_type,
                    "the element at index " + std::to_string(at) + " of " + std::to_string(size()) +
                        " is a value, not a map",
                    store_->tree.path_of(index()).to_string());
}

Result<MapView> ListView::map(std::size_t at) const {
  const Result<std::uint32_t> found = map_index(at);
  if (!found.ok()) return found.error();
  return MapView(store_, store_->tree.ref(*found));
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
  return ListView(store_, store_->tree.ref(*found));
}

Result<ListRef> ListRef::list(std::size_t at) {
  require_transaction();
  const Result<std::uint32_t> found = list_index(at);
  if (!found.ok()) return found.error();
  return ListRef(store_, store_->tree.ref(*found));
}

Result<MapRef> ListRef::map(std::size_t at) {
  require_transaction();
  const Result<std::uint32_t> found = map_index(at);
  if (!found.ok()) return found.error();
  return MapRef(store_, store_->tree.ref(*found));
}

Result<std::uint32_t> ListRef::insert_container(std::size_t at, std::size_t steps) {
  Result<std::uint32_t> i = writable_sequence();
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
  return MapRef(store_, store_->tree.ref(*map));
}

Result<ListRef> ListRef::insert_list(std::size_t at) {
  const Result<std::uint32_t> map = insert_container(at, 2);
  if (!map.ok()) return map.error();
  const NodeIndex list = store_->writes.list_in_element(*map);
  store_->writes.put(list, Value());
  return ListRef(store_, store_->tree.ref(list));
}

Result<Cursor> ListView::cursor(std::size_t at, Sticks sticks) const {
  const NodeIndex i = index();
  if (at > size()) return beyond(*store_, i, at, size());
  return cursor_at(store_, elements_of(store_, i), at, sticks);
}

Result<std::size_t> ListView::index_of(const Cursor& cursor) const {
  const NodeIndex i = index();
  return find_cursor(store_, i, elements_of(store_, i), cursor);
}

Status ListRef::insert(std::size_t at, const Value& value) {
  return insert(at, std::vector<Value>{value});
}

Status ListRef::insert(std::size_t at, const std::vector<Value>& values) {
  Result<std::uint32_t> i = writable_sequence();
  if (!i.ok()) return i.error();
  const std::size_t size = store_->writes.sequence_size(*i);
  if (at > size) return beyond(*store_, *i, at, size);
  if (Status valid = check_values(values, *store_, *i); !valid.ok()) return valid;
  if (!values.empty()) store_->writes.list_insert(*i, at, values);
  return {};
}

Status ListRef::push(const Value& value) { return insert(size(), value); }

Status ListRef::move(std::size_t from, std::size_t to) {
  Result<std::uint32_t> i = writable();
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
  Result<std::uint32_t> i = writable_sequence();
  if (!i.ok()) return i.error();
  const std::size_t size = store_->writes.sequence_size(*i);
  if (at > size || count > size - at) return beyond(*store_, *i, at + count, size);
  if (count > 0) store_->writes.sequence_remove(*i, at, count);
  return {};
}

}  // namespace rejoin
