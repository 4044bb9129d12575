// Finding the value of a name, whatever its type, with one lookup.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "rejoin/crdt/document.h"

namespace rejoin {

struct NamedValue {
  std::optional<Type> type = {};  // as from MapView::type_of()
  // Of a register, flag or text, or the total of a counter. A total that is not an integer is given
  // as its exact decimal text. Nothing for other types.
  std::optional<Value> scalar = {};
  bool is_float_counter = false;
};
NamedValue find_named(const MapView& map, std::string_view name);

// Removes the name's value before one of another type is assigned. The name keeps its expiry.
Status vacate_name(MapRef map, std::string_view name);

// The path with the type of the value that its last name holds; nothing if the name is vacant. If
// the path does not end in a name, the path itself, provided that it exists.
std::optional<Path> find_named(const Document& document, const Path& path);

}  // namespace rejoin
