// What a transaction writes in the timetable of expiries (state/expiries.h), and in the copies of
// what was set aside. It works on the state as it is held, expired or not.
#pragma once

#include <string>
#include <vector>

#include "store/store.h"
#include "types/expiry/removal_marks.h"

namespace rejoin {

class Timetable : StoreWorker {
 public:
  explicit Timetable(Store& store)
      : StoreWorker(store), expiries_(store.expiries), suspension_(store.expiries) {
    store.writes.settle();
  }

  Status set(const Path& path, std::int64_t until, std::uint32_t provisional_clock = 0);
  // Whether ClockDoubt::corrections change the deadline of the entry that this record belongs to.
  bool needs_correction(NodeIndex record) const;
  Status correct(NodeIndex record);  // writes nothing if it fails
  // Moves what has expired into a copy, and leaves its name without an expiry. Whole or not at all,
  // as is the next.
  Status set_aside(NodeIndex mirror);
  // Puts the copy of this record back, under what was written there since.
  Status bring_back(NodeIndex record);
  // When it was set aside, and when it expires with the renewals that have come since.
  Lifetime lifetime_of_copy(NodeIndex record) const;
  // When the expiry of this record, or of the entry that it is a copy of, was first set.
  std::int64_t first_set_at(NodeIndex record) const;
  // Whether that copy had not expired after all.
  bool was_too_early(NodeIndex record) const;

  // Of a record that is due: whether an entry has expired by it.
  bool has_expired(NodeIndex record) const;
  // Removes a record, and what has expired by it.
  Status collect(NodeIndex record);
  // What was at a path, or below it alone, was removed on purpose: so are its expiries and copies.
  // The expiries stay for a while (removal_marks.h). `has_removed` is false if
  // nothing was there.
  Status forget(const Path& path, bool below_alone, bool has_removed = true);

 private:
  NodeIndex mirror_root(std::string_view name);
  NodeIndex make_maps(NodeIndex top, const Path& path);
  std::vector<NodeIndex> mirrors_below(NodeIndex mirror) const;                     // and itself
  std::vector<NodeIndex> expiries_of(const std::vector<NodeIndex>& mirrors) const;  // the records
  std::string name_of(NodeIndex record) const;
  Status write(NodeIndex mirror, std::string_view name, const Lifetime& lifetime);
  Lifetime corrected(NodeIndex record) const;  // the latest of its values
  Status note_renewals(NodeIndex mirror);
  Status copy_named(const Path& path, NodeIndex from_top, NodeIndex to_top);
  Status copy_expiries(NodeIndex mirror, NodeIndex to_top, bool of_vacant_names);
  Status remove_named(const Path& path, NodeIndex top);
  Status remove_expired(NodeIndex mirror);
  Status remove_record(NodeIndex record);

  Expiries& expiries_;
  Expiries::Suspension suspension_;
};

// Before a write at a node: where that has expired, it begins anew.
inline Status make_way(Store& store, NodeIndex index) {
  if (!store.expiries.hides()) return {};
  if (store.tree.node(index).live == 0) REJOIN_TRY(RemovalMarks(store).drop_before_write(index));
  const NodeIndex mirror = store.expiries.expired_at(index);
  return mirror == no_node ? Status() : Timetable(store).set_aside(mirror);
}

// After the other writes of an event were reverted or redone. Its removal marks may be collected,
// so reverting restores the expiries from their values.
Status revert_removal_marks(Store& store, const Event& event, bool redo);

}  // namespace rejoin
