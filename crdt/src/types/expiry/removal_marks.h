// Keeps the expiry of a removed entry for the concurrent writes that may survive the removal.
//
// The removal leaves the expiry record, and adds a mark: an endless record one level below it. Like
// any endless record, the mark is collected when all members have seen it. Their concurrent writes
// have arrived by then, so the expiry goes with the mark if the name is still vacant. A write that
// has seen the removal drops both, and starts an entry without an expiry.
#pragma once

#include "store/store.h"

namespace rejoin {

// A `mirror` is the map of a name in the timetable (state/expiries.h).
class RemovalMarks : StoreWorker {
 public:
  static constexpr std::size_t mark_depth = 2;  // its map and its record

  explicit RemovalMarks(Store& store)
      : StoreWorker(store), expiries_(store.expiries), suspension_(store.expiries) {}

  static bool is_mark(const Path& record);
  bool is_mark(NodeIndex record) const;
  bool is_marked(NodeIndex mirror) const;
  bool can_keep(NodeIndex mirror) const;  // whether it has an expiry that has not passed

  Status mark(NodeIndex mirror);
  Status drop(NodeIndex mirror);              // the mark, and the expiry if the name is vacant
  Status drop_before_write(NodeIndex index);  // for the vacant names at and above a cell

 private:
  NodeIndex mark_at(NodeIndex mirror) const;
  NodeIndex mirror_of(NodeIndex index) const;
  bool is_vacant(NodeIndex mirror) const;

  Expiries& expiries_;
  Expiries::Suspension suspension_;
};

}  // namespace rejoin
