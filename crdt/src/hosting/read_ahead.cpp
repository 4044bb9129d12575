// Loads what an operation will need, so that it can later run without the disk.
#include <algorithm>

#include "deltas/delta_joiner.h"
#include "expiry/sweep_budget.h"
#include "host/paging.h"
#include "paging/pager.h"
#include "store/store.h"
#include "types/view_access.h"

namespace rejoin {

void read_ahead_of_garbage(const Document& document, const Clock& stable, std::size_t removed_min) {
  Store& store = *ViewAccess::store(document.root());
  store.garbage.read_ahead(store, *store.pager, stable, removed_min);
}

void read_ahead_of_expiry(const Document& document, std::chrono::milliseconds wall_time) {
  const Store& store = *ViewAccess::store(document.root());
  const Expiries& expiries = store.expiries;
  const std::int64_t now = std::clamp<std::int64_t>(wall_time.count(), 0, Lifetime::time_max);
  (void)expiries.index().first_in(ExpiryIndex::due_within(now + 1, ExpiryIndex::never - 1));
  (void)expiries.index().first_in(ExpiryIndex::all_copies());

  constexpr std::int64_t horizon_ms = 10'000;  // more entries expire while a slow disk is read
  ExpiryIndex::Range due =
      ExpiryIndex::due_within(0, std::min(now + horizon_ms, Lifetime::time_max));
  const Expiries::Sweep& sweep = expiries.sweep();
  if (sweep.has_passed_copies) due.from = std::max(due.from, sweep.position);
  ExpiryIndex::Scan scan(expiries.index(), std::move(due));
  SweepBudget budget(store);
  for (std::string key; budget.take() && scan.next(key);) {
    const NodeIndex record = expiries.record_of(key);
    if (record != no_node) expiries.named(expiries.mirrored_path(store.tree.node(record).parent));
  }
}

void read_ahead_of_join(const Document& document, const Delta& delta) {
  DeltaJoiner(*ViewAccess::store(document.root())).read_ahead(delta);
}

}  // namespace rejoin
