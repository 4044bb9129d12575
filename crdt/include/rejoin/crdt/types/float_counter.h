// A counter of fractional amounts, such as costs. It merges as an integer counter does: all
// increments count, and an assignment cancels those that it has seen.
//
// Amounts are added as decimals, so 0.1 + 0.2 is 0.3 on every replica, in any order.
//
// It reads, and adds to, any number under its name. It is stored as a map of three integer
// counters, one for each of FixedDecimal::Parts, but the name's type is `counter`.
//
//   FloatCounterRef(transaction.root().map("spend")).add(0.0125);
#pragma once

#include "rejoin/crdt/fixed_decimal.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin {

class FloatCounterView {
 public:
  explicit FloatCounterView(const MapView& map) : map_(map) {}

  bool exists() const;
  FixedDecimal exact() const;  // 0 if it does not exist
  double value() const { return exact().to_double(); }

 protected:
  MapView map_;
};

// Writes return `out_of_range` and change nothing unless the magnitudes of the argument and of the
// result are below 10^18. To remove the counter, remove its name.
class FloatCounterRef : public FloatCounterView {
 public:
  explicit FloatCounterRef(const MapRef& map) : FloatCounterView(map), parts_(map) {}

  Status add(double amount);
  Status add(const FixedDecimal& amount);
  Status set(double value);
  Status set(const FixedDecimal& value);

 private:
  Error out_of_range() const;

  MapRef parts_;
};

}  // namespace rejoin
