#include "replica/rounds.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "replica/schedule.h"

namespace rejoin::node::rounds {

namespace {

// In exchange intervals: the shortest time until a tally is repeated, and between two rounds.
constexpr int pause_intervals = 4;
// The most rounds within `forget_after`.
constexpr int complete_rounds_max = 4;
constexpr int failed_rounds_max = 64;
constexpr int pace_parts = 16;  // of the time that a phase has taken so far
// A round has stalled if its tally does not change for this many peer timeouts.
constexpr int stall_timeouts = 6;

const Roster& roster(const Step& step) { return step.holders.roster(); }

auto prefix_of(const ReplicaId& id) {
  decltype(Tally::Entry::writer) prefix;
  std::copy_n(id.bytes.begin(), prefix.size(), prefix.begin());
  return prefix;
}

bool takes_part(const Step& step, const Peer& peer) {
  return roster(step).self && step.replica.reaches(peer) && roster(step).place_of(peer.name);
}

// ---- Timing ----

// The delay lets the news of several neighbours travel together.
Micros soon(const Step& step) {
  return step.now() + std::max(Micros{1}, step.options().exchange_interval / 4);
}

Micros pause(const Step& step, Micros usual) {
  return std::max(usual, pause_intervals * step.options().exchange_interval);
}

// A phase that waits for a member passes other news on more and more slowly.
Micros pace(const Step& step) {
  return std::min((step.now() - step.replica.round.phase_began) / pace_parts,
                  step.options().forget_after / failed_rounds_max);
}

void restart_stall_timer(Step& step) {
  Replica::Round& round = step.replica.round;
  round.stalls_at = step.now() + pause(step, std::max(stall_timeouts * step.options().peer_timeout,
                                                      (step.now() - round.phase_began) / 2));
}

// ---- Phases ----

void note_change(Step& step) {
  Replica::Round& round = step.replica.round;
  ++round.version;
  restart_stall_timer(step);
  schedule::round_by(step, soon(step));
  if (!round.tally.is_over()) return;
  const bool has_failed = round.tally.has_failed();
  const int rounds_max = has_failed ? failed_rounds_max : complete_rounds_max;
  round.phase_began = step.now();
  round.wanted_at = never;
  round.allowed_at = step.now() + pause(step, step.options().forget_after / rounds_max);
  schedule::collection(step);
  if (!has_failed) round.unanswered_since = never;
  if (!round.tally.speaks_for_self()) return;
  round.result.emplace(std::exchange(round.entered, {})).at = step.now();
  round.is_result_new = true;
  round.writers.clear();
  for (const Tally::Entry& entry : round.tally.entries()) round.writers.push_back(entry.writer);
  std::ranges::sort(round.writers);
  round.result_roster = roster(step).hash;
  round.excused.clear();
  for (std::size_t place = 0; place < roster(step).names.size(); ++place) {
    if (round.tally.is_excused(place)) round.excused.push_back(roster(step).names[place]);
  }
  schedule::retirement(step);
}

void enter(Step& step, std::uint64_t number) {
  const Roster& members = roster(step);
  if (!members.self) return;
  Replica::Round& round = step.replica.round;
  round.number = number;
  round.tally = Tally(members.names.size(), *members.self,
                      {1, prefix_of(step.document.self()), step.node.peers.incarnation()});
  round.entered = {step.replica.durable_clock(), step.document.retired_hash(), step.now(),
                   step.now()};
  round.phase_began = step.now();
  round.unanswered_since = std::min(round.unanswered_since, step.now());
  schedule::collection(step);
  note_change(step);
}

// A peer also says that it lacks a space while it does not know that this node is a member.
Micros absence_certain_at(const Step& step, const Peer& peer, Micros absent_since) {
  return std::max(absent_since, peer.alive_since) + pause(step, 2 * step.options().peer_timeout);
}

// Returns when to check again.
Micros excuse(Step& step, const Peer& peer) {
  Tally& tally = step.replica.round.tally;
  if (!peer.alive || tally.is_over() || !step.replica.is_absent_at(peer)) return never;
  const std::optional<std::size_t> place = roster(step).place_of(peer.name);
  if (!place || tally.entries()[*place].round == transport::census_rounds) return never;
  Micros& since = step.progress(peer).round.absent_since;
  if (step.holders.has_overlay() && !peer.sync.has_member_list) since = step.now();
  const Micros certain_at = absence_certain_at(step, peer, since);
  if (certain_at > step.now()) return certain_at;
  tally.excuse(*place);
  note_change(step);
  return never;
}

// A write of a member's earlier process may be in transit for any time. Returns false while a
// process is alive that is not known to be in this round: it will time out, or show that it is.
bool shut_out_others(Step& step) {
  const Replica::Round& round = step.replica.round;
  for (const Peer& peer : step.node.peers.all()) {
    const std::optional<std::size_t> place = roster(step).place_of(peer.name);
    if (place && peer.incarnation != 0) {
      if (peer.incarnation == round.tally.entries()[*place].incarnation ||
          step.progress(peer).round.number == round.number || step.replica.is_absent_at(peer)) {
        continue;
      }
      if (peer.alive) return false;
    }
    if (place) step.effects.cluster.emplace_back(cluster_effect::ShutOut{peer.slot});
    if (place || peer.incarnation == 0) step.replica.waiting.drop_from(peer.slot);
  }
  return true;
}

// Only its neighbours watch a member of an overlay. If they fail or restart when it does, it still
// counts as alive, and nothing removes it. Returns when to check again.
Micros check_stall(Step& step) {
  Replica::Round& round = step.replica.round;
  if (!step.holders.has_overlay() || round.tally.is_over()) return never;
  if (round.stalls_at > step.now()) return round.stalls_at;
  restart_stall_timer(step);
  const auto never_answers = [&](const Peer& peer) {
    return step.replica.is_absent_at(peer) && roster(step).place_of(peer.name);
  };
  if (std::ranges::any_of(step.node.peers.all(), never_answers)) return round.stalls_at;
  cluster_effect::RoundStalled stalled;
  for (std::size_t place = 0; place < roster(step).names.size(); ++place) {
    if (round.tally.waits_for(place)) stalled.awaited.push_back(roster(step).names[place]);
  }
  step.effects.cluster.emplace_back(std::move(stalled));
  return round.stalls_at;
}

// ---- Messages ----

bool has_stored_all_of(const Step& step, const transport::Census& message) {
  const Replica& replica = step.replica;
  const auto seen = message.retired == StateHash{}
                        ? Document::Seen{message.applied, false}
                        : step.document.seen_there(message.applied, message.retired);
  return seen && step.document.includes(seen->clock) &&
         step.is_durable(replica.log.retired_barrier) &&
         replica.durable_clock().includes(replica.without_retired(seen->clock));
}

// Returns when to check again.
Micros take_pending(Step& step, const Peer& peer) {
  Progress* progress = step.replica.find(peer);
  if (!progress || !progress->round.pending) return never;
  Progress::Round& link = progress->round;
  // One of the two has yet to learn which members have joined or left.
  if (link.pending->members != roster(step).hash && !link.pending->entries.empty()) return never;
  if (!takes_part(step, peer)) {
    link.pending.reset();  // it will be repeated
    return never;
  }
  if (!has_stored_all_of(step, *link.pending)) return soon(step);
  const std::unique_ptr<transport::Census> message = std::move(link.pending);
  Replica::Round& round = step.replica.round;
  if (message->number > round.number) enter(step, message->number);
  const bool is_current = message->number == round.number;
  if (is_current) {
    if (round.tally.join(message->entries)) note_change(step);
    link.known_version = round.tally.is_news_to(message->entries) ? 0 : round.version;
  }
  link.owes_reply = message->want_reply || !is_current;
  return never;
}

// Returns when to check again.
Micros send_tally(Step& step, const Peer& peer) {
  const Replica::Round& round = step.replica.round;
  Progress& progress = step.progress(peer);
  Progress::Round& link = progress.round;
  const Micros timeout = pause(step, std::max(step.node.peers.resend_after(peer), 2 * pace(step)));
  const bool is_back = link.sent_at < peer.alive_since;
  const bool is_new = link.sent_version != round.version;
  const Micros turn = link.sent_at + pace(step);
  if (is_new && !link.owes_reply && !is_back && turn > step.now())
    return turn + (soon(step) - step.now());
  const bool is_known = link.known_version == round.version;
  const bool is_repeated =
      !is_known && !is_new && (is_back || link.sent_at + timeout <= step.now());
  if (std::exchange(link.owes_reply, false) || is_new || is_repeated) {
    link.sent_version = round.version;
    link.sent_at = step.now();
    transport::Census message{step.replica.name, round.number, roster(step).hash,
                              round.tally.entries()};
    message.want_reply = is_repeated;
    if (progress.may_lack_retired(step.document)) {
      message.applied = step.document.clock();
      message.retired = step.document.retired_hash();
    } else {
      message.applied = progress.durable().lacks_of(step.document.clock());
    }
    step.send(peer, std::move(message), step.replica.log.barrier);
  }
  return is_known ? never : std::max(link.sent_at + timeout, soon(step));
}

}  // namespace

void want(Step& step, Micros when) {
  Replica::Round& round = step.replica.round;
  const Micros after_start =
      step.context().started_at + pause(step, step.options().forget_after / failed_rounds_max);
  round.wanted_at = std::max({when, round.allowed_at, after_start});
  if (round.tally.is_over())
    schedule::round_by(step, std::max(round.wanted_at, step.now() + Micros{1}));
}

std::vector<std::string> run_since(Step& step, Micros since) {
  Replica::Round& round = step.replica.round;
  const Roster& members = roster(step);
  if (round.result && round.result->confirmed_at >= since) return {};
  if (round.tally.is_over() && round.number < transport::census_number_max)
    enter(step, round.number + 1);
  std::vector<std::string> awaited;
  for (std::size_t place = 0; place < members.names.size(); ++place) {
    if (round.tally.waits_for(place)) awaited.push_back(members.names[place]);
  }
  if (!awaited.empty()) return awaited;
  awaited = members.names;  // between two phases
  std::erase(awaited, step.options().name);
  return awaited;
}

void on_tally(Step& step, const Peer& peer, transport::Census& message) {
  Progress::Round& link = step.progress(peer).round;
  link.number = message.number;
  std::unique_ptr<transport::Census>& pending = link.pending;
  // A replica that is always slightly behind would never catch up with the newest clock.
  const bool is_repeated = pending && pending->number == message.number &&
                           pending->members == message.members &&
                           pending->entries == message.entries &&
                           step.document.seen_there(pending->applied, pending->retired);
  if (!is_repeated) pending = std::make_unique<transport::Census>(std::move(message));
  schedule::round_by(step, soon(step));
}

void on_absence(Step& step, const Peer& peer) {
  step.replica.round.was_absent = true;
  step.progress(peer).round.absent_since = step.now();
  if (!step.replica.round.tally.is_over()) schedule::round_by(step, soon(step));
  schedule::collection(step);
}

void on_contact(Step& step, const Peer& peer) {
  const bool knows_all = step.progress(peer).round.known_version == step.replica.round.version;
  if (!knows_all) schedule::round_by(step, soon(step));
}

void on_members_changed(Step& step, const std::vector<std::string>& before) {
  Replica::Round& round = step.replica.round;
  if (!roster(step).self) {
    round.number = 0;
    round.tally = {};
    return;
  }
  const bool was_over = round.tally.is_over();
  round.tally.change_members(before, roster(step).names);
  if (!was_over) note_change(step);
  schedule::round_by(step, soon(step));  // a pending tally may have waited for these members
}

void tick(Step& step) {
  Replica::Round& round = step.replica.round;
  if (round.due > step.now()) return;
  const auto& peers = step.node.peers.all();
  Micros next = never;
  for (const Peer& peer : peers) next = std::min(next, take_pending(step, peer));
  if (round.tally.is_over() && round.wanted_at <= step.now()) {
    round.wanted_at = never;
    if (round.number < transport::census_number_max) enter(step, round.number + 1);
  }
  for (const Peer& peer : peers) next = std::min(next, excuse(step, peer));
  while (round.tally.may_advance() && shut_out_others(step)) {
    round.tally.advance();
    round.phase_began = step.now();
    note_change(step);
  }
  if (round.tally.may_advance()) next = soon(step);
  if (round.tally.is_over()) next = std::min(next, round.wanted_at);
  for (const Peer& peer : peers) {
    if (round.number > 0 && takes_part(step, peer)) next = std::min(next, send_tally(step, peer));
  }
  round.due = std::min(next, check_stall(step));
}

bool is_known_to_lack(Step& step, const std::string& node, const Dot& write) {
  if (node == step.options().name) return false;
  const Peer* peer = step.node.peers.find(node);
  if (peer != nullptr && step.replica.is_absent_at(*peer)) {
    const Micros since = step.progress(*peer).round.absent_since;
    return !step.holders.has_overlay() || !peer->policy.is_within_cluster() ||
           (peer->sync.has_member_list && absence_certain_at(step, *peer, since) <= step.now());
  }
  if ((peer != nullptr && peer->alive) || !roster(step).self) return false;
  Replica::Round& round = step.replica.round;
  const bool is_covered =
      round.result && (round.result->clock.get(write.replica) >= write.sequence ||
                       step.document.retired().includes(write));
  if (is_covered && std::ranges::binary_search(round.excused, node)) return true;
  if (is_covered && round.result_roster == roster(step).hash) return false;
  if (peer == nullptr && round.tally.is_over() && round.number < transport::census_number_max)
    enter(step, round.number + 1);
  return false;
}

bool is_in_use(const Step& step, const ReplicaId& id) {
  const Replica::Round& round = step.replica.round;
  const auto prefix = prefix_of(id);
  if (!std::ranges::binary_search(round.writers, prefix)) return false;
  if (!round.tally.is_complete()) return true;
  const auto has_moved_on = [&](const std::string& member, const ReplicaId& current) {
    const std::optional<std::size_t> place = roster(step).place_of(member);
    return place && round.tally.entries()[*place].writer == prefix && !current.is_nil() &&
           current != id;
  };
  return !has_moved_on(step.options().name, step.document.self()) &&
         std::ranges::none_of(step.node.peers.all(), [&](const Peer& peer) {
           const Progress* progress = step.replica.find(peer);
           return progress && peer.policy.primary && has_moved_on(peer.name, progress->writer);
         });
}

Micros vouches_until(const Step& step) {
  const Replica::Round& round = step.replica.round;
  if (!round.result || !roster(step).self) return Micros{0};
  if (round.unanswered_since == never) return never;
  return round.unanswered_since + step.options().member_away_after;
}

bool has_long_waited_for(const Step& step, const std::string& member) {
  const Replica::Round& round = step.replica.round;
  if (round.unanswered_since > step.now() - step.options().member_away_after) return false;
  const std::optional<std::size_t> place = roster(step).place_of(member);
  return place && round.tally.waits_for(*place);
}

}  // namespace rejoin::node::rounds
