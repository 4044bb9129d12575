#include "replica/peer_reports.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "replica/catch_up.h"
#include "replica/collection.h"
#include "replica/copies.h"
#include "replica/currency.h"
#include "replica/ownership.h"
#include "replica/push.h"
#include "replica/repair.h"
#include "replica/reports.h"
#include "replica/retired_ids.h"
#include "replica/rounds.h"
#include "replica/staleness.h"
#include "replica/transfers.h"
#include "replica/writer.h"

namespace rejoin::node::peer_reports {

namespace {

using Input = Progress::Input;

// A peer whose digest differs this often in a row, while its reports do not, is asked more rarely.
constexpr int mismatches_max = 10;
constexpr Micros mismatch_pause = std::chrono::minutes(1);
// The second puzzled report makes the peer send its state. The peer answers each one, so further
// replies would never end.
constexpr int unrequested_replies_max = 2;

// ---- State hashes ----

void note_divergence(Step& step, const Peer& peer, const StateHash& theirs) {
  const std::string& space = step.replica.name;
  if (!peer.policy.trusted) {  // it reports a real divergence itself
    return step.tell_link(peer, LinkEffect::Kind::flaw, {},
                          "it reports another state of '" + space + "'");
  }
  ++step.counters().divergences;
  step.context().diverged_at = step.now();
  repair::on_divergence(step, peer, theirs);
  if (std::exchange(step.progress(peer).reports.divergent_state, theirs) == theirs) return;
  if (!step.limit(peer, "diverged ", notice_interval)) return;
  step.notice(Notice::Kind::divergence, space, peer.name,
              "at clock " + step.document.clock().to_string() + " the local state hash is " +
                  step.document.hash().to_string() + " and the peer's is " + theirs.to_string());
}

// The applied clocks are equal.
void check_state(Step& step, const Peer& peer, const StateHash& theirs,
                 const std::optional<Clock>& durable) {
  ++step.counters().certificate_checks;
  if (theirs != step.document.hash()) note_divergence(step, peer, theirs);
  const std::optional<StateHash>& digest = step.replica.cached_digest;
  if (!durable || *durable != step.replica.durable_clock() || !digest) return;
  Progress::Reports& state = step.progress(peer).reports;
  if (std::exchange(state.equal_at, *digest) != *digest) state.mismatches = 0;
  if (std::exchange(state.digest_differed, false)) ++state.mismatches;
}

// The digests differ. Returns false if they always do, although the reports are equal.
bool may_come_to_match(Step& step, const Peer& peer) {
  Progress::Reports& state = step.progress(peer).reports;
  state.digest_differed = true;
  if (state.equal_at != step.replica.digest() || state.mismatches <= mismatches_max) return true;
  const std::string what =
      "its digests never match, although it reports the same state as this node";
  step.tell_link(peer, LinkEffect::Kind::flaw, {}, what);
  if (!step.limit(peer, "unmatched ", mismatch_pause)) return false;
  step.notice(
      Notice::Kind::never_matches, step.replica.name, peer.name,
      what + "; it is an incompatible or faulty implementation, and is now polled once a minute");
  return true;
}

// ---- Reports ----

// Returns false if the report must be ignored.
bool check_writer(Step& step, const Peer& peer, const transport::ClockReport& message,
                  bool may_write) {
  const ReplicaId self = step.document.self();
  const bool is_heir = !message.writer.is_nil() && message.writer.is_kin_of(self);
  const bool is_rival = message.writer == self || (is_heir && step.replica.writer.in_doubt);
  if (is_rival && !writer::yield_id(step, peer)) return false;
  // Nothing that a reader claims changes this replica.
  return !may_write || writer::accepts_claim(step, peer, message.applied.get(step.document.self()));
}

// Writes of this node's lineage that are missing here may have spent its escrow rights.
void check_lineage(Step& step, const Peer& peer, const Clock& applied, const Clock& durable) {
  const Document& document = step.document;
  const bool holds_more = std::ranges::any_of(applied, [&](const auto& entry) {
    return entry.first.is_kin_of(document.self()) && entry.second > document.seen(entry.first);
  });
  if (holds_more) {
    step.replica.writer.confirmed_by.erase(peer.name);
  } else {
    writer::confirm(step, peer, durable);
  }
}

Clock missing_here(const Document& document, const Clock& reported) {
  constexpr std::size_t ids_max = 64;
  Clock missing;
  for (const auto& [writer, last] : reported) {
    if (last > document.seen(writer) && missing.size() < ids_max) missing.set(writer, last);
  }
  return missing;
}

// A stale leaf discards all writes until it asks for a state to rebase on.
bool takes_writes(const Progress& progress, const transport::ClockReport& message) {
  return message.currency.needs_rebase || !progress.staleness.is_stale;
}

// If neither side can interpret the other's clock, each sends its whole state, which lists the
// retired ids.
void on_opaque_report(Step& step, const Peer& peer, const transport::ClockReport& message,
                      bool has_slot) {
  Progress& progress = step.progress(peer);
  std::uint8_t& unrequested = progress.reports.unrequested_replies;
  if (!progress.is(Progress::State::opaque)) unrequested = 0;
  step.advance(peer, Input::opaque_report);
  if ((message.puzzled || message.currency.needs_rebase) && takes_writes(progress, message)) {
    Clock known = step.replica.without_retired(message.applied);
    known.meet(step.document.clock());
    catch_up::send_state(step, peer, known, has_slot);
  }
  if (!message.want_reply && unrequested == unrequested_replies_max) return;
  if (!step.limit(peer, "puzzled ", step.options().gap_report_interval)) return;
  if (!message.want_reply) ++unrequested;
  reports::send(step, peer, false);
}

void note_answer(Step& step, const Peer& peer, const Clock& applied) {
  const Micros asked_at = std::exchange(step.progress(peer).reports.asked_at, Micros{-1});
  if (asked_at < Micros{0}) return;
  step.tell_link(peer, LinkEffect::Kind::round_trip, step.now() - asked_at);
  Replica::CatchUp& turn = step.replica.catch_up;
  if (turn.source != peer.slot || !step.document.clock().includes(applied)) return;
  turn.asked_until = step.now();  // it has nothing to give, so the next peer may be asked
  step.wake_by(step.now());
}

void learn_clocks(Step& step, const Peer& peer, const transport::ClockReport& message,
                  const retired_ids::Report& report) {
  // A peer that cannot interpret this replica's clock must be sent the retired ids too.
  const bool is_partial = report.lacks_retired || !report.durable || message.puzzled;
  step.advance(peer, is_partial ? Input::partial_report : Input::report);
  step.progress(peer).learn(report.applied, step.document);
  push::note_received(step, peer, report.durable ? &*report.durable : nullptr);
  step.effects.has_progressed = true;
  if (!message.want_reply && !message.gap) note_answer(step, peer, report.applied);
  if (report.lacks_retired) return;
  ownership::on_report(step, peer, &report.applied);
  if (report.applied == step.document.clock())
    check_state(step, peer, message.state, report.durable);
  if (report.durable) collection::note_stored(step, peer, *report.durable);
  transfers::note_applied(step, peer, report.applied);
}

void exchange_retired_ids(Step& step, const Peer& peer, const Clock& named,
                          const Clock& interpreted) {
  if (!peer.policy.dependent && staleness::is_level(step, peer))
    retired_ids::follow(step, named, interpreted);
  const bool names_retired = std::ranges::any_of(
      named, [&](const auto& entry) { return step.document.retired().get(entry.first) != 0; });
  // A hub retires nothing on a device's word, so repeating the announcement would never end.
  const bool is_own_hub = step.is_device() && peer.policy.trusted;
  if (!names_retired || is_own_hub) step.progress(peer).reports.announce_at = never;
}

}  // namespace

void on_report(Step& step, const Peer& peer, const transport::ClockReport& message, bool has_slot) {
  const bool may_write = peer.policy.may_write(step.replica.name);
  if (!check_writer(step, peer, message, may_write)) return;
  Progress& progress = step.progress(peer);
  progress.writer = message.writer;
  progress.reports.heard_at = step.now();
  if (!peer.policy.trusted) progress.reports.ahead = missing_here(step.document, message.applied);

  // A stale leaf sends nothing before it has rebased.
  const bool may_send = may_write && (step.is_leaf() || message.currency.synced_at == 0);
  std::optional<retired_ids::Report> report = retired_ids::interpret(step, message, may_send);
  const Clock* applied = report && !report->lacks_retired ? &report->applied : nullptr;
  currency::on_report(step, peer, message, applied);
  repair::on_report(step, peer, message, applied);
  if (!report) return on_opaque_report(step, peer, message, has_slot);
  report->lacks_retired |= message.currency.needs_rebase;  // both take nothing less than the state
  check_lineage(step, peer, report->applied, message.durable);
  learn_clocks(step, peer, message, *report);

  // A puzzled peer may be able to interpret the reply, so it gets the state only the second time.
  progress.reports.puzzled = message.puzzled ? progress.reports.puzzled + 1 : 0;
  if (takes_writes(progress, message)) {
    if (report->lacks_retired || progress.reports.puzzled > 1) {
      catch_up::send_state(step, peer, report->applied, has_slot);
    } else if (!message.puzzled) {
      catch_up::send_missing(step, peer, report->applied, message.gap, has_slot);
    }
  }
  const bool is_still_puzzled = message.puzzled && !progress.is_sending();
  if (!report->lacks_retired) exchange_retired_ids(step, peer, message.applied, report->applied);
  if (is_still_puzzled || (message.want_reply && !reports::is_catching_up_from_other(step, peer))) {
    reports::send(step, peer, false);
  }
}

bool on_digest(Step& step, const Peer& peer, const transport::SpaceDigest& digest) {
  step.advance(peer, Input::contact);
  // A peer that only reads has nothing to give, and asks by itself.
  if (digest.clock != step.replica.digest()) {
    return peer.policy.may_write(step.replica.name) && may_come_to_match(step, peer);
  }
  ++step.counters().certificate_checks;
  digest.state == step.document.hash() ? on_agreement(step, peer)
                                       : note_divergence(step, peer, digest.state);
  return false;
}

void on_agreement(Step& step, const Peer& peer) {
  restore_agreement(step, peer);
  step.progress(peer).reports.heard_at = step.now();
  currency::on_agreement(step, peer);
}

void restore_agreement(Step& step, const Peer& peer) {
  Replica& replica = step.replica;
  const Clock& clock = step.document.clock();
  const Clock& durable = replica.durable_clock();
  Progress& progress = step.progress(peer);
  replica.digest();  // Step::note_clock() relies on it
  step.advance(peer, Input::agreement);
  progress.reports.is_queued = false;
  progress.reports.ahead = {};
  progress.learn(clock, step.document);
  progress.learn_durable(durable, step.document);
  step.effects.has_progressed = true;

  step.context().room.forget(replica.name);
  repair::on_agreement(step, peer);
  copies::on_agreement(step, peer);
  collection::note_stored(step, peer, durable);
  if (!progress.writer.is_kin_of(step.document.self())) writer::confirm(step, peer, durable);

  if (clock.size() < KeptClock::large) return;
  if (*replica.shared_clock != clock) replica.shared_clock = clock;
  progress.for_each_clock([&](KeptClock& kept) { kept.share(replica.shared_clock); });
}

void on_absence(Step& step, const Peer& peer) {
  ownership::on_report(step, peer, nullptr);
  // It has dropped the events that it was sent, and may open the space before they count as lost.
  step.progress(peer).delivery = {};
  step.progress(peer).sample = {};
  if (step.replica.is_absent_at(peer)) return;
  step.advance(peer, Input::absence);
  if (!peer.policy.trusted) return;
  rounds::on_absence(step, peer);
  step.effects.cluster.emplace_back(cluster_effect::SpaceAbsent{});
}

}  // namespace rejoin::node::peer_reports
