#include "attachments/slice.h"

#include <algorithm>

#include "rejoin/crdt/codec.h"

namespace rejoin::node::attachments {
namespace {

std::uint64_t mark_of(const Digest& id) { return Reader(id.view()).fixed64(); }

}  // namespace

void Slice::add(Marks& marks, const Digest& id) {
  if (!covers(id)) return;
  marks.push_back(mark_of(id));
  if (marks.size() < marks_max_) return;
  normalize(marks);
  const std::size_t kept = marks_max_ * 3 / 4;
  if (marks.size() <= kept) return;
  last_ = marks[kept] - 1;
  marks.resize(kept);
}

// Sorts the marks, and removes duplicates and those beyond the range.
void Slice::normalize(Marks& marks) const {
  std::ranges::sort(marks);
  marks.erase(std::unique(marks.begin(), marks.end()), marks.end());
  marks.erase(std::ranges::upper_bound(marks, last_), marks.end());
}

void Slice::seal() {
  normalize(referenced_);
  normalize(candidates_);
}

bool Slice::covers(const Digest& id) const {
  const std::uint64_t mark = mark_of(id);
  return first_ <= mark && mark <= last_;
}

bool Slice::is_referenced(const Digest& id) const {
  return std::ranges::binary_search(referenced_, mark_of(id));
}

bool Slice::is_candidate(const Digest& id) const {
  return std::ranges::binary_search(candidates_, mark_of(id));
}

}  // namespace rejoin::node::attachments
