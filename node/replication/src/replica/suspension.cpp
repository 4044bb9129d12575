#include "replica/suspension.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/field_codec.h"
#include "host/hosting.h"
#include "replica/expiry.h"
#include "replica/machine.h"
#include "replica/peer_reports.h"
#include "replica/schedule.h"

namespace rejoin::node::suspension {

namespace {

// The part of a memo that any process can use. A candidate is a fact about the past, and a restart
// only makes it look younger.
struct Lasting {
  StableClock stable;
  Clock mark;
  Micros ask_at = never;
  Clock depended_on;  // only these ids can be retired

  template <class Codec>
  void transcode(Codec& codec) {
    codec(stable, mark, ask_at, depended_on);
  }
};

struct SavedEntry : Tally::Entry {
  template <class Codec>
  void transcode(Codec& codec) {
    codec(round, writer, incarnation);
  }
};

// The part that holds only in the process that saved it.
struct Volatile {
  Replica::Writer writer;
  std::vector<std::string> confirmed_by;
  std::optional<Clock> inheritance;
  Replica::Round round;
  std::vector<SavedEntry> tally;

  template <class Codec>
  void transcode(Codec& codec) {
    codec(writer.has_loaded_id, writer.awaits_rights, writer.in_doubt, confirmed_by, inheritance);
    codec(round.number);
    if (round.number == 0) return;
    codec(tally, round.entered, round.phase_began, round.stalls_at, round.allowed_at,
          round.unanswered_since, round.result, round.is_result_new, round.writers,
          round.result_roster, round.excused);
  }
};

void resume_round(Step& step, Volatile& saved, bool has_same_members) {
  const std::optional<std::size_t> self = step.holders.roster().self;
  if (saved.round.number == 0 || !self) return;
  Replica::Round& round = step.replica.round = std::move(saved.round);
  round.version = 1;
  // Otherwise the round fails, which any member may decide.
  if (has_same_members) round.tally = Tally({saved.tally.begin(), saved.tally.end()}, *self);
  schedule::round_by(step, step.now());
}

void resume_writer(Step& step, Volatile& saved) {
  step.replica.writer = std::move(saved.writer);
  step.replica.writer.confirmed_by = {saved.confirmed_by.begin(), saved.confirmed_by.end()};
  if (saved.inheritance) restore_inheritance(step.document, *std::move(saved.inheritance));
}

void restore_clocks(Step& step, const Peer& peer, const PartialCopy& known) {
  if (known.state == Progress::State::streaming) step.advance(peer, Progress::Input::report);
  Progress& progress = step.progress(peer);
  progress.expect_takeover({});
  progress.learn(known.applied, step.document);
  progress.learn_durable(known.durable, step.document);
  // They count as sent long ago, or a replica that wakes briefly would never resend them.
  const Micros timeout = step.node.peers.resend_after(peer);
  for (const auto& [writer, last] : known.sent)
    progress.delivery.mark_sent({writer, last}, step.now() - 2 * timeout, timeout);
}

// A dormant replica could neither relay nor resend them.
bool may_need_recent_events(const Step& step, const Peer& peer, const Progress& progress) {
  const RecentEvents& recent = step.replica.recent;
  if (recent.begin_number() == recent.end_number() || !step.replica.is_shared_with(peer))
    return false;
  const Micros age = step.now() - recent.entry(recent.end_number() - 1).arrived;
  return age < 2 * step.node.peers.resend_after(peer) && !progress.has(step.document.clock());
}

bool is_exchanging(const Step& step, const Peer& peer) {
  const Progress* progress = step.replica.find(peer);
  if (progress == nullptr) return false;
  if (progress->is_sending() || progress->transfer.incoming || progress->reconciliation.incoming)
    return true;
  if (!peer.alive) return false;
  if (may_need_recent_events(step, peer, *progress)) return true;
  const ReportWindow& queues = peer.sync.reports;
  const Micros asked_at = progress->reports.asked_at;
  return progress->staleness.is_stale || progress->reports.is_queued ||
         queues.differing.spaces.contains(step.replica.id) ||
         queues.blocked.spaces.contains(step.replica.id) ||
         (asked_at >= Micros{0} && step.now() - asked_at < step.node.peers.resend_after(peer));
}

}  // namespace

bool is_busy(const Step& step) {
  const Replica& replica = step.replica;
  return replica.is_leaving || !replica.devices.empty() || !replica.waiting.empty() ||
         (replica.expiry.is_sweeping && replica.expiry.collect_at != never) ||
         replica.copy.incoming || replica.copy.patch || replica.copy.shortage ||
         !replica.copy.repair_from.empty() || replica.repair ||
         std::ranges::any_of(step.node.peers.all(),
                             [&](const Peer& peer) { return is_exchanging(step, peer); });
}

void prepare(Step& step) {
  Replica& replica = step.replica;
  const auto run_now = [&](Micros& due) {
    if (due != never) due = step.now();
  };
  replica.garbage.is_unloading = true;
  replica.garbage.review_at = step.now();
  run_now(replica.garbage.retire_at);
  run_now(replica.count_held_at);
  run_now(replica.review_debts_at);
  run_now(replica.hold_orphans_at);
  for (const Peer& peer : step.node.peers.all()) {
    if (Progress* progress = replica.find(peer)) run_now(progress->acks.due_at);
  }
  machine::tick(step);
  run_now(replica.round.due);  // the review may have cancelled the next round
  machine::tick(step);
  if (replica.log.bytes > 0 || step.document.dirty_count() > 0) step.checkpoint();
}

void cancel(Step& step) {
  if (std::exchange(step.replica.garbage.is_unloading, false)) schedule::collection(step);
}

bool is_waiting(const Step& step) {
  const Replica& replica = step.replica;
  const auto is_uninformed = [&](const Peer& peer) {
    if (peer.incarnation == 0 || !step.holders.roster().place_of(peer.name) ||
        !replica.is_shared_with(peer)) {
      return false;
    }
    const PeerMemo memo = save_peer(step, peer);
    return memo.awaits_announcement || (replica.round.number > 0 && !memo.knows_round);
  };
  const bool has_garbage = schedule::awaits_stability(step) || step.document.remembers_removals();
  const bool misses_member = replica.garbage.away_at != never;
  return (has_garbage && replica.deadline == never) || misses_member ||
         !replica.round.tally.is_over() ||
         std::ranges::any_of(step.node.peers.all(), is_uninformed);
}

PeerMemo save_peer(const Step& step, const Peer& peer) {
  using enum Progress::State;
  PeerMemo memo;
  Progress* progress = step.replica.find(peer);
  if (progress == nullptr) return memo;
  const Replica::Round& round = step.replica.round;
  memo.is_in_round = round.number > 0 && progress->round.number == round.number;
  memo.knows_round = round.number > 0 && progress->round.known_version == round.version;
  memo.awaits_announcement = progress->reports.announce_at != never;
  memo.was_greeted = progress->reports.was_greeted;
  if (progress->is(absent)) memo.absent_since = progress->round.absent_since;
  const bool takes_events = !progress->is(opaque) && !progress->must_take_over(step.document);
  if (progress->is(absent) ||
      (takes_events && progress->durable().includes(step.document.clock()))) {
    memo.copy = progress->state();
  } else if (takes_events) {
    memo.partial = {progress->state(), *progress->applied(), *progress->durable(),
                    *progress->delivery.sent()};
  }
  return memo;
}

std::string save(Step& step, Micros time_offset) {
  const Replica& replica = step.replica;
  Lasting lasting{replica.garbage.stable, replica.garbage.mark, replica.garbage.ask_at,
                  depended_on(step.document)};
  Volatile rest{replica.writer,
                {replica.writer.confirmed_by.begin(), replica.writer.confirmed_by.end()},
                inheritance(step.document),
                replica.round,
                {}};
  for (const Tally::Entry& entry : replica.round.tally.entries()) rest.tally.push_back({entry});
  std::string bytes;
  FieldWriter(bytes, time_offset)(lasting, rest);
  return bytes;
}

void resume(Step& step, StoredSpace& stored, const Memo& memo) {
  Replica& replica = step.replica;
  machine::on_load(step, stored);
  Lasting lasting;
  Volatile rest;
  FieldReader reader(memo.bytes, memo.time_offset);
  reader(lasting);
  if (reader.ok()) {
    replica.garbage.stable = std::move(lasting.stable);
    replica.garbage.mark = std::move(lasting.mark);
    replica.garbage.ask_at = lasting.ask_at;
    restore_depended_on(step.document, lasting.depended_on);
    replica.garbage.is_new = !replica.garbage.stable.clock().empty();
  }
  if (memo.is_of_this_process) reader(rest);
  if (reader.ok() && memo.is_of_this_process) {
    resume_writer(step, rest);
    resume_round(step, rest, memo.has_same_members);
  }
  if (replica.writer.awaits_rights)
    step.effects.cluster.emplace_back(cluster_effect::ReviewWriter{});
  schedule::retirement(step);
  schedule::collection(step);

  expiry::on_change(step);
  if (!replica.expiry.is_active) return;
  replica.expiry.collect_from = step.context().started_at + step.options().exchange_interval;
  expiry::plan(step);
}

void resume_peer(Step& step, const Peer& peer, const PeerMemo& memo) {
  using enum Progress::State;
  Progress& progress = step.progress(peer);
  const Replica::Round& round = step.replica.round;
  progress.round.sent_version =
      round.version;  // so that it is repeated, with a request for a reply
  if (memo.knows_round) progress.round.known_version = round.version;
  if (memo.is_in_round) progress.round.number = round.number;
  progress.reports.was_greeted = memo.was_greeted;
  if (memo.awaits_announcement) step.wake_by(progress.reports.announce_at = step.now());
  if (memo.copy == absent) {
    peer_reports::on_absence(step, peer);
    progress.round.absent_since = std::min(memo.absent_since, step.now());
  } else if (memo.copy == in_sync) {
    peer_reports::restore_agreement(step, peer);
  } else if (memo.copy) {
    const Clock& clock = step.document.clock();
    restore_clocks(step, peer, {*memo.copy, clock, clock, {}});
  } else if (memo.partial) {
    restore_clocks(step, peer, *memo.partial);
  }
}

}  // namespace rejoin::node::suspension
