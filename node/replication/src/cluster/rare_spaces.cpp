#include "cluster/rare_spaces.h"

#include <algorithm>
#include <string_view>

namespace rejoin::node {

namespace {
// A random graph in which each node chooses three others is almost always connected.
constexpr std::ptrdiff_t carriers_wanted = 3;
// In exchange intervals: after the first absence, and after the last.
constexpr int advertise_after_intervals = 3;
constexpr int advertise_for_intervals = 30;
constexpr std::size_t advertised_max = 64;
}  // namespace

void RareSpaces::note_absence(const Replica& replica) {
  const bool is_everywhere =
      replica.name.starts_with("rejoin.") && replica.kind != Replica::Kind::devices;
  if (!members_.has_overlay() || is_everywhere || is_device()) return;
  if (rare_.size() < advertised_max) rare_.try_emplace(replica.name, Absence{now(), now()});
  members_.review_in(options().exchange_interval / 10);
}

void RareSpaces::review() {
  for (auto at = rare_.begin(); at != rare_.end();) {
    auto& [name, absence] = *at;
    const OpenSpace* space = catalog_.find(name);
    const bool is_absent =
        space && std::ranges::any_of(peers_.all(), [&](const Peer& peer) {
          return peer.is(Standing::neighbour) && space->replica.is_absent_at(peer);
        });
    if (is_absent) absence.until = now();
    const Micros timeout =
        (absence.is_advertised ? advertise_for_intervals : advertise_after_intervals) *
        options().exchange_interval;
    if (space == nullptr || absence.until + timeout <= now()) {
      members_.is_stale |= absence.is_advertised;
      at = rare_.erase(at);
      continue;
    }
    if (!absence.is_advertised && absence.until - absence.since >= timeout) {
      absence.is_advertised = members_.is_stale = true;
    }
    if (!is_absent || !absence.is_advertised) members_.review_in(absence.until + timeout - now());
    ++at;
  }
}

std::vector<std::string> RareSpaces::advertised() const {
  std::vector<std::string> names;
  for (const auto& [name, absence] : rare_) {
    if (absence.is_advertised) names.push_back(name);
  }
  return names;
}

bool RareSpaces::shares_one(const std::string& member) const {
  const MemberEntry entry = members_.entry_of(member);
  return std::ranges::any_of(rare_, [&](const auto& rare) {
    return rare.second.is_advertised && entry.has_space(rare.first);
  });
}

const Peer* RareSpaces::make_room_for(const Peer& asking) {
  if (!shares_one(asking.name)) return nullptr;
  std::vector<const Peer*> spare;
  for (const Peer& peer : peers_.all()) {
    if (peer.is(Standing::neighbour) && !peer.facts.is_leaf && !shares_one(peer.name))
      spare.push_back(&peer);
  }
  return spare.empty() ? nullptr : spare[context().random.below(spare.size())];
}

std::optional<std::string> RareSpaces::draw_carrier(const std::vector<std::string>& free) {
  std::vector<std::string_view> sought;
  for (const auto& [name, absence] : rare_) {
    const OpenSpace* space = absence.is_advertised ? catalog_.find(name) : nullptr;
    const auto has_it = [&](const Peer& peer) {
      if (peer.is(Standing::candidate))
        return members_.entry_of(peer.name).has_space(space->replica.name);
      return peer.is(Standing::neighbour) && !space->replica.is_absent_at(peer);
    };
    if (space && std::ranges::count_if(peers_.all(), has_it) < carriers_wanted)
      sought.push_back(name);
  }
  std::vector<std::string_view> best;  // those that have most of them
  std::ptrdiff_t most = 1;
  for (const std::string& name : free) {
    const MemberEntry entry = members_.entry_of(name);
    const auto count = std::ranges::count_if(
        sought, [&](std::string_view space) { return entry.has_space(space); });
    if (count < most) continue;
    if (count > most) best.clear();
    most = count;
    best.push_back(name);
  }
  if (best.empty()) return std::nullopt;
  return std::string(best[context().random.below(best.size())]);
}

}  // namespace rejoin::node
