#include "garbage/expiry.h"

#include <algorithm>

#include "changes.h"
#include "membership/membership.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "space/commits.h"
#include "space/spaces.h"

namespace rejoin::node {

namespace {
constexpr const char* expiry_author = "rejoin.expiry";
// The wall clock may jump meanwhile.
constexpr std::chrono::milliseconds expiry_sleep_max = std::chrono::minutes(1);
// Pauses grow with what a round costs: everybody hears every vote, and what waits is looked at.
constexpr std::int64_t voters_an_interval = 8;
constexpr Micros pause_a_waiting_expiry{50};
constexpr Micros pause_between_batches = std::chrono::milliseconds(20);

WallTime wall_time_of(const Now& now) {
  return WallTime(std::chrono::milliseconds(now.wall_millis));
}
}  // namespace

void Expiry::tell_time(SpaceReplica& space) {
  if (!set_time(space.document, wall_time_of(context_.now))) return;
  uses_.changes.shown(space);
  deadline_ = std::min(deadline_, now());
}

void Expiry::changed(SpaceReplica& space) {
  tell_time(space);
  if (!has_expiries(space.document) && !awaits_collection(space.document, options().name)) return;
  // Not at once: after a start, members are yet to be heard and to confirm the replica id.
  plan(space,
       collect_from_.try_emplace(space.index, now() + options().exchange_interval).first->second);
}

void Expiry::plan(const SpaceReplica& space, Micros collect_from) {
  if (const auto next = next_expiry(space.document)) {
    const Micros left = std::min(*next - wall_time_of(context_.now), expiry_sleep_max);
    deadline_ = std::min(deadline_, now() + left);
  }
  if (collect_from < deadline_ && awaits_collection(space.document, options().name)) {
    deadline_ = std::min(deadline_, std::max(now(), collect_from));
  }
}

void Expiry::tick() {
  const Spaces& spaces = uses_.spaces;
  for (auto& [index, from] : collect_from_) {
    SpaceReplica& space = spaces.at(index);
    tell_time(space);
    if (from <= now() && awaits_collection(space.document, options().name))
      from = now() + collect(space);
  }
  std::erase_if(collect_from_, [&](const auto& one) {
    return one.second <= now() && !has_expiries(spaces.at(one.first).document);
  });
  deadline_ = never;
  for (const auto& [index, from] : collect_from_) plan(spaces.at(index), from);
}

Micros Expiry::collect(SpaceReplica& space) {
  const ExpiryMembers members = members_of(space);
  ExpiryCollection outcome;
  const auto committed =
      uses_.commits.transact(space, expiry_author, "", [&](Transaction& transaction) -> Status {
        const auto collected = collect_expired(transaction, members);
        if (collected) outcome = *collected;
        return collected;
      });
  if (committed && outcome.has_more) return pause_between_batches;
  return options().exchange_interval * (1 + std::ssize(members.others) / voters_an_interval) +
         pause_a_waiting_expiry * static_cast<std::int64_t>(outcome.waiting);
}

ExpiryMembers Expiry::members_of(const SpaceReplica& space) const {
  const Membership& membership = uses_.membership;
  ExpiryMembers members{options().name, {}};
  for (const std::string& name : membership.names()) {
    if (name == members.self) continue;
    members.others.push_back(name);
    const Peer* peer = uses_.peers.find(name);
    if (peer && peer->alive && uses_.holdings.lacks(space, *peer)) members.lacking.push_back(name);
  }
  const bool seeks_others =
      members.others.empty() && membership.has_overlay() && !options().peers.empty();
  members.are_complete = membership.complete_from() <= now() && !seeks_others;
  return members;
}

}  // namespace rejoin::node
