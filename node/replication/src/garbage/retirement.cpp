#include "garbage/retirement.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broadcast/broadcast.h"
#include "catch_up/exchange.h"
#include "catch_up/reports.h"
#include "changes.h"
#include "garbage/census.h"
#include "garbage/collection.h"
#include "membership/membership.h"
#include "peers/holdings.h"
#include "peers/peer_clocks.h"
#include "peers/peers.h"
#include "space/log.h"
#include "space/spaces.h"
#include "timers.h"

namespace rejoin::node {

namespace {
constexpr int pause_intervals = 4;  // before it is tried again
// Each start adds an id, and a short-lived process never sees one become stable. A node that has no
// peers and more ids than this therefore retires its own without waiting.
constexpr std::size_t lone_clock_entries_max = 8;
}  // namespace

// ---- What others leave out ----

std::optional<Retirement::Told> Retirement::understand(SpaceReplica& space,
                                                       const transport::ClockReport& message,
                                                       bool may_write) {
  Document& document = space.document;
  if (!document.seen_there(message.applied, message.retired)) return std::nullopt;
  Clock again;
  for (const auto& [id, sequence] : message.applied) {
    const Sequence last = document.retired().get(id);
    if (last != 0 && sequence > last) again.set(id, last);
  }
  if (may_write) restore(space, again);
  const auto seen = document.seen_there(message.applied, message.retired);
  if (!seen) return std::nullopt;
  Told told{seen->clock, message.durable, seen->lacks_retired};
  for (const auto& [id, last] : seen->clock) {
    if (message.applied.get(id) == 0) told.durable->set(id, last);
  }
  for (const auto& [id, sequence] : message.applied) {
    const Sequence last = document.retired().get(id);
    if (last == 0) continue;
    if (message.durable.get(id) < last) {
      told.durable.reset();  // our clocks have no way to say so
      break;
    }
    told.durable->set(id, 0);
  }
  return told;
}

void Retirement::restore(SpaceReplica& space, const Clock& ids) {
  if (ids.empty()) return;
  for (const auto& [id, last] : ids) {
    space.document.restore(id);
    named_again(space, {id, last});
  }
  if (space.durable) uses_.log.add(space, RecordKind::restored, ids.encoded());
  // What peers keep of them was left out with them, too, and is known when a summary is equal.
  for (const Peer& peer : uses_.peers.of(space)) uses_.exchange.doubt(space, peer);
  uses_.changes.clock(space);
}

void Retirement::named_again(const SpaceReplica& space, const Dot& last) {
  if (last.sequence == 0) return;
  for (const Peer& peer : uses_.peers.of(space)) {
    if (uses_.holdings.find(space, peer)) uses_.holdings.at(space, peer).named_again(last);
  }
}

std::set<ReplicaId> Retirement::present_ids(const SpaceReplica& space) const {
  std::set<ReplicaId> present{space.document.self()};
  for (const Peer& peer : uses_.peers.all()) {
    const bool counts = peer.alive || (peer.incarnation != 0 &&
                                       std::ranges::count(options().members, peer.name) > 0);
    const Holding* holding = uses_.holdings.find(space, peer);
    if (counts && holding) present.insert(holding->writes_as());
  }
  return present;
}

Clock Retirement::listed(const SpaceReplica& space, Clock clock) {
  const Clock& retired = space.document.retired();
  if (retired.empty()) return clock;
  Clock rest;
  for (const auto& [id, sequence] : clock) {
    if (retired.get(id) == 0) rest.set(id, sequence);
  }
  return rest;
}

bool Retirement::has_all(const SpaceReplica& space, const Clock& clock, const StateHash& retired) {
  const auto seen = space.document.seen_there(clock, retired);
  return seen && space.document.includes(seen->clock);
}

// ---- What we leave out ----

// Whoever is not known to have an id would be taken to have it from now on.
void Retirement::leave_out(SpaceReplica& space, const Clock& known) {
  const auto drop = [&](Clock& kept) { kept = listed(space, std::move(kept)); };
  for (const Peer& peer : uses_.peers.of(space)) {
    if (!uses_.holdings.find(space, peer)) continue;
    Holding& holding = uses_.holdings.at(space, peer);
    const bool has_all = !known.empty() && holding.durable().includes(known);
    if (!has_all) {
      holding.set_may_lack_retired(true);
      uses_.collection.doubt(space, peer);
    }
    uses_.peer_clocks.for_each(space, peer, [&](KeptClock& kept) {
      if (!kept.empty()) kept.change(drop);
    });
    uses_.broadcast.leave_out(space, peer, known);
  }
  uses_.log.change_in_flight(space, drop);
  space.change_durable_clock(drop);
  uses_.collection.leave_out(space, drop);
  for (const auto& [id, last] : known) space.recent.leave_out(id);
  uses_.changes.clock(space);
  tell_all(space);
}

void Retirement::retire_what_is_retired_there(SpaceReplica& space, const Clock& named,
                                              const Clock& told) {
  // What a retired id removed is forgotten. Whoever retired it had all that may have been written
  // without having seen that; and so must we.
  const bool caught_up = space.document.clock().includes(told);
  if (!caught_up) return;
  Clock gone;
  for (const auto& [id, last] : told) {
    if (named.get(id) != 0 || space.document.clock().get(id) != last) continue;
    if (space.durable_part().get(id) == last) gone.set(id, last);
  }
  retire(space, gone);
}

bool Retirement::leave_out_the_same(SpaceReplica& space, const Delta& delta) {
  const Document& document = space.document;
  if (delta.retired_hash == StateHash{} || delta.retired_hash == document.retired_hash()) {
    return true;
  }
  const auto seen = document.seen_there(delta.clock, delta.retired_hash);
  if (!seen || !document.includes(delta.base)) return false;  // it cannot be joined
  Clock named;
  for (const auto& [id, sequence] : delta.clock) named.set(id, document.retired().get(id));
  restore(space, named);
  Clock gone;
  for (const auto& [id, last] : seen->clock) {
    if (delta.clock.get(id) == 0) gone.set(id, last);
  }
  const bool is_durable = space.durable_part().includes(gone);
  retire(space, gone);
  if (!is_durable) uses_.log.retires(space);
  return delta.retired_hash == document.retired_hash();
}

// ---- When ----

void Retirement::look_soon(SpaceReplica& space) {
  State& state = spaces_[space];
  if (state.due != never || space.document.clock().empty()) return;
  if (is_device() && space.name != members_space) return;  // it follows its hub
  if (options().members.empty()) return;
  state.due = state.looked_at < Micros{0}
                  ? now()
                  : std::max(now(), state.looked_at + options().exchange_interval);
  uses_.timers.hurry(space, state.due);
}

// An id goes when no member writes under it, all of them have kept for long what it wrote, and
// something that the clock goes on naming depends on it.
void Retirement::retire(SpaceReplica& space) {
  State& state = spaces_[space];
  state.due = never;
  state.looked_at = now();
  if (is_device() && space.name != members_space) return;
  if (!options().members.empty()) retire_by_census(space);
}

// The same where the last census says who writes under which id.
void Retirement::retire_by_census(SpaceReplica& space) {
  const Document& document = space.document;
  const bool is_alone = uses_.membership.is_alone();
  const bool is_counted = is_alone || uses_.census.kept(space) != nullptr;
  const bool is_lone = is_alone && uses_.membership.device_patience() == Micros{0} && uses_.peers.all().empty() &&
                       document.clock().size() > lone_clock_entries_max;
  // All of them may be those of members: a census costs more than naming them.
  std::set<ReplicaId> present = present_ids(space);
  present.erase(ReplicaId());
  const auto unexplained = std::ranges::count_if(document.clock(), [&](const auto& e) { return !present.contains(e.first); });
  if (!is_counted && unexplained + std::ssize(present) <= std::ssize(options().members)) return;
  Clock gone;
  bool others_wait = false;
  std::size_t in_use = 0;
  for (const auto& [id, last] : document.clock()) {
    const bool is_in_use = present.contains(id) || uses_.census.is_written_under(space, id);
    in_use += is_in_use ? 1 : 0;
    if (is_in_use || !document.is_depended_on(id)) continue;
    const bool is_own = id.is_kin_of(document.self()) && space.durable_part().get(id) == last;
    if ((is_counted && uses_.collection.stable(space).get(id) == last) || (is_lone && is_own)) {
      gone.set(id, last);
    } else {
      others_wait = true;
    }
  }
  // A member has one id, so a surplus means that one has changed it since the last round.
  spaces_[space].has_strangers = others_wait || in_use > options().members.size();
  uses_.collection.look_soon(space);
  retire(space, gone);
}

void Retirement::retire(SpaceReplica& space, const Clock& gone) {
  if (gone.empty()) return;
  spaces_[space].due = never;
  for (const auto& [id, last] : gone) space.document.retire(id);
  counters().ids_retired += gone.size();
  if (space.durable) {
    uses_.log.add(space, RecordKind::retired, gone.encoded());
  }
  leave_out(space, gone);
}

// ---- Telling ----

// Equal digests say neither what is left out nor who writes under which id. So both are told until
// a report shows that they are known.
void Retirement::tell_all(SpaceReplica& space) {
  for (const Peer& peer : uses_.peers.of(space)) {
    if (uses_.holdings.find(space, peer)) links_.at(space, peer).tell_due = now();
  }
  uses_.timers.hurry(space, now());
}

Micros Retirement::tell_when_due(SpaceReplica& space, const Peer& peer) {
  Link& link = links_.at(space, peer);
  if (link.tell_due <= now()) {
    link.tell_due = now() + pause_intervals * options().exchange_interval;
    uses_.reports.send(space, peer, true);
  }
  return link.tell_due;
}

void Retirement::note_what_is_named(const SpaceReplica& space, const Peer& peer,
                                    const Clock& applied) {
  const Clock& retired = space.document.retired();
  const bool names_retired = std::ranges::any_of(
      applied, [&](const auto& entry) { return retired.get(entry.first) != 0; });
  // A hub retires nothing on a device's word, so repeating it would never end.
  const bool is_own_hub = is_device() && !peer.is_device;
  if (!names_retired || is_own_hub) links_.at(space, peer).tell_due = never;
}

void Retirement::greet(const Peer& peer) {
  for (const SpaceReplica* space : uses_.peers.spaces_of(peer)) {
    const Link* link = links_.find(*space, peer);
    // A restart of either node loses pending announcements of retired ids. The node whose clock
    // may still contain such ids therefore requests a report.
    const std::size_t writers = std::max(options().members.size(), options().peers.size() + 1);
    if (!link && space->document.clock().size() > writers) {
      links_.at(*space, peer).tell_due = now();
      link = links_.find(*space, peer);
    }
    if (link && link->tell_due != never) uses_.timers.hurry(*space, now());
  }
}

}  // namespace rejoin::node
