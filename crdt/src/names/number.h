// The number under a name. It is stored in up to three forms: a register, an integer counter, and a
// map of three counters for fractional amounts. Its value is the latest assignment in any form plus
// the increments in all of them, so adding to an assigned number converts nothing.
#pragma once

#include <array>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "rejoin/crdt/fixed_decimal.h"
#include "store/store.h"

namespace rejoin {

struct Number {
  FixedDecimal exact = {};
  bool is_integer = true;

  // Of an integer, a double below 10^18, or a string of decimal digits, which Redis clients write.
  static std::optional<Number> of(const Value& value);
  Value value() const;  // an integer or a double
};

// The fields that the counters in float_part_names hold.
inline constexpr std::array float_part_fields = {
    &FixedDecimal::Parts::units, &FixedDecimal::Parts::nanos, &FixedDecimal::Parts::attos};

// The live cells of one number. Each may be no_node.
struct NumberCells {
  NodeIndex assigned = no_node;   // a register
  NodeIndex integers = no_node;   // a counter
  NodeIndex fractions = no_node;  // a map of parts

  bool has_increments() const { return integers != no_node || fractions != no_node; }
  bool contains(NodeIndex cell) const {
    return cell == assigned || cell == integers || cell == fractions;
  }
  Number total(const Store& store) const;
  // The concurrent assignments, the one that counts last.
  std::vector<Entry> assignments(const Store& store) const;
  // For each writer and form, the sum of its increments.
  std::vector<Entry> increments(const Store& store) const;
  // Whether the value of a register belongs to this number.
  bool accepts(const Value& value) const;
  // Until 0.3.0, INCRBYFLOAT also stored the text of its total in the register, as bytes.
  bool is_spelling(const Value& value) const;
};

// The cells at and below the parts in a map.
std::uint32_t live_float_cells(const Store& store, NodeIndex map);
bool is_float_map(const Store& store, NodeIndex cell);  // it has parts, and no fields
NodeIndex float_part(const Store& store, NodeIndex map, std::size_t part);

}  // namespace rejoin
