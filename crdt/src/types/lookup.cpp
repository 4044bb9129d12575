#include "cells/latest.h"
#include "host/hosting.h"
#include "host/names.h"
#include "types/replacement.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

Value total_of_counter(Store& store, const Name& name) {
  const NumberCells& cells = name.number_cells();
  if (cells.assigned == no_node && cells.fractions == no_node) {
    return CounterView(&store, store.tree.ref(cells.integers)).value();
  }
  const Number total = cells.total(store);
  if (total.is_integer) return total.value();
  if (cells.assigned != no_node) {
    const Value& text = register_value(store, cells.assigned);
    if (cells.is_spelling(text) && FixedDecimal::parse(text.contents()) == total.exact) return text;
  }
  return total.exact.to_string();
}

}  // namespace

NamedValue find_named(const MapView& map, std::string_view name) {
  const NodeIndex index = ViewAccess::node(map);
  if (index == no_node) return {};
  Store& store = *ViewAccess::store(map);
  const Name found(store, index, Value(name));
  if (looked_up_paths != nullptr) {
    looked_up_paths->push_back(map.path().child(found.type().value_or(Type::map), name));
  }
  const std::optional<Type> type = found.type();
  if (!type) return {};
  const NodeRef cell = store.tree.ref(found.cell());
  switch (*type) {
    case Type::reg:
    case Type::max_register:
    case Type::min_register:
      return {type, RegisterView(&store, cell).get()};
    case Type::counter:
      return {type, total_of_counter(store, found), found.number_cells().fractions != no_node};
    case Type::bounded_counter:
      return {type, BoundedCounterView(&store, cell).value()};
    case Type::enable_flag:
    case Type::disable_flag:
      return {type, FlagView(&store, cell).get()};
    case Type::text:
      return {type, TextView(&store, cell).to_string()};
    default:
      return {type};
  }
}

Status vacate_name(MapRef map, std::string_view name) {
  if (!map.type_of(name)) return {};
  Store& store = *ViewAccess::store(map);
  return vacate(store, Name(store, ViewAccess::node(map), Value(name)));
}

std::optional<Path> find_named(const Document& document, const Path& path) {
  if (path.is_root()) return path;
  if (!is_name(path)) return document.exists(path) ? std::optional(path) : std::nullopt;
  Store& store = *ViewAccess::store(document.root());
  store.writes.settle();
  const std::optional<Type> type = Name(store, path).type();
  if (!type) return std::nullopt;
  return path.parent().child(*type, path.steps().back().key);
}

}  // namespace rejoin
