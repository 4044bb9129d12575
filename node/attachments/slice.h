// The marks of a garbage collection for one range of attachment ids. The range shrinks until its
// marks fit in memory, and the next slice begins where it ends.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <vector>

#include "attachments/reference.h"

namespace rejoin::node::attachments {

// A mark is the first 64 bits of an id. Attachments with equal marks keep each other: while one is
// referenced, none of them is deleted or becomes a candidate.
class Slice {
 public:
  explicit Slice(std::size_t marks_max, std::uint64_t first = 0)
      : marks_max_(marks_max), first_(first) {}

  void mark_referenced(const Digest& id) { add(referenced_, id); }
  void mark_candidate(const Digest& id) { add(candidates_, id); }
  // Ends the marking. The other functions require it.
  void seal();

  bool covers(const Digest& id) const;
  bool is_referenced(const Digest& id) const;
  bool is_candidate(const Digest& id) const;
  bool is_last() const { return last_ == std::numeric_limits<std::uint64_t>::max(); }
  Slice next() const { return Slice(marks_max_, last_ + 1); }

 private:
  using Marks = std::vector<std::uint64_t>;

  void add(Marks& marks, const Digest& id);
  void normalize(Marks& marks) const;

  std::size_t marks_max_;
  std::uint64_t first_;
  std::uint64_t last_ = std::numeric_limits<std::uint64_t>::max();
  Marks referenced_;
  Marks candidates_;
};

}  // namespace rejoin::node::attachments
