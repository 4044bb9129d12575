#include "replica/plan.h"

namespace rejoin::node {

namespace {

// Compression rarely shrinks a delta by more than this factor.
constexpr std::uint64_t compression_ratio_max = 8;

// The estimate ignores compression, so the delta is built if compression could change the result.
// It must then halve the size, because events can be relayed and applied one at a time.
bool are_events_cheaper(const Backlog& backlog, const PlanLimits& limits) {
  if (!backlog.events) return false;
  const std::uint64_t events = *backlog.events;
  if (events <= few_event_bytes) return true;
  const std::uint64_t estimate = backlog.delta();
  if (events > estimate) return false;
  if (events > limits.events_max || estimate / compression_ratio_max > events) return true;
  return backlog.packed_delta() * 2 > events;
}

}  // namespace

CatchUpMethod plan(const Backlog& backlog, const PlanLimits& limits) {
  if (backlog.lacks_retired) {
    const bool should_reconcile = backlog.has_anything && backlog.whole() >= limits.compare_from;
    return should_reconcile ? CatchUpMethod::reconciliation : CatchUpMethod::whole;
  }
  if (are_events_cheaper(backlog, limits)) return CatchUpMethod::events;
  // A delta to a peer behind the floor has all cells, of which probably few differ.
  const bool should_reconcile =
      backlog.has_anything && !backlog.allows_delta() && backlog.delta() >= limits.compare_from;
  return should_reconcile ? CatchUpMethod::reconciliation : CatchUpMethod::delta;
}

}  // namespace rejoin::node
