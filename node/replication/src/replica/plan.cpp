#include "replica/plan.h"

namespace rejoin::node {

namespace {

// Compression rarely shrinks a delta by more than this factor.
constexpr std::uint64_t compression_ratio_max = 8;

// The estimate ignores compression, so the delta is built if compression could change the result.
// It must then halve the size, because events can be relayed and applied one at a time.
bool are_events_cheaper(const Lack& lack, const PlanLimits& limits) {
  if (!lack.events) return false;
  const std::uint64_t events = *lack.events;
  if (events <= few_event_bytes) return true;
  const std::uint64_t estimate = lack.delta();
  if (events > estimate) return false;
  if (events > limits.events_max || estimate / compression_ratio_max > events) return true;
  return lack.packed_delta() * 2 > events;
}

}  // namespace

Way plan(const Lack& lack, const PlanLimits& limits) {
  if (lack.lacks_retired) {
    const bool should_reconcile = lack.has_anything && lack.whole() >= limits.compare_from;
    return should_reconcile ? Way::comparison : Way::whole;
  }
  if (are_events_cheaper(lack, limits)) return Way::events;
  // A delta to a peer behind the floor has all cells, of which probably few differ.
  const bool should_reconcile =
      lack.has_anything && !lack.can_be_told() && lack.delta() >= limits.compare_from;
  return should_reconcile ? Way::comparison : Way::delta;
}

}  // namespace rejoin::node
