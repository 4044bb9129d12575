// The phase that each member is known to have reached in one stability round (rounds.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "wire/message.h"

namespace rejoin::node {

// A join semilattice, so tallies may arrive in any order and any number of times. A member that did
// not pass all its phases as one process has the incarnation 0.
class Tally {
 public:
  using Entry = transport::Census::Entry;

  Tally() = default;  // of a failed round
  // Only this node, at the index `self`, has entered the first phase.
  Tally(std::size_t members, std::size_t self, const Entry& own);
  Tally(std::vector<Entry> entries, std::size_t self) : entries_(std::move(entries)), self_(self) {}

  // Returns whether the tally changed.
  bool join(const std::vector<Entry>& theirs);
  // Both lists are sorted and include this node. A new member is awaited from the second phase on.
  void change_members(const std::vector<std::string>& before, const std::vector<std::string>& now);
  // The round does not wait for this member.
  void excuse(std::size_t member) { entries_[member] = {transport::census_rounds}; }
  bool is_excused(std::size_t member) const {
    const Entry& entry = entries_[member];
    return entry.round == transport::census_rounds && entry.writer == Entry{}.writer;
  }
  bool waits_for(std::size_t member) const {
    return !is_over() && entries_[member].round < entries_[self_].round;
  }
  // Whether every member saw this process, and no earlier one, in the first phase.
  bool speaks_for_self() const { return !has_failed() && entries_[self_].incarnation != 0; }
  // Whether all members are in this node's phase, and another phase follows.
  bool may_advance() const;
  void advance() { ++entries_[self_].round; }

  const std::vector<Entry>& entries() const { return entries_; }
  bool has_failed() const { return entries_.empty(); }
  bool is_complete() const { return all_reached(transport::census_rounds); }
  bool is_over() const { return has_failed() || is_complete(); }
  // Whether joining this tally would change theirs.
  bool is_news_to(const std::vector<Entry>& theirs) const;

 private:
  bool all_reached(std::uint8_t round) const;

  std::vector<Entry> entries_;
  std::size_t self_ = 0;
};

}  // namespace rejoin::node
