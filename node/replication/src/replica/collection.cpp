#include "replica/collection.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "host/hosting.h"
#include "host/paging.h"
#include "replica/reports.h"
#include "replica/retired_ids.h"
#include "replica/rounds.h"
#include "replica/schedule.h"

namespace rejoin::node::collection {

namespace {

constexpr int away_checks = 8;  // within `member_away_after`
constexpr std::size_t stored_bytes_per_cell = 128;
constexpr Micros sweep_pause = std::chrono::milliseconds(20);
constexpr int questions_per_patience = 2;
// Each start adds an id, and a short-lived process never sees one become stable. A node that has no
// peers and more ids than this therefore retires its own without waiting.
constexpr std::size_t lone_ids_max = 8;

// No member knows which devices have what. So all keep every removal for as long as hubs wait.
bool has_devices(const Step& step) {
  return !step.is_system() && (step.is_device() || step.holders.device_patience() > Micros{0});
}

Micros grace_period(const Step& step) {
  return std::max(step.options().forget_after,
                  has_devices(step) ? step.holders.device_patience() : Micros{0});
}

// ---- Replica ids ----

// The ids under which this node and its peers write, as far as their reports say, and whether each
// is a member's.
std::map<ReplicaId, bool> reported_ids(const Step& step) {
  const Roster& roster = step.holders.roster();
  std::map<ReplicaId, bool> ids{{step.document.self(), roster.self.has_value()}};
  for (const Peer& peer : step.node.peers.all()) {
    const bool is_member = roster.place_of(peer.name).has_value();
    const bool counts = peer.alive || (peer.incarnation != 0 && is_member);
    const Progress* progress = step.replica.find(peer);
    if (counts && progress && !progress->writer.is_nil()) ids[progress->writer] |= is_member;
  }
  return ids;
}

// Members learn each other's ids from a round. An outsider has only their reports.
bool knows_member_ids(const Step& step) {
  if (!step.holders.is_outsider())
    return step.holders.is_alone() || step.replica.round.result.has_value();
  return std::ranges::all_of(step.holders.roster().names, [&](const std::string& member) {
    const Peer* peer = step.node.peers.find(member);
    const Progress* progress = peer ? step.replica.find(*peer) : nullptr;
    return progress && !progress->writer.is_nil();
  });
}

// An id is retired when no member writes under it, its writes are stable, and some write that the
// clock still names depends on them.
void retire_ids(Step& step) {
  const Document& document = step.document;
  Replica::Garbage& garbage = step.replica.garbage;
  garbage.retire_at = never;
  garbage.retired_at = step.now();
  const std::size_t member_count = step.holders.roster().names.size();
  const bool follows_hub = step.is_device() && step.replica.kind != Replica::Kind::members;
  if (follows_hub || member_count == 0) return;

  const std::map<ReplicaId, bool> reported = reported_ids(step);
  const auto is_unreported = [&](const auto& entry) { return !reported.contains(entry.first); };
  const auto unreported =
      static_cast<std::size_t>(std::ranges::count_if(document.clock(), is_unreported));
  const bool knows_writers = knows_member_ids(step);
  // All ids may belong to members, and a round costs more than naming them.
  if (!knows_writers && unreported + reported.size() <= member_count) return;

  const bool is_lone = step.holders.is_alone() && step.holders.device_patience() == Micros{0} &&
                       step.node.peers.all().empty() && document.clock().size() > lone_ids_max;
  Clock unused;
  bool others_wait = false;
  std::size_t in_use = 0;  // by members
  for (const auto& [id, last] : document.clock()) {
    const auto report = reported.find(id);
    const bool is_in_use = report != reported.end() || rounds::is_in_use(step, id);
    in_use += is_in_use && (report == reported.end() || report->second) ? 1 : 0;
    if (is_in_use || !document.is_depended_on(id)) continue;
    const bool is_stable = knows_writers && garbage.stable.clock().get(id) == last;
    const bool is_own =
        id.is_kin_of(document.self()) && step.replica.durable_clock().get(id) == last;
    if (is_stable || (is_lone && is_own)) {
      unused.set(id, last);
    } else {
      others_wait = true;
    }
  }
  // A member has one id, so a surplus means that one has changed it since the last round.
  garbage.has_unused_ids = others_wait || in_use > member_count;
  schedule::collection(step);
  retired_ids::retire(step, unused);
}

// ---- Tombstones ----

struct Seen {
  Clock by_present;  // by the members that are not away
  Clock by_all;
  bool are_all_present = true;
};

void report_blocker(const Step& step, const std::string& member) {
  if (!is_held_up_by(step, member) ||
      !step.limit("away " + member, step.options().member_away_after))
    return;
  step.notice(Notice::Kind::member_dead, step.replica.name, member,
              "it has blocked garbage collection for longer than member_away_after_ms; if it is "
              "permanently gone, remove it with `rejoin members --remove`");
}

// Unset while a member that is present has neither reported nor taken part in a round.
std::optional<Seen> seen_by_members(Step& step, bool awaits_stability) {
  const std::optional<StableClock::Kept>& round = step.replica.round.result;
  const bool round_vouches = rounds::vouches_until(step) > step.now();
  // Along static links, the other members get a removal from the peers. One that connects here
  // without it is reconciled.
  const bool asks_only_peers = !step.holders.has_overlay() && !step.holders.is_fixed();
  Seen seen{step.replica.durable_clock(), step.replica.durable_clock()};
  for (const std::string& member : step.holders.names()) {
    if (member == step.options().name) continue;
    const Peer* peer = step.node.peers.find(member);
    const Progress* progress = peer ? step.replica.find(*peer) : nullptr;
    const bool has_stored = progress && progress->has_stored;
    const bool is_vouched_for = round_vouches && !has_stored;
    const bool awaits_upgrade = step.node.peers.awaits_upgrade(member);
    const bool is_away = !is_vouched_for && !awaits_upgrade && step.node.peers.is_away(peer);
    if ((!peer || !peer->alive) && !is_vouched_for && awaits_stability) {
      step.replica.garbage.away_at =
          step.now() + std::max(step.options().exchange_interval,
                                step.options().member_away_after / away_checks);
    }
    seen.are_all_present = seen.are_all_present && !is_away;
    if (is_away) report_blocker(step, member);
    if (!peer && asks_only_peers && !awaits_upgrade) continue;
    if (!has_stored && !is_away && !round) return std::nullopt;
    const Clock none;
    const Clock& stored = has_stored ? *progress->stored : none;
    seen.by_all.meet(stored);
    if (!is_away) seen.by_present.meet(stored);
    if (is_vouched_for) break;  // then only the round counts
  }
  if (round) seen.by_present.join(round->clock);
  return seen;
}

// ---- The stable clock ----

void ask_for_stable_clock(Step& step) {
  Replica::Garbage& garbage = step.replica.garbage;
  if (garbage.stable.clock().includes(step.document.clock())) {
    garbage.ask_at = never;
    return;
  }
  for (const Peer& peer : step.node.peers.all()) {
    if (garbage.ask_at <= step.now() && step.replica.reaches(peer)) reports::send(step, peer, true);
  }
  if (garbage.ask_at <= step.now() || garbage.ask_at == never) {
    const Micros patience =
        step.is_device() ? step.own_grant().patience : step.options().forget_after;
    garbage.ask_at =
        step.now() + std::max(patience / questions_per_patience, step.options().exchange_interval);
  }
  garbage.ripe_at = garbage.ask_at;
}

// Returns whether more is stable.
bool advance_stable_clock(Step& step) {
  Replica& replica = step.replica;
  Replica::Garbage& garbage = replica.garbage;
  std::optional<StableClock::Kept> stored;
  if (std::exchange(replica.round.is_result_new, false)) stored = replica.round.result;
  if (step.holders.is_alone())
    stored = {replica.durable_clock(), step.document.retired_hash(), step.now(), step.now()};
  if (step.holders.complete_from() > step.now()) stored.reset();
  const bool has_advanced = garbage.stable.advance(stored, grace_period(step));
  garbage.ripe_at =
      garbage.stable.look_again(step.now(), grace_period(step), step.options().exchange_interval);
  for (const Micros change : {rounds::vouches_until(step), step.holders.complete_from()}) {
    if (change > step.now()) garbage.ripe_at = std::min(garbage.ripe_at, change);
  }
  return has_advanced;
}

Micros next_round_at(const Step& step) {
  const Replica& replica = step.replica;
  if (!step.holders.roster().self || !schedule::awaits_stability(step)) return never;
  // A clock that became stable while this node was alone says nothing about later members.
  if (!replica.round.result) return Micros{0};
  return replica.garbage.stable.next_proof_at(replica.durable_clock(), step.document.retired_hash(),
                                              grace_period(step));
}

// ---- Collecting ----

// Loads a few cells at a time, so that other work is not held up.
bool load_stored_garbage(Step& step, const Clock& seen_by_all) {
  // Garbage of retired ids is ripe at once, but its elements are collected only by a stable clock.
  if (!is_paged(step.document) || seen_by_all.empty() || !has_stored_garbage(step.document))
    return false;
  const std::size_t removed_min = step.options().compact_after_removals;
  const auto read = [seen_by_all, removed_min](const Document& document) {
    read_ahead_of_garbage(document, seen_by_all, removed_min);
  };
  const auto resume = [](Step& later, const Peer* /*peer*/, bool /*has_slot*/) {
    later.replica.garbage.review_at = later.now();
  };
  if (!step.replica.garbage.is_unloading &&
      step.reads_first({ReadAhead::Purpose::garbage, nullptr, read, resume})) {
    return false;
  }
  const Result<bool> loaded = load_garbage(step.document, seen_by_all, removed_min);
  if (loaded && !*loaded) return false;
  if (!loaded) step.load_failed(step.replica.name, loaded.error());
  step.replica.garbage.review_at =
      step.now() + (loaded ? sweep_pause : step.options().exchange_interval);
  return loaded.ok();
}

void prune(Step& step, const Seen& seen, bool is_ripe) {
  Document& document = step.document;
  const Clock& stable = step.replica.garbage.stable.clock();
  // The removals of elements wait until the elements themselves can go, unless a member is away.
  const bool waits = seen.are_all_present && step.holders.is_known();
  const std::size_t pruned =
      document.prune(seen.by_all, seen.by_present, waits ? stable : seen.by_present);
  if (is_ripe)
    step.counters().elements_forgotten +=
        document.forget_elements(stable, step.options().compact_after_removals);
  step.counters().touches_pruned += pruned;
  // The store keeps the garbage until the next checkpoint, which only further writes would cause.
  const std::size_t dirty = step.replica.durable ? document.dirty_count() : 0;
  const std::size_t bytes = dirty * stored_bytes_per_cell + deleted_key_bytes(document);
  const bool is_much = pruned > 0 && bytes >= step.options().checkpoint_log_bytes;
  if (dirty > 0 && (is_much || stable.includes(document.clock()))) step.checkpoint_soon();
}

void collect(Step& step) {
  Replica::Garbage& garbage = step.replica.garbage;
  garbage.review_at = garbage.ripe_at = garbage.away_at = never;
  garbage.reviewed_at = step.now();
  const bool awaits_stability = schedule::awaits_stability(step);
  std::optional<Seen> seen = seen_by_members(step, awaits_stability);
  if (!seen) return;

  bool is_ripe = std::exchange(garbage.is_new, false);
  if (adopts_stability(step)) {
    is_ripe |= garbage.retired != step.document.retired_hash();
    if (awaits_stability) ask_for_stable_clock(step);
  } else if (awaits_stability) {
    is_ripe |= advance_stable_clock(step);
  } else {
    garbage.stable.forget_candidates();
  }
  if (is_ripe && garbage.has_unused_ids) retire_ids(step);

  if (step.holders.has_overlay() || step.holders.is_known()) {
    seen->by_all = garbage.stable.clock();
    seen->by_all.meet(seen->by_present);
  }
  if (has_devices(step)) seen->by_present = seen->by_all;
  const StateHash retired = step.document.retired_hash();
  const bool has_retired = std::exchange(garbage.retired, retired) != retired;
  const bool has_loaded = load_stored_garbage(step, seen->by_all);
  const bool is_same =
      seen->by_all == garbage.seen_by_all && seen->by_present == garbage.seen_by_present;
  if (is_same && !is_ripe && !has_loaded && !has_retired) return;
  garbage.seen_by_all = seen->by_all;
  garbage.seen_by_present = seen->by_present;
  prune(step, *seen, is_ripe || (has_loaded && !garbage.stable.clock().empty()));
}

Micros review_due(const Replica::Garbage& garbage) {
  return std::min({garbage.review_at, garbage.ripe_at, garbage.away_at});
}

}  // namespace

// A member's writes from before it saw a removal precede the removal in its log, so they are in the
// same report. Once this replica has all of that report, no such write can still arrive. The
// applied clock would not do, because a crash can undo it, and nor would an acknowledgement, which
// is not complete.
void note_stored(Step& step, const Peer& peer, const Clock& durable) {
  if (!peer.policy.is_within_cluster()) return schedule::collection(step);
  rounds::on_contact(step, peer);
  const bool caught_up = step.document.clock().includes(durable);
  if (!caught_up) return;
  Progress& progress = step.progress(peer);
  progress.stored.join(durable);
  progress.has_stored = true;
  schedule::retirement(step);
  schedule::collection(step);
}

void adopt_stable(Step& step, const Clock& stable) {
  Replica::Garbage& garbage = step.replica.garbage;
  Clock stored = stable;
  stored.meet(step.replica.durable_clock());
  if (garbage.stable.clock().includes(stored)) return;
  garbage.stable.adopt(stored);
  garbage.is_new = true;
  schedule::collection(step);
}

bool adopts_stability(const Step& step) {
  return (step.is_device() && !step.is_system()) || step.holders.is_outsider();
}

bool is_held_up_by(const Step& step, const std::string& member) {
  return step.holders.roster().self ? rounds::has_long_waited_for(step, member)
                                    : schedule::awaits_stability(step);
}

Micros tick(Step& step) {
  Replica::Garbage& garbage = step.replica.garbage;
  if (step.replica.copy.merge) return never;
  if (garbage.retire_at <= step.now()) retire_ids(step);
  if (review_due(garbage) <= step.now()) {
    collect(step);
    rounds::want(step, next_round_at(step));
  }
  return std::min(garbage.retire_at, review_due(garbage));
}

}  // namespace rejoin::node::collection
