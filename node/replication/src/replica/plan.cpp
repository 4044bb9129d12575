#include "replica/plan.h"

namespace rejoin::node {

namespace {

// Deltas are seldom packed to less than this part of their estimate.
constexpr std::uint64_t packing_max = 8;

// The estimate knows nothing of packing, which may take off most. Where that could decide, the
// delta is made; it must save half, since events can be relayed and take effect one by one.
bool are_events_cheaper(const Lack& lack, const PlanLimits& limits) {
  if (!lack.events) return false;
  const std::uint64_t events = *lack.events;
  if (events <= few_event_bytes) return true;
  const std::uint64_t estimate = lack.delta();
  if (events > estimate) return false;
  if (events > limits.events_max || estimate / packing_max > events) return true;
  return lack.packed_delta() * 2 > events;
}

}  // namespace

Way plan(const Lack& lack, const PlanLimits& limits) {
  if (lack.lacks_retired) {
    const bool pays = lack.has_anything && lack.whole() >= limits.compare_from;
    return pays ? Way::comparison : Way::whole;
  }
  if (are_events_cheaper(lack, limits)) return Way::events;
  // The cells that differ are probably much less than all of them.
  const bool pays = lack.has_anything && !lack.can_be_told() && lack.delta() >= limits.compare_from;
  return pays ? Way::comparison : Way::delta;
}

}  // namespace rejoin::node
