#include "replica/tally.h"

#include <algorithm>

namespace rejoin::node {

Tally::Tally(std::size_t members, std::size_t self, const Entry& own)
    : entries_(members), self_(self) {
  entries_[self] = own;
}

bool Tally::join(const std::vector<Entry>& theirs) {
  if (is_over()) return false;
  if (theirs.size() != entries_.size()) {
    entries_ = {};
    return true;
  }
  bool changed = false;
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    Entry& ours = entries_[i];
    if (theirs[i].round == 0) continue;
    const bool is_one_process = ours.round == 0 || ours.incarnation == theirs[i].incarnation;
    ours.incarnation = is_one_process ? theirs[i].incarnation : 0;
    if (theirs[i].round <= ours.round || (i == self_ && speaks_for_self())) continue;
    ours.round = theirs[i].round;
    if (i != self_) ours.writer = theirs[i].writer;
    changed = true;
  }
  return changed;
}

void Tally::change_members(const std::vector<std::string>& before,
                           const std::vector<std::string>& now) {
  if (has_failed()) return;
  const Entry newcomer{is_complete() ? transport::census_rounds : std::uint8_t{1}};
  std::vector<Entry> entries;
  entries.reserve(now.size());
  std::size_t was = 0;
  for (const std::string& name : now) {
    while (was < before.size() && before[was] < name) ++was;
    entries.push_back(was < before.size() && before[was] == name ? entries_[was++] : newcomer);
  }
  entries_ = std::move(entries);
  self_ = static_cast<std::size_t>(std::ranges::lower_bound(now, before[self_]) - now.begin());
}

bool Tally::all_reached(std::uint8_t round) const {
  return !has_failed() &&
         std::ranges::all_of(entries_, [&](const Entry& entry) { return entry.round >= round; });
}

bool Tally::may_advance() const { return !is_over() && all_reached(entries_[self_].round); }

bool Tally::is_news_to(const std::vector<Entry>& theirs) const {
  const bool is_over_there = std::ranges::all_of(
      theirs, [](const Entry& entry) { return entry.round == transport::census_rounds; });
  return !is_over_there && !std::ranges::equal(entries_, theirs, std::ranges::less_equal{},
                                               &Entry::round, &Entry::round);
}

}  // namespace rejoin::node
