#include "garbage/tally.h"

#include <algorithm>

namespace rejoin::node {

Tally::Tally(std::size_t members, std::size_t self, const Entry& own)
    : entries_(members), self_(self) {
  entries_[self] = own;
}

bool Tally::join(const std::vector<Entry>& theirs) {
  if (is_over()) return false;
  const auto is_one_process = [](const Entry& a, const Entry& b) {
    return a.round == 0 || b.round == 0 || a.incarnation == b.incarnation;
  };
  if (!std::ranges::equal(entries_, theirs, is_one_process)) {
    entries_ = {};
    return true;
  }
  bool changed = false;
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    if (i == self_ || theirs[i].round <= entries_[i].round) continue;
    entries_[i] = theirs[i];
    changed = true;
  }
  return changed;
}

bool Tally::all_reached(std::uint8_t round) const {
  return !has_failed() &&
         std::ranges::all_of(entries_, [&](const Entry& entry) { return entry.round >= round; });
}

bool Tally::may_go_on() const { return !is_over() && all_reached(entries_[self_].round); }

bool Tally::is_news_to(const std::vector<Entry>& theirs) const {
  const bool is_over_there = std::ranges::all_of(
      theirs, [](const Entry& entry) { return entry.round == transport::census_rounds; });
  return !is_over_there && !std::ranges::equal(entries_, theirs, std::ranges::less_equal{},
                                               &Entry::round, &Entry::round);
}

}  // namespace rejoin::node
