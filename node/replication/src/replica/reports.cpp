#include "replica/reports.h"

#include <algorithm>

#include "replica/staleness.h"

namespace rejoin::node::reports {

namespace {

constexpr Micros waiting_age_max = std::chrono::seconds(10);
constexpr Micros pause_without_room = std::chrono::minutes(1);
constexpr int announcement_intervals = 4;

transport::Currency currency_for(Step& step, const Peer& peer) {
  Progress& progress = step.progress(peer);
  transport::Currency currency;
  if (peer.policy.adopts_stability) currency.stable = step.replica.garbage.stable.clock();
  if (!step.is_leaf()) {
    if (staleness::awaits_all_hubs(step, peer))
      currency.synced_at = staleness::complete_until(step);
    return currency;
  }
  const Replica::Staleness& own = step.replica.staleness;
  if (peer.policy.trusted ? !staleness::is_level(step, peer) : !own.is_provisional) {
    currency.synced_at = static_cast<std::uint64_t>(own.synced_at);
  }
  currency.needs_rebase = staleness::wants_rebase(step, peer);
  std::optional<staleness::Millis>& asked_at = progress.staleness.asked_at;
  const bool is_under_way =
      progress.transfer.incoming || progress.reconciliation.incoming || step.replica.copy.incoming;
  if (!currency.needs_rebase || !asked_at || !is_under_way) {
    asked_at = currency.needs_rebase ? staleness::synced_at(step, peer) : std::nullopt;
  }
  return currency;
}

bool is_receiving(const Step& step) {
  return std::ranges::any_of(step.node.peers.all(), [&](const Peer& peer) {
    const Progress* progress = step.replica.find(peer);
    return progress && progress->transfer.incoming &&
           step.now() - progress->transfer.incoming->progress_at() < step.options().resend_after;
  });
}

void report_gap(Step& step, const Peer& peer) {
  Progress::Reports& state = step.progress(peer).reports;
  const Micros interval = step.options().gap_report_interval;
  if (is_receiving(step)) {  // the transfer will fill the gap
    state.gap_due = step.now() + step.options().resend_after;
  } else if (state.gap_reported_at >= Micros{0} && step.now() - state.gap_reported_at < interval) {
    state.gap_due = std::min(state.gap_due, state.gap_reported_at + interval);
  } else {
    state.gap_reported_at = step.now();
    send(step, peer, false, true);
    state.gap_due = std::min(state.gap_due, step.now() + step.node.peers.resend_after(peer));
  }
  step.wake_by(state.gap_due);
}

Micros next_turn_to_ask(const Step& step) {
  return std::max(step.replica.catch_up.asked_until,
                  step.now() + step.options().gap_report_interval);
}

}  // namespace

void send(Step& step, const Peer& peer, bool want_reply, bool gap) {
  const Replica& replica = step.replica;
  Progress& progress = step.progress(peer);
  progress.reports.is_deferred =
      !gap && is_deferred(step, step.node.log, peer, replica.log.barrier);
  if (progress.reports.is_deferred) step.tell_link(peer, LinkEffect::Kind::defer_round);
  // A report makes the peer send again what was refused.
  if (progress.reports.is_deferred || replica.is_frozen() ||
      (step.context().room.is_short(replica.name) &&
       !step.limit(peer, "no room ", pause_without_room))) {
    progress.reports.asked_at = Micros{-1};
    return;
  }
  progress.acks.sent = replica.durable_clock();
  progress.acks.sent.share(replica.shared_clock);
  step.send(peer,
            transport::ClockReport{.space = replica.name,
                                   .applied = step.document.clock(),
                                   .durable = replica.durable_clock(),
                                   .state = step.document.hash(),
                                   .want_reply = want_reply,
                                   .gap = gap,
                                   .retired = step.document.retired_hash(),
                                   .puzzled = progress.is(Progress::State::opaque),
                                   .writer = step.document.self(),
                                   .currency = currency_for(step, peer)},
            replica.log.barrier);
}

// An untrusted peer neither waits for a turn nor takes one.
bool is_catching_up_from_other(const Step& step, const Peer& peer) {
  if (!peer.policy.trusted) return false;
  const Replica::CatchUp& turn = step.replica.catch_up;
  if (turn.asked_until > step.now() && turn.source != peer.slot) return true;
  const Micros active_since = step.now() - 2 * step.options().resend_after;
  return std::ranges::any_of(step.node.peers.all(), [&](const Peer& other) {
    const Progress* progress = other.slot == peer.slot ? nullptr : step.replica.find(other);
    if (progress == nullptr) return false;
    const auto& transfer = progress->transfer.incoming;
    const auto& sketch = progress->reconciliation.incoming;
    return (transfer && transfer->progress_at() > active_since) ||
           (sketch && sketch->progress_at > active_since);
  });
}

bool ask(Step& step, const Peer& peer) {
  Progress::Reports& state = step.progress(peer).reports;
  state.is_queued = is_catching_up_from_other(step, peer);
  if (state.is_queued) {
    step.wake_by(next_turn_to_ask(step));
    return false;
  }
  const Micros timeout = step.node.peers.resend_after(peer);
  if (state.asked_at >= Micros{0} && step.now() - state.asked_at < timeout) return false;
  state.asked_at = step.now();
  if (peer.policy.trusted) {
    step.replica.catch_up.source = peer.slot;
    step.replica.catch_up.asked_until = step.now() + timeout;
  }
  send(step, peer, true);
  return state.asked_at >= Micros{0};
}

void ask_again(Step& step, const Peer& peer) {
  step.progress(peer).reports.asked_at = Micros{-1};
  ask(step, peer);
}

void note_gap(Step& step, const Peer& peer, bool is_certain) {
  if (is_certain) return report_gap(step, peer);
  // The missing writes are those of another node, whose own messages may be on their way.
  Micros& due = step.progress(peer).reports.gap_due;
  if (due == never)
    due = step.now() + step.options().gap_report_interval + peer.round_trip.estimate();
}

// A restart of either node loses pending announcements of retired ids. The node whose clock may
// still contain such ids therefore requests a report.
void on_peer_up(Step& step, const Peer& peer) {
  const CoreOptions& options = step.options();
  const std::size_t writers =
      std::max(step.holders.roster().names.size(), options.peers.size() + 1);
  Progress::Reports& state = step.progress(peer).reports;
  if (!std::exchange(state.was_greeted, true) && step.document.clock().size() > writers) {
    state.announce_at = step.now();
  }
  if (state.announce_at != never) step.wake_by(step.now());
}

// As a request, because so late an answer would distort the peer's round-trip time.
void send_deferred(Step& step, const Peer& peer) {
  const Progress* progress = step.replica.find(peer);
  if (progress && progress->reports.is_deferred && step.replica.is_shared_with(peer)) {
    send(step, peer, true);
  }
}

Micros tick(Step& step, const Peer& peer) {
  Progress::Reports& state = step.progress(peer).reports;
  if (state.gap_due <= step.now()) {
    state.gap_due = never;
    if (!step.replica.waiting.empty()) report_gap(step, peer);
  }
  if (state.is_queued) ask(step, peer);
  // An announcement is repeated until a report shows that the peer knows.
  if (state.announce_at <= step.now()) {
    state.announce_at = step.now() + announcement_intervals * step.options().exchange_interval;
    send(step, peer, true);
  }
  return std::min(
      {state.gap_due, state.announce_at, state.is_queued ? next_turn_to_ask(step) : never});
}

Micros expire_waiting_events(Step& step) {
  WaitingEvents& waiting = step.replica.waiting;
  if (waiting.empty()) return never;
  Micros& due = step.replica.catch_up.expire_waiting_at;
  if (due <= step.now()) {
    const Micros oldest = waiting.drop_older_than(step.now() - waiting_age_max);
    due = oldest == never ? never : oldest + waiting_age_max + Micros(1);
  } else if (due == never) {
    due = step.now() + waiting_age_max;
  }
  return due;
}

}  // namespace rejoin::node::reports
