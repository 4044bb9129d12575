// The one value that a name in a map shows (docs/internals/kernel.md, "Names").
//
// A cell's key includes its type, so concurrent writes can leave several cells under one name. This
// class chooses among them, from the merged state alone.
#pragma once

#include <optional>

#include "names/number.h"
#include "nodes/node_tree.h"

namespace rejoin {

class Name {
 public:
  // `map` may be no_node. Loads the name's evicted cells.
  Name(const Store& store, NodeIndex map, const Value& key);
  // The name of a child of a map.
  Name(const Store& store, NodeIndex cell);
  Name(const Store& store, const Path& path);  // whatever type its last step has

  // A number that has increments is a counter, whatever its stored form.
  std::optional<Type> type() const { return type_; }
  bool is_counter() const { return type_ == Type::counter; }
  // Of the value that is shown; one of them for a counter; no_node if the name is vacant.
  NodeIndex cell() const { return cell_; }
  // Whether the value that is shown is, or is partly, in this cell.
  bool shows(NodeIndex cell) const { return is_counter() ? number_.contains(cell) : cell == cell_; }
  // The cell that a view of this type reads. Registers and counters read each other's numbers, and
  // flags read a boolean in a register.
  NodeIndex cell_as(Type type) const;

  // Of a counter, or of a register that increments can be added to.
  std::optional<Number> number() const;
  // Of the counter, even if it has lost to another type.
  const NumberCells& number_cells() const { return number_; }
  bool is_counter_cell(NodeIndex cell) const;  // and not also a map with fields
  // Whether an operation of this type may replace the value, as an append replaces null or [].
  bool is_placeholder_for(Type type) const;

  // The cells that have lost to the shown value, except those of a counter.
  Namesakes losers() const;
  bool has_losing_counter() const { return number_.has_increments() && !is_counter(); }
  // All cells that hold something, even if it has expired.
  const Namesakes& held() const { return held_; }

 private:
  void choose();
  bool is_empty(NodeIndex cell) const;

  const Store& store_;
  Namesakes held_;
  Namesakes values_;  // those that are shown or have lost, except for `number_`
  NumberCells number_;
  std::optional<Type> type_;
  NodeIndex cell_ = no_node;
};

// Whether a child must be resolved through its Name.
inline bool is_contested(const NodeTree& tree, NodeIndex cell) {
  const Node& node = tree.node(cell);
  return !tree.is_whole_name(node) && cell != NodeTree::root && tree.parent_type(node) == Type::map;
}
// Whether a listing of a map, whose children must all be resident, has this child.
bool stands_for_name(const Store& store, NodeIndex child);

// The cell with the value of a typed path, even if that has lost to another type; or no_node.
NodeIndex find_value(const Store& store, const Path& path);

}  // namespace rejoin
