#include "expiry/ttl_corrections.h"

#include <string>
#include <utility>

#include "expiry/sweep_budget.h"
#include "types/expiry/timetable.h"

namespace rejoin {

// The position never passes a record that this call has written, because the commit may fail.
Status correct_ttls(Store& store) {
  Expiries& expiries = store.expiries;
  Timetable timetable(store);
  std::optional<std::string>& position = expiries.correction_position();
  ExpiryIndex::Range range = ExpiryIndex::due_within(1, Lifetime::time_max);
  range.from = std::max(range.from, position.value_or("") + '\0');
  ExpiryIndex::Scan scan(expiries.index(), std::move(range));
  SweepBudget budget(store);
  bool has_written = false;
  for (std::string key; scan.next(key);) {
    if (!budget.take()) return {};
    const NodeIndex record = expiries.record_of(key);
    if (record != no_node && timetable.needs_correction(record)) {
      const Status corrected = timetable.correct(record);
      if (!corrected) return has_written ? Status() : corrected;  // the transaction may be full
      has_written = true;
    }
    if (!has_written) position = key;
  }
  if (!has_written) position.reset();
  return {};
}

}  // namespace rejoin
