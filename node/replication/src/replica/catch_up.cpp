#include "replica/catch_up.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "host/hosting.h"
#include "host/paging.h"
#include "replica/copies.h"
#include "replica/plan.h"
#include "replica/push.h"
#include "replica/reconciliation.h"
#include "replica/staleness.h"
#include "replica/transfers.h"

namespace rejoin::node::catch_up {

namespace {

// `have` without the events that came from peers after `since`.
Clock without_news(const RecentEvents& recent, Clock have, Micros since) {
  for (std::uint64_t number = recent.end_number(); number-- > recent.begin_number();) {
    const RecentEvents::Entry& entry = recent.entry(number);
    if (entry.arrived <= since) break;
    if (!entry.event || entry.from == RecentEvents::from_here) continue;
    const ReplicaId& writer = entry.event->writer();
    have.set(writer, std::min(have.get(writer), entry.event->first() - 1));
  }
  return have;
}

// What the peer has or is about to get. Unset if that is everything.
std::optional<Clock> expected_at(Step& step, const Peer& peer, const Clock& reported,
                                 const Clock& have, bool gap) {
  const Micros timeout = step.node.peers.resend_after(peer);
  const Delivery& delivery = step.progress(peer).delivery;
  Clock base = reported;
  if (const KeptClock* resent = delivery.caught_up_since(step.now() - timeout)) base.join(*resent);
  if (!gap) {
    const bool was_lost =
        std::ranges::any_of(delivery.sent_long_ago(step.now(), timeout), [&](const auto& entry) {
          return std::min(entry.second, have.get(entry.first)) > base.get(entry.first);
        });
    if (!was_lost) base.join(delivery.sent());
    // Events that have just arrived from others are on their way to the peer too.
    const Micros since = step.now() - step.node.peers.relay_wait(peer);
    if (base.includes(without_news(step.replica.recent, have, since))) return std::nullopt;
  }
  if (base.includes(have)) return std::nullopt;
  return base;
}

PlanLimits plan_limits(const Step& step) {
  return {step.options().catchup_bytes_max, step.options().compare_from_bytes};
}

using Resume = std::function<void(Step&, const Peer&, bool has_slot)>;

// If ids are retired meanwhile, the peer must report again.
bool reads_first(Step& step, ReadAhead::Purpose purpose, const Peer& peer,
                 std::function<void(const Document&)> read, Resume resume) {
  auto resume_if_current = [retired = step.document.retired_hash(), resume = std::move(resume)](
                               Step& later, const Peer* to, bool has_slot) {
    if (later.document.retired_hash() == retired) resume(later, *to, has_slot);
  };
  return has_evicted(step.document) &&
         step.reads_first({purpose, &peer, std::move(read), std::move(resume_if_current)});
}

// For what plan() and copies::offer_if_needed() estimate.
bool reads_journal_first(Step& step, const Peer& peer, const Clock& reported, Resume resume) {
  const auto read = [reported,
                     limit = copies::delta_bytes_max(step, reported)](const Document& document) {
    if (total_bytes(document) > limit) (void)backlog_bytes(document, reported, limit);
    (void)document.delta_bytes_estimate(reported);
  };
  return reads_first(step, ReadAhead::Purpose::journal, peer, read, std::move(resume));
}

// A delta that was made by another thread is like one that has been on its way for that long.
void send_delta(Step& step, const Peer& peer, const Clock& reported, bool is_whole) {
  const auto made = std::make_shared<transfers::EncodedDelta>();
  const auto read = [made, reported, is_whole,
                     part_bytes = step.options().part_bytes](const Document& document) {
    *made = transfers::encode_state(document, is_whole ? nullptr : &reported, part_bytes);
  };
  const auto send = [made, read](Step& later, const Peer& to, bool has_slot) {
    if (later.progress(to).is_sending()) return;
    if (!has_slot) return later.tell_link(to, LinkEffect::Kind::needs_slot);
    if (made->bytes.empty()) read(later.document);
    transfers::start(later, to, std::move(*made));
  };
  const auto resume = [send, is_whole](Step& later, const Peer& to, bool has_slot) {
    if (staleness::may_send_writes(later, to, is_whole)) send(later, to, has_slot);
  };
  if (!reads_first(step, ReadAhead::Purpose::delta, peer, read, resume)) send(step, peer, true);
}

void start_transfer(Step& step, const Peer& peer, const Clock& reported, CatchUpMethod method,
                    bool has_slot) {
  if (copies::offer_if_needed(step, peer, reported, method != CatchUpMethod::delta)) return;
  if (!has_slot) return step.tell_link(peer, LinkEffect::Kind::needs_slot);
  if (method == CatchUpMethod::reconciliation) return reconciliation::start(step, peer);
  send_delta(step, peer, reported, method == CatchUpMethod::whole);
}

}  // namespace

void send_missing(Step& step, const Peer& peer, const Clock& reported, bool gap, bool has_slot) {
  if (!staleness::may_send_writes(step, peer)) return;
  const Document& document = step.document;
  Progress& progress = step.progress(peer);
  const Clock have = step.replica.sendable_clock();
  if (reported.includes(have) || progress.is_sending()) return;
  const bool has_queued_events = peer.flow.out.is_busy(Flow::events_of(step.replica.id)) &&
                                 !progress.has(progress.delivery.sent());
  if (!gap && has_queued_events) return;
  const std::optional<Clock> base = expected_at(step, peer, reported, have, gap);
  if (!base) return;

  Backlog backlog;
  backlog.has_anything = !reported.empty();
  if (!progress.must_take_over(document))
    backlog.events = step.replica.recent.bytes_beyond(*base, have);
  const bool are_few = backlog.events && *backlog.events <= few_event_bytes;
  if (!are_few && step.now() < progress.transfer.next_at) return;
  const auto resume = [reported, gap](Step& later, const Peer& to, bool is_free) {
    send_missing(later, to, reported, gap, is_free);
  };
  if (!are_few && reads_journal_first(step, peer, reported, resume)) return;
  progress.delivery.go_back_to(*base);
  backlog.allows_delta = [&] { return document.tells_since(reported); };
  backlog.delta = [&] { return document.delta_bytes_estimate(reported); };
  backlog.packed_delta = [&] {
    // Evicted cells are not loaded merely to compare sizes.
    return has_evicted(document) ? backlog.delta()
                                 : document.delta_since(reported).encoded().size();
  };
  CatchUpMethod method = plan(backlog, plan_limits(step));
  if (method == CatchUpMethod::events) {
    if (push::send_missing(step, peer, *base)) return;
    backlog.events.reset();  // they wait for the disk
    method = plan(backlog, plan_limits(step));
  }
  start_transfer(step, peer, reported, method, has_slot);
}

void send_state(Step& step, const Peer& peer, const Clock& reported, bool has_slot) {
  Progress& progress = step.progress(peer);
  if (!staleness::may_send_writes(step, peer, true)) return;
  if (progress.is_sending() || step.now() < progress.transfer.next_at) return;
  if (!has_slot) return step.tell_link(peer, LinkEffect::Kind::needs_slot);
  const auto resume = [reported](Step& later, const Peer& to, bool is_free) {
    send_state(later, to, reported, is_free);
  };
  if (reads_journal_first(step, peer, {}, resume)) return;
  progress.delivery.go_back_to(reported);
  Backlog backlog;
  backlog.lacks_retired = true;
  backlog.has_anything = !reported.empty();
  backlog.whole = [&] { return step.document.whole_bytes_estimate(); };
  start_transfer(step, peer, reported, plan(backlog, plan_limits(step)), has_slot);
}

}  // namespace rejoin::node::catch_up
