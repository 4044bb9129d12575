#include "garbage/collection.h"

#include <algorithm>
#include <utility>

#include "catch_up/exchange.h"
#include "catch_up/reports.h"
#include "garbage/census.h"
#include "garbage/retirement.h"
#include "idle/idle_links.h"
#include "membership/membership.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "rejoin/crdt/expiry.h"
#include "space/log.h"
#include "space/spaces.h"
#include "timers.h"

namespace rejoin::node {

namespace {
constexpr int away_looks = 8;                     // within `member_away_after`
constexpr std::size_t stored_bytes_a_cell = 128;  // about
constexpr Micros sweep_pause = std::chrono::milliseconds(20);
}  // namespace

// A tombstone may go when every member has it for good, and when nothing can come any more that was
// written without having seen it. Both follow from a member's report of what is durable there: what
// the member wrote before it saw the removal comes earlier in its log, so it is in the same report;
// and we have everything in the report. (What is merely applied there does not count: the member
// may crash and lose it. Acknowledgements do not count either: they are not complete.)
void Collection::note_kept(SpaceReplica& space, const Peer& peer, const Clock& durable) {
  if (is_device() || peer.is_device) return look_soon(space);
  uses_.census.greet(space, peer);
  const bool caught_up = space.document.clock().includes(durable);
  if (!caught_up) return;
  Link& link = links_.at(space, peer);
  link.kept.join(durable);
  link.has_kept = true;
  uses_.retirement.look_soon(space);
  look_soon(space);
}

void Collection::note_stable(SpaceReplica& space, const Clock& stable) {
  Clock told = stable;
  told.meet(space.durable_part());
  State& state = spaces_[space];
  if (state.stable.clock().includes(told)) return;
  state.stable.adopt(told);
  state.has_new_garbage = true;
  look_soon(space);
}

void Collection::note_rebased(SpaceReplica& space) {
  spaces_[space].has_new_garbage = true;
  look_soon(space);
}

// No member knows which devices have what. So all keep every removal for as long as hubs wait.
bool Collection::has_devices(const SpaceReplica& space) const {
  return !is_system_space(space.name) &&
         (is_device() || uses_.membership.device_patience() > Micros{0});
}

Micros Collection::patience(const SpaceReplica& space) const {
  return has_devices(space) ? std::max(options().forget_after, uses_.membership.device_patience())
                            : options().forget_after;
}

void Collection::look_soon(SpaceReplica& space) {
  State& state = spaces_[space];
  if (state.look_at != never) return;
  if (!waits_for_all(space) && !space.document.remembers_removals()) return;
  state.look_at = state.looked_at < Micros{0}
                      ? now()
                      : std::max(now(), state.looked_at + options().exchange_interval);
  uses_.timers.hurry(space, state.look_at);
}

void Collection::set_mark(SpaceReplica& space) {
  spaces_[space].mark = space.document.clock();
  look_soon(space);
}

bool Collection::waits_for_all(const SpaceReplica& space) const {
  const Document& document = space.document;
  return !options().members.empty() &&
         (document.remembers_removals() || document.remembers_elements() ||
          uses_.retirement.has_strangers(space) || is_awaited_by_devices(space) ||
          !is_mark_stable(space));
}

// They may have garbage that this node has already collected, or never had.
bool Collection::is_awaited_by_devices(const SpaceReplica& space) const {
  return !is_device() && !space.devices.empty() && !stable(space).includes(space.document.clock());
}

void Collection::ask_hub(SpaceReplica& space) {
  constexpr int questions_per_patience = 2;
  State& state = spaces_[space];
  if (stable(space).includes(space.document.clock())) {
    state.ask_at = never;
    return;
  }
  for (const Peer& hub : uses_.peers.all()) {
    if (state.ask_at <= now() && hub.alive && uses_.visibility.hears(hub, space)) {
      uses_.reports.send(space, hub, true);
    }
  }
  if (state.ask_at <= now() || state.ask_at == never) {
    state.ask_at = now() + std::max<Micros>((is_device() ? Micros(own_grant().patience) : options().forget_after) / questions_per_patience,
                                            options().exchange_interval);
  }
  state.ripe_at = state.ask_at;
  uses_.timers.hurry(space, state.ripe_at);
}

void Collection::run(SpaceReplica& space) {
  if (deadline(space) > now()) return;
  collect(space);
  Micros census_at = never;
  if (waits_for_all(space) && uses_.census.is_needed(space)) {
    census_at = spaces_[space].stable.wants_word_at(space.durable_part(),
                                                    space.document.retired_hash(), patience(space));
  }
  uses_.census.want(space, census_at);
}

void Collection::collect(SpaceReplica& space) {
  State& state = spaces_[space];
  state.look_at = state.ripe_at = state.away_at = never;
  state.looked_at = now();
  Clock seen_by_all = space.durable_part();
  Clock seen_by_present = seen_by_all;
  Census& census = uses_.census;
  const StableClock::Kept* counted = census.kept(space);
  const Micros vouched_until = census.vouches_until(space);
  const bool waits = waits_for_all(space);
  // Along fixed links the other members get a removal from them. Should one come here without it,
  // it is reconciled.
  const bool asks_peers_alone = !uses_.membership.has_overlay() && !uses_.membership.is_listed();
  bool all_here = true;
  for (const std::string& member : uses_.membership.names()) {
    if (member == options().name) continue;
    const Peer* peer = uses_.peers.find(member);
    const Link* link = peer ? links_.find(space, *peer) : nullptr;
    const bool has_kept = link && link->has_kept;
    const bool is_vouched = vouched_until > now() && !has_kept;
    const bool away = !is_vouched && uses_.peers.is_away(peer);
    if ((!peer || !peer->alive) && !is_vouched && waits) {
      state.away_at =
          now() + std::max(options().exchange_interval, options().member_away_after / away_looks);
    }
    all_here = all_here && !away;
    if (away) tell_of_absence(space, member);
    if (!peer && asks_peers_alone) continue;
    if (!has_kept && !away && !counted) return;
    const Clock none;
    const Clock& kept = has_kept ? *link->kept : none;
    seen_by_all.meet(kept);
    if (!away) seen_by_present.meet(kept);
    if (is_vouched) break;  // the census alone tells
  }
  if (counted) seen_by_present.join(counted->clock);
  bool is_ripe = false;
  if ((is_device() && has_devices(space)) || (uses_.membership.is_listed() && !std::ranges::count(options().members, options().name))) {
    is_ripe = state.retired != space.document.retired_hash();
    if (waits) ask_hub(space);
  } else if (waits) {
    std::optional<StableClock::Kept> kept = census.take_kept(space);
    if (uses_.membership.is_alone()) {
      kept = StableClock::Kept{space.durable_part(), space.document.retired_hash(), now(), now()};
    }
    const Micros complete_from = uses_.membership.complete_from();
    if (complete_from > now()) kept.reset();
    is_ripe = state.stable.advance(kept, patience(space));
    state.ripe_at = state.stable.look_again(now(), patience(space), options().exchange_interval);
    for (const Micros change : {vouched_until, complete_from}) {
      if (change > now()) state.ripe_at = std::min(state.ripe_at, change);
    }
    if (state.ripe_at != never) uses_.timers.hurry(space, state.ripe_at);
  } else {
    state.stable.forget_candidates();
  }
  is_ripe = std::exchange(state.has_new_garbage, false) || is_ripe;
  if (is_ripe && uses_.retirement.has_strangers(space)) uses_.retirement.retire(space);
  const bool are_named = uses_.membership.has_overlay() || !options().members.empty();
  if (are_named) {
    seen_by_all = stable(space);
    seen_by_all.meet(seen_by_present);
  }
  if (has_devices(space)) seen_by_present = seen_by_all;
  const StateHash retired = space.document.retired_hash();
  const bool more_retired = std::exchange(state.retired, retired) != retired;
  const bool has_loaded = load_stored_garbage(space, seen_by_all);
  is_ripe = is_ripe || (has_loaded && !stable(space).empty());
  if (seen_by_all == state.seen_by_all && seen_by_present == state.seen_by_present && !is_ripe &&
      !has_loaded && !more_retired) {
    return;
  }
  state.seen_by_all = seen_by_all;
  state.seen_by_present = seen_by_present;
  // Of elements more is to be forgotten than their removals, so these wait for that: but not for
  // somebody who may never come.
  const bool wait = all_here && !options().members.empty();
  const std::size_t pruned =
      space.document.prune(seen_by_all, seen_by_present, wait ? stable(space) : seen_by_present);
  if (is_ripe) counters().elements_forgotten += space.document.forget_elements(stable(space));
  counters().touches_pruned += pruned;
  // The store has it until the next checkpoint, which only further writes would bring.
  const std::size_t dirty = space.durable ? space.document.dirty_count() : 0;
  const bool is_much = pruned > 0 && dirty * stored_bytes_a_cell >= options().checkpoint_log_bytes;
  if (dirty > 0 && (is_much || stable(space).includes(space.document.clock()))) {
    uses_.log.checkpoint(space, false);
  }
}

// Takes a few cells at a time, so that other work is not held up.
bool Collection::load_stored_garbage(SpaceReplica& space, const Clock& seen_by_all) {
  // Garbage of retired ids is ripe at once, but its elements are collected only by a stable clock.
  if (!is_paged(space.document) || seen_by_all.empty()) return false;
  const Result<bool> loaded = load_garbage(space.document, seen_by_all);
  if (loaded && !*loaded) return false;
  if (!loaded) context_.load_failed(space.name, loaded.error());
  spaces_[space].look_at = now() + (loaded ? sweep_pause : options().exchange_interval);
  uses_.timers.hurry(space, spaces_[space].look_at);
  return loaded.ok();
}

bool Collection::is_held_up_by(const SpaceReplica& space, const std::string& member) const {
  const Census& census = uses_.census;
  return census.is_needed(space) ? census.has_long_waited_for(space, member) : waits_for_all(space);
}

std::vector<std::string> Collection::blockers() const {
  const Membership& membership = uses_.membership;
  std::vector<std::string> names;
  for (const std::string& member : membership.names()) {
    const Peer* peer = uses_.peers.find(member);
    const bool is_missed = membership.has_overlay() && membership.life_of(member) != Life::alive;
    const bool is_away =
        is_missed ? now() - membership.missed_since(member) >= options().member_away_after
                  : !membership.has_overlay() && uses_.peers.is_away(peer);
    if (member == options().name || !is_away) continue;
    const auto waits_for_it = [&](const auto& space) {
      return !is_system_space(space->name) &&
             (is_held_up_by(*space, member) ||
              ((is_missed || peer) && has_due_expiries(space->document)));
    };
    if (std::ranges::any_of(uses_.spaces.all(), waits_for_it)) names.push_back(member);
  }
  return names;
}

void Collection::tell_of_absence(const SpaceReplica& space, const std::string& member) {
  if (!is_held_up_by(space, member) || !limit("away " + member, options().member_away_after))
    return;
  notice(Notice::Kind::member_dead, space.name, member,
         "it has blocked garbage collection for longer than member_away_after_ms; if it is "
         "permanently gone, remove it with `rejoin members --remove`");
}

void Collection::leave_out(SpaceReplica& space, const std::function<void(Clock&)>& drop) {
  State& state = spaces_[space];
  drop(state.seen_by_all);
  drop(state.seen_by_present);
  drop(state.mark);
  state.stable.for_each_clock(drop);
  uses_.census.leave_out(space, drop);
}

void Collection::doubt(const SpaceReplica& space, const Peer& peer) {
  Link* link = links_.find(space, peer);
  if (!link) return;
  link->has_kept = false;
  link->kept = Clock{};
}

}  // namespace rejoin::node
