// A set whose members are ordered by a score.
//
// Members merge as in an add-wins set: a removal cancels only the writes that it has seen. A score
// merges as a counter does: of two concurrent assignments the last writer wins, and increments that
// no assignment or removal has seen are added to it.
//
// Example: "ann" has the score 10. A adds 1 while B adds 2: both read 13. Then A removes "ann"
// while B adds 5: both read 5.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "rejoin/crdt/types/cell.h"
#include "rejoin/crdt/value.h"

namespace rejoin {

struct ScoredMember {
  Value member;
  double score = 0;  // may be infinite, never NaN
  friend bool operator==(const ScoredMember&, const ScoredMember&) = default;
};

// Members are ordered by score, and members with equal scores in Value order, except that strings
// and bytes are compared with each other bytewise. A rank is a position in that order, from 0.
//
// The first call that needs the size or the order indexes the set, in O(n log n). Later calls take
// O(log n), plus O(log n) for each member that has changed since.
class SortedSetView : public View {
 public:
  using View::View;

  std::optional<double> score(const Value& member) const;  // O(1)
  std::size_t size() const;
  std::optional<std::size_t> rank(const Value& member) const;
  // The members with ranks in [first, last), as far as they exist.
  std::vector<ScoredMember> range(std::size_t first, std::size_t last) const;
  // The number of members whose score is less than `score`, and at most `score`.
  std::size_t lower_bound(double score) const;
  std::size_t upper_bound(double score) const;
  // The number of members that are ordered before this one, which need not be in the set.
  std::size_t lower_bound(const ScoredMember& place) const;
};

// Writes fail with `invalid_argument` for NaN or invalid UTF-8, and with `limit_exceeded` for
// members beyond limits::value_bytes_max. On a node, creating a sorted set fails with
// `unsupported_version` until every member of the cluster has announced that it supports them.
class SortedSetRef : public SortedSetView {
 public:
  using SortedSetView::SortedSetView;

  // Makes the set exist although it is empty, until it is removed.
  Status create() { return create_container(); }
  // Adds the member, or assigns its score. Always writes, to win over concurrent removals.
  Status set(const Value& member, double score);
  // Returns the new score. A missing member starts at 0. An increment that results in an infinite
  // score is written as an assignment.
  Result<double> increment(const Value& member, double amount);
  Status remove(const Value& member);  // does nothing if it is not a member
};

}  // namespace rejoin
