// Reads the records that rebases of release 0.2.0 have stored for elements that they inserted again
// (docs/internals/formats.md, "Held writes"). Only the record removes the old entries of a log. It
// can be in a commit log or on an offline device, so a join must apply it whenever it arrives.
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
  static Path path();  // of the map that has the records
  static bool is_record(const Store& store, NodeIndex cell);
  // The longest range in these entries of a record.
  static std::optional<DotRange> old_ids(const Value& name, const Entries& entries);
  // The old ids of the cell's record, if it has one beyond `seen`, a clock by number.
  static std::optional<DotRange> new_record_in(const Store& store, NodeIndex cell,
                                               const std::vector<Sequence>& seen);
};

}  // namespace rejoin
