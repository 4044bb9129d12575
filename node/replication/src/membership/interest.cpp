#include "membership/interest.h"

#include <algorithm>

#include "fleet/devices.h"
#include "membership/member_entry.h"
#include "membership/membership.h"
#include "membership/neighbours.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "sending/sender.h"
#include "space/spaces.h"

namespace rejoin::node {

namespace {
// What peers may bring about: spaces opened because they have them, and names of others.
constexpr std::size_t carried_spaces_max = 100'000;
constexpr std::size_t spaces_elsewhere_max = 10'000;       // of each
constexpr std::string_view own_spaces_prefix = "rejoin.";  // what nodes keep for themselves
// Where not all talk with all. Each who has a rare space looks for so many others: graphs in which
// everybody draws three hold together nearly always.
constexpr std::size_t carriers_wanted = 3;
constexpr int rare_from_intervals = 3;       // after it was first found to be lacked
constexpr int rare_until_intervals = 30;     // after it was last
constexpr std::size_t rare_spaces_max = 64;  // that all members are told of, of each
}  // namespace

// Greedy: a `*` that took too little takes more, and no earlier one need be looked at again.
bool matches(std::string_view pattern, std::string_view name) {
  std::size_t at = 0, in_name = 0;
  std::size_t star = std::string_view::npos, taken_to = 0;
  while (in_name < name.size()) {
    if (at < pattern.size() && pattern[at] == '*') {
      star = at++;
      taken_to = in_name;
    } else if (at < pattern.size() && pattern[at] == name[in_name]) {
      ++at;
      ++in_name;
    } else if (star != std::string_view::npos) {
      at = star + 1;
      in_name = ++taken_to;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', at) == std::string_view::npos;
}

// ---- Spaces that are not open here ----

SpaceReplica* Interest::carry(const Peer& peer, const std::string& space) {
  // It may be here, and not for this peer.
  if (peer.is_device && !is_device() && uses_.devices.may_read(peer, space) &&
      uses_.spaces.is_deleted(space)) {
    uses_.sender.send(peer, transport::Copy{space, transport::Copy::Kind::deletion}, 0);
  }
  if (uses_.spaces.find(space)) return nullptr;
  const bool may_offer = uses_.visibility.may_offer(peer, space);
  SpaceReplica* opened = may_offer ? open_wanted(space, peer.name) : nullptr;
  if (peer.is_device || (is_device() && !may_offer)) return opened;
  std::set<std::string>& elsewhere = peers_[peer].elsewhere;
  if (!opened && elsewhere.size() < spaces_elsewhere_max) elsewhere.insert(space);
  return opened;
}

void Interest::tell_absent(const Peer& peer, const std::string& space) {
  if (carry(peer, space)) return;  // the next exchange brings what is in it
  if (!limit(peer, "absent " + space, options().exchange_interval)) return;
  uses_.sender.send(peer, transport::Digests{{transport::SpaceDigest{space, {}, {}}}}, 0);
}

SpaceReplica* Interest::open_wanted(const std::string& space, const std::string& member) {
  const auto wanted = std::ranges::find_if(
      options().carried, [&](const SpacePattern& one) { return matches(one.pattern, space); });
  const bool is_wanted = wanted != options().carried.end() && !space.starts_with(own_spaces_prefix);
  if (!is_wanted || uses_.spaces.all().size() >= carried_spaces_max ||
      !uses_.spaces.open(space, {.durable = wanted->durable, .history = wanted->history}).ok()) {
    return nullptr;
  }
  notice(Notice::Kind::space_opened, space, member,
         std::string("the peer has this space, and it matches the ") +
             (options().devices.empty() ? "[[carry]]" : "[[carry]] or [[devices]]") + " pattern '" +
             wanted->pattern + "'");
  return uses_.spaces.find(space);
}

void Interest::carry_what_members_have() {
  if (options().carried.empty()) return;
  for (const auto& [name, text] : uses_.membership.entries()) {
    if (name == options().name || !uses_.membership.is_member(name)) continue;
    MemberEntry(text).for_each_space([&](std::string_view space) {
      if (!uses_.spaces.find(space)) open_wanted(std::string(space), name);
    });
  }
  // A peer that offered a space before it became a member does not offer it again.
  for (const Peer& peer : uses_.peers.all()) {
    if (!uses_.membership.is_member(peer.name)) continue;
    for (const std::string& space : peers_[peer].elsewhere) {
      if (!uses_.spaces.find(space)) open_wanted(space, peer.name);
    }
  }
}

std::map<std::string, std::vector<std::string>> Interest::carriers() const {
  std::map<std::string, std::vector<std::string>> carriers;
  for (const Peer& peer : uses_.peers.all()) {
    if (!peer.alive) continue;
    for (const std::string& space : peers_[peer].elsewhere) {
      if (!uses_.visibility.may_offer(peer, space)) continue;
      if (!uses_.spaces.find(space)) carriers[space].push_back(peer.name);
    }
  }
  return carriers;
}

// ---- Rare ones ----

void Interest::note_rare(const SpaceReplica& space) {
  const bool is_everywhere =
      space.name.starts_with(own_spaces_prefix) && space.name != devices_space;
  if (!uses_.membership.has_overlay() || is_everywhere || is_device()) return;
  if (rare_.size() < rare_spaces_max) rare_.try_emplace(space.name, Rare{now(), now()});
  uses_.membership.look_again(options().exchange_interval / 10);
}

void Interest::on_close(const SpaceReplica& space) {
  if (rare_.erase(space.name) > 0) uses_.membership.changed();
}

void Interest::review_rare_spaces() {
  for (auto at = rare_.begin(); at != rare_.end();) {
    auto& [name, lacked] = *at;
    const SpaceReplica& space = *uses_.spaces.find(name);
    const bool is_lacked = std::ranges::any_of(uses_.peers.all(), [&](const Peer& peer) {
      return uses_.neighbours.standing(peer) == Standing::neighbour &&
             uses_.holdings.lacks(space, peer);
    });
    if (is_lacked) lacked.until = now();
    const Micros patience =
        (lacked.told ? rare_until_intervals : rare_from_intervals) * options().exchange_interval;
    if (lacked.until + patience <= now()) {
      if (lacked.told) uses_.membership.enter_anew();
      at = rare_.erase(at);
      continue;
    }
    if (!lacked.told && lacked.until - lacked.since >= patience) {
      lacked.told = true;
      uses_.membership.enter_anew();
    }
    if (!is_lacked || !lacked.told) {
      uses_.membership.look_again(lacked.until + patience - now());
    }
    ++at;
  }
}

std::vector<std::string> Interest::rare_spaces() const {
  std::vector<std::string> names;
  for (const auto& [name, lacked] : rare_) {
    if (lacked.told) names.push_back(name);
  }
  return names;
}

bool Interest::says_it_has(const std::string& member, std::string_view space) const {
  const auto& members = uses_.membership.entries();
  const auto found = members.find(member);
  return found != members.end() && MemberEntry(found->second).has_space(space);
}

bool Interest::shares_rare_space(const std::string& member) const {
  return std::ranges::any_of(
      rare_, [&](const auto& rare) { return rare.second.told && says_it_has(member, rare.first); });
}

const Peer* Interest::spared_for_carrier(const Peer& asking) {
  if (!shares_rare_space(asking.name)) return nullptr;
  std::vector<const Peer*> spared;
  for (const Peer& peer : uses_.peers.all()) {
    const bool counts =
        uses_.neighbours.standing(peer) == Standing::neighbour && !uses_.neighbours.is_leaf(peer);
    if (counts && !shares_rare_space(peer.name)) spared.push_back(&peer);
  }
  return spared.empty() ? nullptr : spared[context_.random.below(spared.size())];
}

std::optional<std::string> Interest::draw_carrier(const std::vector<std::string>& free) {
  const Neighbours& neighbours = uses_.neighbours;
  if (uses_.membership.has_full_mesh() || neighbours.count(false, true) >= neighbours.most()) {
    return std::nullopt;
  }
  std::vector<std::string_view> sought;
  for (const auto& [name, lacked] : rare_) {
    if (!lacked.told) continue;
    const SpaceReplica& space = *uses_.spaces.find(name);
    const auto have = std::ranges::count_if(uses_.peers.all(), [&](const Peer& peer) {
      const Standing standing = neighbours.standing(peer);
      if (standing == Standing::candidate) return says_it_has(peer.name, space.name);
      return standing == Standing::neighbour && !uses_.holdings.lacks(space, peer);
    });
    if (static_cast<std::size_t>(have) < carriers_wanted) sought.push_back(space.name);
  }
  std::vector<std::string_view> best;  // who have most of them
  std::ptrdiff_t most = 1;
  for (const std::string& name : free) {
    const auto has = std::ranges::count_if(
        sought, [&](std::string_view space) { return says_it_has(name, space); });
    if (has < most) continue;
    if (has > most) best.clear();
    most = has;
    best.push_back(name);
  }
  if (best.empty()) return std::nullopt;
  return std::string(best[context_.random.below(best.size())]);
}

}  // namespace rejoin::node
