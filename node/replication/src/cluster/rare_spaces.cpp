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
constexpr std::size_t named_max = 64;
}  // namespace

void RareSpaces::note_absence(const std::string& space) {
  const bool is_everywhere = space.starts_with("rejoin.") && space != devices_space;
  if (!members_.has_overlay() || is_everywhere || is_device()) return;
  if (rare_.size() < named_max || space == devices_space) {
    rare_.try_emplace(space, Absence{now(), now()});
  } else if (!rare_.contains(space)) {
    if (!others_absence_) others_absence_ = {now(), now()};
    members_.is_stale |= others_.add(space) && others_absence_->is_advertised;
  }
  members_.review_in(options().exchange_interval / 10);
}

bool RareSpaces::lacks(const Peer& peer, const std::string& space) const {
  if (const OpenSpace* awake = catalog_.find(space)) return awake->replica.is_absent_at(peer);
  bool is_absent = false;
  peer.sync.dormant_absent.for_each({position_of(space), SpaceRange::depth_max},
                                    [&](const SpaceSet::Entry&) { is_absent = true; });
  return is_absent;
}

bool RareSpaces::is_over(Absence& absence, bool is_seen) {
  if (is_seen) absence.until = now();
  const Micros timeout =
      (absence.is_advertised ? advertise_for_intervals : advertise_after_intervals) *
      options().exchange_interval;
  if (absence.until + timeout <= now()) return true;
  if (!absence.is_advertised && absence.until - absence.since >= timeout) {
    absence.is_advertised = members_.is_stale = true;
  }
  if (!is_seen || !absence.is_advertised) members_.review_in(absence.until + timeout - now());
  return false;
}

void RareSpaces::review() {
  const auto any_neighbour = [&](const auto& test) {
    return std::ranges::any_of(
        peers_.all(), [&](const Peer& peer) { return peer.is(Standing::neighbour) && test(peer); });
  };
  for (auto at = rare_.begin(); at != rare_.end();) {
    const auto lacks_it = [&](const Peer& peer) { return lacks(peer, at->first); };
    if (catalog_.was_removed(at->first) || is_over(at->second, any_neighbour(lacks_it))) {
      members_.is_stale |= at->second.is_advertised;
      at = rare_.erase(at);
    } else {
      ++at;
    }
  }
  const auto lacks_any = [](const Peer& peer) {
    return !peer.sync.absent.empty() || peer.sync.dormant_absent.sum().count > 0;
  };
  if (!others_absence_ || !is_over(*others_absence_, any_neighbour(lacks_any))) return;
  members_.is_stale |= others_absence_->is_advertised;
  others_absence_.reset();
  others_ = {};
}

std::vector<std::string> RareSpaces::advertised() const {
  std::vector<std::string> lines;
  for (const auto& [name, absence] : rare_) {
    if (absence.is_advertised) lines.push_back(name);
  }
  if (!others_absence_ || !others_absence_->is_advertised) return lines;
  for (const std::string& prefix : others_.prefixes())
    lines.push_back(std::string(MemberEntry::prefix_mark) + prefix);
  return lines;
}

bool RareSpaces::shares_one(const std::string& member) const {
  const MemberEntry entry = members_.entry_of(member);
  bool shares = std::ranges::any_of(rare_, [&](const auto& rare) {
    return rare.second.is_advertised && entry.may_have(rare.first);
  });
  if (others_.prefixes().empty()) return shares;
  entry.for_each_space(
      [&](std::string_view space) { shares |= others_.covers(std::string(space)); });
  const auto overlaps = [&](const std::string& prefix) { return entry.has_prefix_for(prefix); };
  return shares || std::ranges::any_of(others_.prefixes(), overlaps);
}

// This node's own prefixes, and those of the spaces that it would carry if it knew their names.
std::vector<std::string> RareSpaces::sought_prefixes() const {
  std::vector<std::string> prefixes(others_.prefixes().begin(), others_.prefixes().end());
  for (const SpacePattern& wanted : options().carried) {
    std::string start = wanted.pattern.substr(0, wanted.pattern.find('*'));
    const auto offers = [&](const auto& member) {
      return member.first != options().name && MemberEntry(member.second).has_prefix_for(start);
    };
    if (std::ranges::any_of(members_.entries, offers)) prefixes.push_back(std::move(start));
  }
  std::erase_if(prefixes, [&](const std::string& prefix) {
    return carriers_wanted <= std::ranges::count_if(peers_.all(), [&](const Peer& peer) {
             return peer.fills_place() && members_.entry_of(peer.name).has_prefix_for(prefix);
           });
  });
  return prefixes;
}

const Peer* RareSpaces::draw_spare_neighbour() {
  std::vector<const Peer*> spare;
  for (const Peer& peer : peers_.all()) {
    if (peer.is(Standing::neighbour) && !peer.facts.is_leaf && !shares_one(peer.name))
      spare.push_back(&peer);
  }
  return spare.empty() ? nullptr : spare[context().random.below(spare.size())];
}

std::optional<std::string> RareSpaces::draw_carrier(const std::vector<std::string>& free) {
  std::vector<std::string_view> sought;
  for (const auto& rare : rare_) {
    const std::string& space = rare.first;
    const auto has_it = [&](const Peer& peer) {
      if (peer.is(Standing::candidate)) return members_.entry_of(peer.name).may_have(space);
      return peer.is(Standing::neighbour) && !lacks(peer, space);
    };
    if (rare.second.is_advertised && !catalog_.was_removed(space) &&
        std::ranges::count_if(peers_.all(), has_it) < carriers_wanted) {
      sought.push_back(space);
    }
  }
  const std::vector<std::string> prefixes = sought_prefixes();
  std::vector<std::string_view> best;  // those that have most of them
  std::ptrdiff_t most = 1;
  for (const std::string& name : free) {
    const MemberEntry entry = members_.entry_of(name);
    const auto count =
        std::ranges::count_if(sought,
                              [&](std::string_view space) { return entry.may_have(space); }) +
        std::ranges::count_if(prefixes, [&](const auto& one) { return entry.has_prefix_for(one); });
    if (count < most) continue;
    if (count > most) best.clear();
    most = count;
    best.push_back(name);
  }
  if (best.empty()) return std::nullopt;
  return std::string(best[context().random.below(best.size())]);
}

}  // namespace rejoin::node
