#include "types/replacement.h"

#include <algorithm>
#include <string>
#include <utility>

#include "types/expiry/timetable.h"
#include "types/remove_cells.h"

namespace rejoin {
namespace {

bool can_take(const Name& name, Type type, WriteIntent intent) {
  if (intent == WriteIntent::assign) return true;
  if (intent == WriteIntent::edit) return name.type() == type || name.is_placeholder_for(type);
  return name.is_counter() || name.number() || name.is_placeholder_for(Type::counter);
}

Status remove_float_parts(Store& store, NodeIndex map) {
  for (std::size_t part = 0; part < float_part_names.size(); ++part) {
    REJOIN_TRY(remove_cells(store, float_part(store, map, part)));
  }
  return {};
}

Status displace_at(Store& store, NodeIndex cell, WriteIntent intent) {
  const Name name(store, cell);
  const bool keeps_number = intent == WriteIntent::add && (name.is_counter() || name.number());
  for (const NodeIndex other : name.held()) {
    if (other != cell && !(keeps_number && name.shows(other))) REJOIN_TRY(give_way(store, other));
  }
  if (store.tree.node(cell).type != Type::map) return {};
  // The fields of a map and the parts of a number share one node.
  const std::uint32_t parts = live_float_cells(store, cell);
  if (intent == WriteIntent::edit) return parts > 0 ? remove_float_parts(store, cell) : Status();
  return intent == WriteIntent::assign && store.tree.node(cell).live > parts ? give_way(store, cell)
                                                                             : Status();
}

}  // namespace

Status claim_names(Store& store, NodeIndex cell, WriteIntent intent) {
  const NodeTree& tree = store.tree;
  bool has_others = false;
  WriteIntent here = intent;
  for (NodeIndex at = cell; at != NodeTree::root; at = tree.node(at).parent) {
    const WriteIntent wanted = std::exchange(here, WriteIntent::edit);
    const Type type = tree.node(at).type;
    // A map without parts must still give way to a number.
    const bool is_number_in_map = type == Type::map && wanted != WriteIntent::edit;
    if (!is_number_in_map && !is_contested(tree, at)) continue;
    store.writes.settle();
    const Name name(store, at);
    if (!can_take(name, type, wanted)) {
      std::string message = "the name holds a ";
      message.append(to_string(name.type().value_or(type))).append(", not a ");
      message.append(wanted == WriteIntent::add ? "number" : to_string(type));
      message.append("; assign a new value or remove it first");
      return make_error(ErrorCode::wrong_type, message, tree.path_of(at).to_string());
    }
    const auto is_displaced = [&](NodeIndex other) {
      const bool is_kept = wanted == WriteIntent::add && name.is_counter() && name.shows(other);
      const bool is_mixed = is_number_in_map || name.number_cells().fractions == at;
      return !is_kept && (other != at || is_mixed);
    };
    has_others |= std::ranges::any_of(name.held(), is_displaced);
  }
  store.writes.claim(has_others ? cell : no_node, intent);
  return {};
}

// It fails only in a full transaction, and the next write to the name then ends the conflict.
void displace_others(Store& store, NodeIndex cell, WriteIntent intent) {
  for (NodeIndex at = cell; at != NodeTree::root; at = store.tree.node(at).parent) {
    const WriteIntent wanted = std::exchange(intent, WriteIntent::edit);
    if (wanted != WriteIntent::edit || is_contested(store.tree, at)) {
      (void)displace_at(store, at, wanted);
    }
  }
}

Status give_way(Store& store, NodeIndex cell) {
  Timetable timetable(store);
  REJOIN_TRY(remove_cells(store, cell));
  return store.expiries.has_records() ? timetable.forget(store.tree.path_of(cell), true) : Status();
}

Status end_conflict(Store& store, const Name& name) {
  for (const NodeIndex cell : name.held()) {
    if (!name.shows(cell)) REJOIN_TRY(give_way(store, cell));
  }
  const bool hides_parts = name.type() == Type::map && name.number_cells().fractions != no_node;
  return hides_parts ? remove_float_parts(store, name.cell()) : Status();
}

Status vacate(Store& store, const Name& name) {
  for (const NodeIndex cell : name.held()) REJOIN_TRY(give_way(store, cell));
  return {};
}

}  // namespace rejoin
