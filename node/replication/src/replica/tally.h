// How far each member has come in one census (census.h), as far as is known here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "rejoin/transport/message.h"

namespace rejoin::node {

// It only grows, so tallies may come in any order and any number of times. A member that has not
// gone through its rounds as one process has the incarnation 0.
class Tally {
 public:
  using Entry = transport::Census::Entry;

  Tally() = default;  // of one that has failed
  // Nobody is in it but this node, in the first round, at the place `self`.
  Tally(std::size_t members, std::size_t self, const Entry& own);

  // Takes in a peer's. True when that changed anything.
  bool join(const std::vector<Entry>& theirs);
  // Both in ascending order, with this node. Who is new is waited for from the second round on.
  void change_members(const std::vector<std::string>& before, const std::vector<std::string>& now);
  // It is not waited for.
  void excuse(std::size_t member) { entries_[member] = {transport::census_rounds}; }
  bool waits_for(std::size_t member) const {
    return !is_over() && entries_[member].round < entries_[self_].round;
  }
  // Nobody has left the first round without the word of this process.
  bool speaks_for_self() const { return !has_failed() && entries_[self_].incarnation != 0; }
  // All have come as far as this node, and there is a further round.
  bool may_go_on() const;
  void go_on() { ++entries_[self_].round; }

  const std::vector<Entry>& entries() const { return entries_; }
  bool has_failed() const { return entries_.empty(); }
  bool is_complete() const { return all_reached(transport::census_rounds); }
  bool is_over() const { return has_failed() || is_complete(); }
  // Whether who has that tally would learn anything from this one.
  bool is_news_to(const std::vector<Entry>& theirs) const;

 private:
  bool all_reached(std::uint8_t round) const;

  std::vector<Entry> entries_;
  std::size_t self_ = 0;
};

}  // namespace rejoin::node
