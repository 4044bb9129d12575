// Reads the segments of a stored sequence that is not in a document.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <utility>

#include "formats/cell_codec.h"
#include "values/function_ref.h"

namespace rejoin {

// Functions that read throw LoadError. A sequence without segments has all elements in its head.
class StoredSequence {
 public:
  using Read = std::function<DecodedCell(std::uint64_t number)>;
  using IsWanted = FunctionRef<bool(const SegmentSummary&)>;

  StoredSequence(DecodedCell head, Read read) : head_(std::move(head)), read_(std::move(read)) {}

  const DecodedCell& head() const { return head_; }
  DecodedSequence read(std::uint64_t number) const { return read_(number).sequence; }
  // Visits the wanted segments of elements in order. It reads only wanted directories.
  void for_each_segment(IsWanted is_wanted, FunctionRef<void(const SegmentEntry&)> visit) const;
  // The same for their contents, and then for those of the head.
  void for_each_part(IsWanted is_wanted, FunctionRef<void(const DecodedSequence&)> visit) const;
  // One cell with the elements of the wanted segments.
  DecodedCell joined(IsWanted is_wanted) const;

 private:
  void walk(const DecodedCell& directory, IsWanted is_wanted,
            FunctionRef<void(const SegmentEntry&)> visit, std::set<std::uint64_t>& seen,
            int depth) const;

  DecodedCell head_;
  Read read_;
};

}  // namespace rejoin
