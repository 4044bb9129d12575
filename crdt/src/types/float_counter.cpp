#include "rejoin/crdt/types/float_counter.h"

#include <array>

#include "types/counter_sum.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

struct CounterPart {
  std::string_view name;
  std::int64_t FixedDecimal::Parts::*field;
};
// Every write includes the first part, so it identifies a float counter after any merge.
constexpr std::array counter_parts = {CounterPart{"rejoin.units", &FixedDecimal::Parts::units},
                                      CounterPart{"rejoin.nanos", &FixedDecimal::Parts::nanos},
                                      CounterPart{"rejoin.attos", &FixedDecimal::Parts::attos}};

// The fractions are not carried over, so they grow by up to 10^9 with each increment. At this size
// an assignment normalizes them.
constexpr std::int64_t part_max = std::int64_t{1} << 61;

// CounterRef::add() skips an increment of 0, but it must survive a concurrent removal.
Status touch_counter(const CounterRef& counter) {
  Store& store = *ViewAccess::store(counter);
  const NodeIndex index = ViewAccess::node(counter);
  REJOIN_TRY(store.writes.check_writable(index));
  store.writes.counter_add(index, 0);
  return {};
}

// Undoes all of `write` if a part of it fails.
template <class Write>
Status write_all_parts(const MapRef& map, Write write) {
  LocalWrites& writes = ViewAccess::store(map)->writes;
  const std::size_t before = writes.savepoint();
  Status written = write();
  if (!written) writes.rollback_to(before);
  return written;
}

}  // namespace

bool FloatCounterView::exists() const {
  return map_.contains(counter_parts.front().name, Type::counter);
}

FixedDecimal FloatCounterView::exact() const {
  FixedDecimal::Parts parts;
  for (const auto& [name, field] : counter_parts) parts.*field = map_.counter(name).value();
  return FixedDecimal(parts);
}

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

Status FloatCounterRef::add(const FixedDecimal& amount) {
  const FixedDecimal sum = exact() + amount;
  if (!amount.is_in_range() || !sum.is_in_range()) return out_of_range();
  const FixedDecimal::Parts amounts = amount.parts();
  const Status added = write_all_parts(parts_, [&]() -> Status {
    for (const auto& [name, field] : counter_parts) {
      const bool is_first = name == counter_parts.front().name;
      if (amounts.*field == 0 && !is_first) continue;
      CounterRef part = parts_.counter(name);
      const std::int64_t before = part.value();
      if (before > part_max || before < -part_max) return out_of_range();
      if (amounts.*field == 0 && part.exists()) {
        REJOIN_TRY(touch_counter(part));
      } else {
        REJOIN_TRY(part.add(amounts.*field));
      }
    }
    return {};
  });
  return !added && added.error().code == ErrorCode::out_of_range ? set(sum) : added;
}

// All parts are assigned, so that the same writer wins in each.
Status FloatCounterRef::set(const FixedDecimal& value) {
  if (!value.is_in_range()) return out_of_range();
  const FixedDecimal::Parts values = value.parts();
  return write_all_parts(parts_, [&]() -> Status {
    for (const auto& [name, field] : counter_parts) {
      REJOIN_TRY(parts_.counter(name).set(values.*field));
    }
    return {};
  });
}

bool is_float_counter(const MapView& map) {
  const NodeIndex index = ViewAccess::node(map);
  if (index == no_node || index == NodeTree::root) return false;
  const NodeTree& tree = ViewAccess::store(map)->tree;
  // A part has at most two live cells. This avoids lookups in large maps, which may be on disk.
  if (tree.node(index).live > 2 * counter_parts.size() + 1) return false;
  std::uint32_t live = 0;
  for (const CounterPart& part : counter_parts) {
    const NodeIndex counter = tree.find_child(index, Type::counter, Value(part.name));
    if (counter != no_node) live += tree.node(counter).live;
    if (live == 0) return false;
  }
  return live + (tree.is_live(tree.node(index)) ? 1 : 0) == tree.node(index).live;
}

std::int64_t increments_of(const CounterView& counter) {
  const NodeIndex index = ViewAccess::node(counter);
  if (index == no_node) return 0;
  return sum_of(std::get<CounterEntries>(ViewAccess::store(counter)->tree.node(index).cell));
}

}  // namespace rejoin
