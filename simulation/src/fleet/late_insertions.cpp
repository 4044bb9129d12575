#include "fleet/late_insertions.h"

#include <algorithm>
#include <functional>

namespace rejoin::simulation {

namespace {

bool compacts(const Host* host) {
  return host->core_options().compact_after_removals < node::defaults::compact_after_removals;
}

// Whether one of the peers may have some of these writes that another one lacks.
bool are_partly_shared(const Clock& writes, const std::string& space,
                       const std::vector<const Host*>& peers) {
  std::vector<Clock> shares;
  for (const Host* peer : peers) {
    if (!peer->up()) return true;
    shares.push_back(peer->document(space).clock_with_retired());
    shares.back().meet(writes);
  }
  return std::ranges::adjacent_find(shares, std::not_equal_to()) != shares.end();
}

}  // namespace

void LateInsertions::note_restore(const Host& hub, const std::string& space) {
  before_restores_[{hub.index(), space}].join(hub.document(space).clock());
}

void LateInsertions::note_write(const Host& host, const std::string& space) {
  const auto before = before_restores_.find({host.index(), space});
  if (before == before_restores_.end() || !compacts(&host)) return;
  if (host.document(space).includes(before->second)) return;
  moved_.insert(space);
  shared_.insert(space);
}

bool LateInsertions::note_change(const Host& host, const std::string& space,
                                 const std::vector<const Host*>& peers, bool has_lost_hub,
                                 Duration now) {
  if (!compacts(&host) && std::ranges::none_of(peers, compacts)) return false;
  const Clock before = std::exchange(before_changes_[{host.index(), space}],
                                     host.document(space).clock_with_retired());
  Rebases& rebases = rebases_[host.index()];
  if (rebases.life != host.life()) rebases = {.life = host.life()};
  const std::uint64_t count = host.core().counters().rebases;
  if (std::exchange(rebases.count, count) != count) rebases.last_at = now;
  if (rebases.last_at != now) return false;
  moved_.insert(space);
  if (has_lost_hub || are_partly_shared(before, space, peers)) shared_.insert(space);
  return true;
}

}  // namespace rejoin::simulation
