// The new ids of the elements that rebases of release 0.2.0 have inserted again
// (docs/internals/formats.md, "Held writes"). A replica that removed such an element under its old
// id removes the new one, too. Either write can be on an offline device, so no migration can do it.
#pragma once

#include <optional>
#include <vector>

#include "store/store.h"

namespace rejoin {

// Consecutive elements of one replica.
struct DotRange {
  Dot first;
  std::uint64_t count = 0;
};

class Reinsertions {
 public:
  explicit Reinsertions(Store& store);  // reads them

  bool includes(const Dot& old_id) const;
  // The ids that the element was given, by one rebase or by several in a row.
  std::vector<Dot> copies_of(const Dot& old_id) const;

  static Path path();  // of the map that has the records
  static bool is_record(const Store& store, NodeIndex cell);
  // The longest range in these entries of a record.
  static std::optional<DotRange> old_ids(const Value& name, const Entries& entries);
  // The old ids of the cell's record, if it has one beyond `seen`, a clock by number.
  static std::optional<DotRange> new_record_in(const Store& store, NodeIndex cell,
                                               const std::vector<Sequence>& seen);

 private:
  struct Record {
    DotRange old_ids;
    Dot first_new_id;
  };
  static std::optional<Record> decode(const Value& name, const Entry& entry);
  std::vector<Dot> direct_copies_of(const Dot& old_id) const;

  std::vector<Record> records_;  // by their first old id
  std::uint64_t longest_ = 0;
};

}  // namespace rejoin
