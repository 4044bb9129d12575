// Leaving out replicas whose writers are gone, naming them again, and what others leave out. What
// is kept of them stays in memory, 24 bytes each: reading it from the disk would keep events,
// reports and tokens waiting. Millions of replacements would change that.
#include <algorithm>
#include <utility>

#include "writers/writers.h"

namespace rejoin {

namespace {
// So many of them keep their numbers at least: looking for those that may go costs O(state).
constexpr std::size_t retired_writers_min = 32;
}  // namespace

bool Writers::retire(const ReplicaId& id) {
  const Sequence last = clock_.get(id);
  if (last == 0) return false;
  list_[find(id)].retired = true;
  retired_.set(id, last);
  retired_hash_ += Clock::fingerprint(id, last);
  for (Clock* clock : {&clock_, &floors.any, &floors.elements}) clock->set(id, 0);
  return true;
}

void Writers::list_again(ReplicaIndex replica) {
  KnownWriter& writer = list_[replica];
  const Sequence last = retired_.get(writer.id);  // a transaction may have written more by now
  writer.retired = false;
  retired_hash_ -= Clock::fingerprint(writer.id, last);
  retired_.set(writer.id, 0);
  clock_.set(writer.id, last);
  // What of it was within the floors is not known any more.
  floors.any.set(writer.id, last);
  if (!floors.elements.empty()) floors.elements.set(writer.id, last);
}

void Writers::restore(const ReplicaId& id) {
  if (retired_.get(id) != 0) list_again(intern(id));
}

bool Writers::adopt_retired(const Clock& retired) {
  const StateHash before = retired_hash_;
  Clock unknown;
  for (const auto& [id, last] : retired) {
    const ReplicaIndex known = find(id);
    if (known != none) {
      advance(known, last);
      if (list_[known].clock == last && !list_[known].retired) (void)retire(id);
      continue;
    }
    const Sequence had = retired_.get(id);
    if (had >= last) continue;
    if (had != 0) retired_hash_ -= Clock::fingerprint(id, had);
    retired_hash_ += Clock::fingerprint(id, last);
    unknown.set(id, last);
  }
  retired_.join(unknown);
  return retired_hash_ != before;
}

std::optional<Clock> Writers::retired_there(const Clock& clock, const StateHash& retired) const {
  if (retired == StateHash{}) return Clock{};
  Clock there = retired_;
  StateHash hash = retired_hash_;
  // What they have of an id that they do not leave out, their clock names.
  for (const auto& [id, sequence] : clock) {
    const Sequence last = there.get(id);
    if (last == 0) continue;
    there.set(id, 0);
    hash -= Clock::fingerprint(id, last);
  }
  const auto also = [&](const ReplicaId& id, Sequence last) {
    there.set(id, last);
    hash += Clock::fingerprint(id, last);
  };
  const auto told = [&] { return hash == retired; };
  if (told()) return there;
  // Or else they leave out what this clock names and theirs does not. What is written here is new
  // to them more often than it is retired.
  const Sequence own = clock.get(self()) == 0 ? clock_.get(self()) : 0;
  for (const auto& [id, last] : clock_) {
    if (id != self() && clock.get(id) == 0) also(id, last);
  }
  if (told()) return there;
  if (own != 0) also(self(), own);
  if (told()) return there;
  return std::nullopt;
}

std::optional<Document::Seen> Writers::seen_there(const Clock& clock,
                                                  const StateHash& retired) const {
  Document::Seen seen{clock, false};
  const bool same = retired == retired_hash_ &&
                    std::none_of(clock.begin(), clock.end(),
                                 [&](const auto& entry) { return retired_.get(entry.first) != 0; });
  if (same) return seen;
  const std::optional<Clock> there = retired_there(clock, retired);
  if (!there) return std::nullopt;
  for (const auto& [id, last] : *there) {
    if (retired_.get(id) == 0) seen.clock.set(id, last);
  }
  for (const auto& [id, last] : retired_) {
    const Sequence named = clock.get(id);
    if (named == last) seen.clock.set(id, 0);
    if (std::max(named, there->get(id)) < last) seen.lacks_retired = true;
  }
  return seen;
}

bool Writers::has_many_retired() const {
  const auto in_use =
      std::count_if(begin(), end(), [](const KnownWriter& writer) { return writer.retired; });
  return static_cast<std::size_t>(in_use) > std::max(retired_max_, retired_writers_min);
}

// `used` then also says which ones stay for other reasons.
void Writers::free_all_but(std::vector<bool>& used) {
  retired_max_ = 0;
  for (ReplicaIndex r = 0; r < list_.size(); ++r) {
    KnownWriter& writer = list_[r];
    if (!writer.retired || r == own_) {
      used[r] = true;
      continue;
    }
    if (used[r] || writer.changed_since_commit) {
      used[r] = true;
      retired_max_ += 2;
      continue;
    }
    by_id_.erase(writer.id);
    writer = KnownWriter{};
    writer.changed_since_commit = false;
    free_.push_back(r);
  }
}

}  // namespace rejoin
