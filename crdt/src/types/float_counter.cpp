#include "rejoin/crdt/types/float_counter.h"

#include <algorithm>
#include <array>

#include "cells/counter_sum.h"
#include "types/expiry/timetable.h"
#include "types/replacement.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

// The fractions are not carried over, so they grow by up to 10^9 with each increment. At this size
// an assignment normalizes them.
constexpr std::int64_t part_max = std::int64_t{1} << 61;

std::optional<Number> number_at(const MapView& map) {
  const Store* store = ViewAccess::store(map);
  const NodeIndex cell = store == nullptr ? no_node : ViewAccess::held_node(map);
  if (cell == no_node || cell == NodeTree::root) return std::nullopt;
  return Name(*store, cell).number();
}

NodeIndex make_part(Store& store, NodeIndex map, std::size_t part) {
  const NodeIndex found = float_part(store, map, part);
  return found != no_node
             ? found
             : store.tree.find_or_create_child(map, Type::counter, float_part_names[part]);
}

// Whether the name certainly holds a float counter and nothing else.
bool is_only_value(const Store& store, NodeIndex map) {
  const Node& node = store.tree.node(map);
  return !node.shares_name && !store.tree.node(node.parent).partial && is_float_map(store, map);
}

// Returns the map of the parts.
Result<NodeIndex> claim_number(const MapRef& map, WriteIntent intent) {
  Store& store = *ViewAccess::store(map);
  const NodeIndex cell = ViewAccess::held_node(map);
  REJOIN_REQUIRE(cell != no_node && store.writes.is_open(), stale_reference);
  if (cell == NodeTree::root || store.tree.parent_type(store.tree.node(cell)) != Type::map) {
    return make_error(ErrorCode::wrong_type, "a float counter must be an entry of a map",
                      map.path().to_string());
  }
  REJOIN_TRY(make_way(store, cell));
  NodeIndex deepest = make_part(store, cell, 0);
  if (intent == WriteIntent::assign) {
    deepest = store.tree.find_or_create_child(deepest, Type::reg, set_to);
  }
  REJOIN_TRY(store.writes.check_writable(deepest));
  if (!ViewAccess::by_name(map)) return cell;
  REJOIN_TRY(is_only_value(store, cell)
                 ? claim_names(store, store.tree.node(cell).parent, WriteIntent::edit)
                 : claim_names(store, cell, intent));
  return cell;
}

}  // namespace

bool FloatCounterView::exists() const { return number_at(map_).has_value(); }

FixedDecimal FloatCounterView::exact() const { return number_at(map_).value_or(Number()).exact; }

Error FloatCounterRef::out_of_range() const {
  return make_error(ErrorCode::out_of_range,
                    "a float counter and its increments must be between -10^18 and 10^18",
                    parts_.path().to_string());
}

Status FloatCounterRef::add(double amount) {
  const std::optional<FixedDecimal> decimal = FixedDecimal::of(amount);
  return decimal ? add(*decimal) : out_of_range();
}

Status FloatCounterRef::set(double value) {
  const std::optional<FixedDecimal> decimal = FixedDecimal::of(value);
  return decimal ? set(*decimal) : out_of_range();
}

// It writes the first part, and each that this replica has a share of, so that the event holds the
// writer's whole total.
Status FloatCounterRef::add(const FixedDecimal& amount) {
  if (!amount.is_in_range()) return out_of_range();
  REJOIN_TRY_ASSIGN(const NodeIndex map, claim_number(parts_, WriteIntent::add));
  Store& store = *ViewAccess::store(parts_);
  const FixedDecimal sum =
      amount +
      (is_only_value(store, map) ? NumberCells{.fractions = map}.total(store).exact : exact());
  if (!sum.is_in_range()) return out_of_range();
  const FixedDecimal::Parts amounts = amount.parts();
  std::array<NodeIndex, float_part_names.size()> written{no_node, no_node, no_node};
  for (std::size_t part = 0; part < written.size(); ++part) {
    const std::int64_t more = amounts.*float_part_fields[part];
    const bool is_due = part == 0 || more != 0;
    const NodeIndex counter = is_due ? make_part(store, map, part) : float_part(store, map, part);
    if (counter == no_node) continue;
    const auto& shares = std::get<CounterEntries>(store.tree.node(counter).cell);
    const auto is_own = [&](const CounterEntry& share) {
      return share.replica == store.writers.own() && share.live();
    };
    if (!is_due && std::ranges::none_of(shares, is_own)) continue;
    const std::int64_t before = sum_of(shares);
    if (before > part_max || before < -part_max ||
        store.writes.counter_would_overflow(counter, more)) {
      return set(sum);
    }
    written[part] = counter;
  }
  for (std::size_t part = 0; part < written.size(); ++part) {
    if (written[part] == no_node) continue;
    store.writes.counter_add(written[part], amounts.*float_part_fields[part]);
  }
  return {};
}

// All parts are assigned, so that the same writer wins in each.
Status FloatCounterRef::set(const FixedDecimal& value) {
  if (!value.is_in_range()) return out_of_range();
  REJOIN_TRY_ASSIGN(const NodeIndex map, claim_number(parts_, WriteIntent::assign));
  Store& store = *ViewAccess::store(parts_);
  const FixedDecimal::Parts values = value.parts();
  for (std::size_t part = 0; part < float_part_names.size(); ++part) {
    const NodeIndex counter = make_part(store, map, part);
    store.writes.counter_reset(counter);
    store.writes.put(store.tree.find_or_create_child(counter, Type::reg, set_to),
                     Value(values.*float_part_fields[part]));
  }
  return {};
}

}  // namespace rejoin
