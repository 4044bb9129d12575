#include "garbage/expiry.h"

#include <algorithm>

#include "changes.h"
#include "fleet/registry.h"
#include "membership/membership.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "space/commits.h"
#include "space/spaces.h"
#include "time/timekeeper.h"

namespace rejoin::node {

namespace {
constexpr const char* expiry_author = "rejoin.expiry";
// The wall clock may jump meanwhile.
constexpr std::chrono::milliseconds expiry_sleep_max = std::chrono::minutes(1);
// Pauses grow with what a round costs: everybody hears every vote, and what waits is looked at.
constexpr std::int64_t voters_an_interval = 8;
constexpr Micros pause_a_waiting_expiry{50};
constexpr int looks_per_patience = 16;
constexpr Micros pause_between_batches = std::chrono::milliseconds(20);

WallTime wall_time_of(const Now& now) {
  return WallTime(std::chrono::milliseconds(now.wall_millis));
}
}  // namespace

void Expiry::tell_time(SpaceReplica& space) {
  const WallTime wall = wall_time_of(context_.now);
  told_ = std::max(told_, wall);
  set_clock_doubt(space.document, uses_.timekeeper.doubt());
  if (!set_time(space.document, wall)) return;
  uses_.changes.shown(space);
  if (const auto found = spaces_.find(space.index); found != spaces_.end()) {
    found->second.rest_until = Micros{0};
    plan(space, found->second);
  }
}

bool Expiry::awaits_collection(const SpaceReplica& space) const {
  return rejoin::awaits_collection(space.document, options().name) &&
         !uses_.visibility.is_read_only(space);
}

void Expiry::changed(SpaceReplica& space) {
  tell_time(space);
  if (!has_expiries(space.document) && !awaits_collection(space)) return;
  const auto [found, is_new] = spaces_.try_emplace(space.index);
  // Not at once: after a start, members are yet to be heard and to confirm the replica id.
  if (is_new) found->second.collect_from = now() + options().exchange_interval;
  found->second.rest_until = Micros{0};
  plan(space, found->second);
}

void Expiry::on_close(const SpaceReplica& space) {
  auto entry = spaces_.extract(space.index);
  if (entry) unplan(space.index, entry.mapped());
}

void Expiry::unplan(std::uint32_t index, State& state) {
  collections_.erase({std::exchange(state.collect_at, never), index});
  if (state.next_expiry) expiries_.erase({*std::exchange(state.next_expiry, {}), index});
}

void Expiry::plan(const SpaceReplica& space, State& state) {
  unplan(space.index, state);
  state.next_expiry = next_expiry(space.document);
  if (state.next_expiry) expiries_.emplace(*state.next_expiry, space.index);
  if (awaits_collection(space)) {
    state.collect_at = std::max({now(), state.collect_from, state.rest_until});
    collections_.emplace(state.collect_at, space.index);
  }
  update_deadline();
}

void Expiry::update_deadline() {
  deadline_ = collections_.empty() ? never : collections_.begin()->first;
  if (expiries_.empty()) return;
  const auto left = expiries_.begin()->first - wall_time_of(context_.now);
  deadline_ = std::min(deadline_, now() + std::clamp(left, {}, expiry_sleep_max));
}

void Expiry::tick() {
  if (spaces_.empty()) return;
  const WallTime wall = wall_time_of(context_.now);
  std::set<std::uint32_t> due;
  if (wall < std::exchange(told_, wall)) {  // the clock was set back
    for (const auto& [index, state] : spaces_) due.insert(index);
  }
  for (auto at = expiries_.begin(); at != expiries_.end() && at->first <= wall; ++at) {
    due.insert(at->second);
  }
  for (auto at = collections_.begin(); at != collections_.end() && at->first <= now(); ++at) {
    due.insert(at->second);
  }
  for (const std::uint32_t index : due) visit(uses_.spaces.at(index));
  update_deadline();
}

void Expiry::visit(SpaceReplica& space) {
  State& state = spaces_.at(space.index);
  tell_time(space);
  if (state.collect_from <= now() && awaits_collection(space)) collect(space, state);
  plan(space, state);
  if (state.collect_at == never && !has_expiries(space.document)) spaces_.erase(space.index);
}

void Expiry::collect(SpaceReplica& space, State& state) {
  const ExpiryMembers members = members_of(space);
  ExpiryCollection outcome;
  const auto committed =
      uses_.commits.transact(space, expiry_author, "", [&](Transaction& transaction) -> Status {
        const auto collected = collect_expired(transaction, members);
        if (collected) outcome = *collected;
        return collected;
      });
  const Micros pause =
      options().exchange_interval * (1 + std::ssize(members.others) / voters_an_interval) +
      pause_a_waiting_expiry * static_cast<std::int64_t>(outcome.waiting);
  state.collect_from = now() + (committed && outcome.has_more ? pause_between_batches : pause);

  // A fleet has thousands of spaces that may wait for days.
  const Micros patience = is_device() ? own_grant().patience : uses_.membership.device_patience();
  if (committed && !committed->event) {
    state.rest_until = now() + std::min<Micros>(patience / looks_per_patience, expiry_sleep_max);
  }
}

ExpiryMembers Expiry::members_of(const SpaceReplica& space) const {
  const Membership& membership = uses_.membership;
  ExpiryMembers members{options().name, {}};
  const bool is_shared = is_device() && own_grant().permissions.may_read(space.name);
  if (is_device()) {  // it leaves the removal to the hubs
    members.are_complete = !is_shared;
    members.votes = !is_shared || own_grant().permissions.votes_in(space.name);
    return members;
  }
  members.dependents = uses_.registry.writers_of(space.name);
  members.patience = std::chrono::ceil<std::chrono::milliseconds>(options().member_away_after);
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
