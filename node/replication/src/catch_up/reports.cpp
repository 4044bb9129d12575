#include "catch_up/reports.h"

#include <algorithm>
#include <utility>

#include "broadcast/broadcast.h"
#include "catch_up/catch_up.h"
#include "catch_up/exchange.h"
#include "catch_up/report_queue.h"
#include "changes.h"
#include "fleet/devices.h"
#include "fleet/rebases.h"
#include "garbage/collection.h"
#include "garbage/retirement.h"
#include "membership/interest.h"
#include "peers/holdings.h"
#include "peers/identities.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "sending/sender.h"
#include "space/own_ids.h"
#include "space/room.h"
#include "space/sync_window.h"
#include "timers.h"
#include "transfers/transfers.h"

namespace rejoin::node {

namespace {
// A peer whose digest differs so often in a row, while its reports do not, is asked more rarely.
constexpr int unmatched_max = 10;
constexpr Micros unmatched_pause = std::chrono::minutes(1);
constexpr Micros waiting_age_max = std::chrono::seconds(10);
// The second puzzled report makes the peer send its state. The peer answers each one, so further
// replies would never end.
constexpr int unrequested_replies_max = 2;
}  // namespace

// ---- Asking ----

bool Reports::is_catching_up_from_other(const SpaceReplica& space, const Peer& peer) const {
  if (peer.is_device) return false;
  const Space& state = spaces_[space];
  return (state.asked_until > now() && state.asked_slot != peer.slot) ||
         uses_.transfers.is_receiving_from_other(space, peer);
}

bool Reports::ask(SpaceReplica& space, const Peer& peer) {
  Link& link = links_.at(space, peer);
  if (is_catching_up_from_other(space, peer)) {
    link.deferred = true;
    uses_.timers.hurry(space,
                       std::max(spaces_[space].asked_until, now() + options().gap_report_interval));
    return false;
  }
  link.deferred = false;
  const Micros patience = uses_.peers.resend_after(peer);
  if (link.asked_at >= Micros{0} && now() - link.asked_at < patience) return false;
  link.asked_at = now();
  if (!peer.is_device) {  // which must not keep this node from asking members
    spaces_[space].asked_slot = peer.slot;
    spaces_[space].asked_until = now() + patience;
  }
  send(space, peer, true);
  return link.asked_at >= Micros{0};
}

void Reports::ask_again(SpaceReplica& space, const Peer& peer) {
  links_.at(space, peer).asked_at = Micros{-1};
  ask(space, peer);
}

void Reports::send(SpaceReplica& space, const Peer& peer, bool want_reply, bool gap) {
  Link& link = links_.at(space, peer);
  link.is_put_off = !gap && uses_.window.puts_off(peer, space.gate());
  if (link.is_put_off || !uses_.room.may_report(space, peer)) {
    link.asked_at = Micros{-1};
    return;
  }
  uses_.broadcast.note_reported(space, peer);
  const Document& document = space.document;
  uses_.sender.send(
      peer,
      transport::ClockReport{space.name, document.clock(), space.durable_part(), document.hash(),
                             want_reply, gap, 0, document.retired_hash(),
                             links_.at(space, peer).puzzling, document.self(),
                             uses_.rebases.currency_for(space, peer)},
      space.gate());
}

// As questions: an answer that comes so late would count as a round trip.
void Reports::make_up(const Peer& peer) {
  for (SpaceReplica* space : uses_.peers.spaces_of(peer)) {
    const Link* link = links_.find(*space, peer);
    if (link && link->is_put_off && uses_.visibility.hears(peer, *space)) send(*space, peer, true);
  }
}

// ---- Answering ----

// A stale leaf discards all writes until it asks for a state to rebase on.
bool Reports::takes_writes(const SpaceReplica& space, const Peer& peer,
                           const transport::ClockReport& message) const {
  return message.currency.needs_rebase || !uses_.rebases.is_stale_leaf(space, peer);
}

void Reports::on_report(const Peer& peer, const transport::ClockReport& message) {
  SpaceReplica* found = uses_.visibility.find_for(peer, message.space);
  if (!found) return uses_.interest.tell_absent(peer, message.space);
  SpaceReplica& space = *found;
  if (!message.applied.includes(message.durable)) {
    return context_.malformed(peer.name, message.space,
                              "it reports more durable writes than applied writes");
  }
  uses_.exchange.set_lacks(space, peer, false);
  uses_.report_queue.note_report(space, peer, !message.want_reply && !message.gap);
  OwnIds& own_ids = uses_.own_ids;
  const ReplicaId self = space.document.self();
  const bool is_heir = !message.writer.is_nil() && message.writer.is_kin_of(self);
  if ((message.writer == self || (is_heir && own_ids.is_in_doubt(space))) &&
      !own_ids.give_up(space, peer)) {
    return;
  }
  // Nothing that a reader claims changes this replica.
  const bool only_reads = uses_.devices.only_reads(peer, space.name);
  if (!only_reads && !own_ids.allows(space, peer, message.applied.get(space.document.self()))) {
    return;
  }
  Holding& holding = uses_.holdings.at(space, peer);
  holding.set_writes_as(message.writer);
  // A stale leaf sends nothing before it has rebased.
  const bool may_send = !only_reads && (is_rebasing_leaf() || message.currency.synced_at == 0);
  std::optional<Retirement::Told> told = uses_.retirement.understand(space, message, may_send);
  const bool is_comparable = told && !told->lacks_retired;
  uses_.rebases.note_report(space, peer, message, is_comparable ? &told->applied : nullptr);
  if (!told) return on_puzzling_report(space, peer, message);
  // It takes nothing less than the state, like a peer that lacks writes of a retired id.
  if (message.currency.needs_rebase) told->lacks_retired = true;
  Link& link = links_.at(space, peer);
  link.puzzling = false;
  const bool holds_more = std::ranges::any_of(told->applied, [&](const auto& entry) {
    return entry.first.is_kin_of(space.document.self()) &&
           entry.second > space.document.seen(entry.first);
  });
  if (holds_more) {
    own_ids.withdraw_confirmation(space, peer);
  } else {
    own_ids.confirm(space, peer, message.durable);
  }

  // One that does not understand us must be told what we leave out, too.
  holding.set_may_lack_retired(told->lacks_retired || !told->durable || message.puzzled);
  if (holding.may_lack_retired()) uses_.exchange.doubt(space, peer);
  holding.learn(told->applied, space.document);
  holding.set_known();
  uses_.broadcast.spare_what_is_there(space, peer);
  if (told->durable) uses_.broadcast.note_durable_there(space, peer, *told->durable);
  if (!told->lacks_retired) {
    if (told->applied == space.document.clock()) {
      compare_states(space, peer, message, told->durable);
    }
    if (told->durable) {
      uses_.collection.note_kept(space, peer, *told->durable);
    }
  }
  uses_.changes.progressed(space);
  if (!message.want_reply && !message.gap) note_answer(space, peer, told->applied);
  if (!told->lacks_retired) uses_.transfers.note_shown(space, peer, told->applied);

  // One that does not understand us can join nothing less than the whole state. But it may come to
  // understand our answer.
  link.puzzled_reports = message.puzzled ? link.puzzled_reports + 1 : 0;
  if (told->lacks_retired || link.puzzled_reports > 1) {
    if (takes_writes(space, peer, message)) uses_.catch_up.hand_over(space, peer, told->applied);
  } else if (!message.puzzled && takes_writes(space, peer, message)) {
    uses_.catch_up.give(space, peer, told->applied, message.gap);
  }
  const bool is_puzzled = message.puzzled && !uses_.transfers.is_sending(space, peer);
  if (!told->lacks_retired) {
    // A hub decides by itself what is stable.
    if ((!peer.is_device || is_device()) && uses_.rebases.is_level(space, peer)) {
      uses_.retirement.retire_what_is_retired_there(space, message.applied, told->applied);
    }
    uses_.retirement.note_what_is_named(space, peer, message.applied);
  }
  if (is_puzzled || (message.want_reply && !is_catching_up_from_other(space, peer))) {
    send(space, peer, false);
  }
}

void Reports::compare_states(SpaceReplica& space, const Peer& peer,
                             const transport::ClockReport& message,
                             const std::optional<Clock>& durable) {
  ++counters().certificate_checks;
  if (message.state != space.document.hash()) note_divergence(space, peer, message.state);
  const auto digest = uses_.exchange.current_digest(space);
  if (!durable || *durable != space.durable_part() || !digest) return;
  Link& link = links_.at(space, peer);
  if (std::exchange(link.equal_at, *digest) != *digest) link.unmatched = 0;
  if (std::exchange(link.differed, false)) ++link.unmatched;
}

void Reports::note_answer(SpaceReplica& space, const Peer& peer, const Clock& applied) {
  Link& link = links_.at(space, peer);
  if (link.asked_at < Micros{0}) return;
  uses_.peers.note_round_trip(peer, now() - link.asked_at);
  link.asked_at = Micros{-1};
  if (spaces_[space].asked_slot != peer.slot || !space.document.clock().includes(applied)) return;
  note_caught_up(space);  // it has nothing for us
  uses_.timers.hurry(space, now());
}

// Nobody knows more than the ids that it names. When it understands us as little, each of us gives
// the other the whole state; which says what it leaves out.
void Reports::on_puzzling_report(SpaceReplica& space, const Peer& peer,
                                 const transport::ClockReport& message) {
  Link& link = links_.at(space, peer);
  if (!std::exchange(link.puzzling, true)) link.unrequested_replies = 0;
  uses_.holdings.at(space, peer).set_may_lack_retired(true);
  uses_.exchange.doubt(space, peer);
  if ((message.puzzled || message.currency.needs_rebase) && takes_writes(space, peer, message)) {
    Clock known = Retirement::listed(space, message.applied);
    known.meet(space.document.clock());
    uses_.catch_up.hand_over(space, peer, known);
  }
  if (!message.want_reply && link.unrequested_replies == unrequested_replies_max) return;
  if (limit(peer, "puzzled " + space.name, options().gap_report_interval)) {
    if (!message.want_reply) ++link.unrequested_replies;
    send(space, peer, false);
  }
}

// ---- Gaps ----

void Reports::note_gap(SpaceReplica& space, const Peer& peer, bool is_certain) {
  if (is_certain) return report_gap(space, peer);
  Link& link = links_.at(space, peer);
  // Only writes of somebody else are missing, whose own messages may be under way.
  if (link.gap_due == never) {
    link.gap_due = now() + options().gap_report_interval + peer.round_trip.estimate();
  }
}

void Reports::report_gap(SpaceReplica& space, const Peer& peer) {
  Link& link = links_.at(space, peer);
  // While a transfer comes in, the gap is known and about to be filled.
  if (uses_.transfers.is_receiving(space)) {
    link.gap_due = now() + options().resend_after;
    return uses_.timers.hurry(space, link.gap_due);
  }
  const bool too_soon = link.gap_reported_at >= Micros{0} &&
                        now() - link.gap_reported_at < options().gap_report_interval;
  if (!too_soon) {
    link.gap_reported_at = now();
    send(space, peer, false, true);
  }
  const Micros again = too_soon ? link.gap_reported_at + options().gap_report_interval
                                : now() + uses_.peers.resend_after(peer);
  link.gap_due = std::min(link.gap_due, again);
  uses_.timers.hurry(space, link.gap_due);
}

Micros Reports::run(SpaceReplica& space, const Peer& peer) {
  Link& link = links_.at(space, peer);
  if (link.gap_due <= now()) {
    link.gap_due = never;
    if (!space.waiting.empty()) report_gap(space, peer);
  }
  Micros next = link.gap_due;
  if (!link.deferred) return next;
  if (is_catching_up_from_other(space, peer)) {
    next =
        std::min(next, std::max(spaces_[space].asked_until, now() + options().gap_report_interval));
  } else {
    ask(space, peer);
  }
  return next;
}

void Reports::rest(const SpaceReplica& space, const Peer& peer) {
  Link& link = links_.at(space, peer);
  link.gap_due = never;
  link.deferred = false;
}

Micros Reports::drop_what_waited_too_long(SpaceReplica& space) {
  if (space.waiting.empty()) return never;
  Micros& due = spaces_[space].waiting_due;
  if (due <= now()) {
    const Micros oldest = space.waiting.drop_older_than(now() - waiting_age_max);
    due = oldest == never ? never : oldest + waiting_age_max + Micros(1);
  } else if (due == never) {
    due = now() + waiting_age_max;
  }
  return due;
}

// ---- What never fits ----

bool Reports::may_come_to_match(const SpaceReplica& space, const Peer& peer) {
  Link& link = links_.at(space, peer);
  link.differed = true;
  if (link.equal_at != uses_.exchange.current_digest(space) || link.unmatched <= unmatched_max) {
    return true;
  }
  const std::string what =
      "its digests never match, although it reports the same state as this node";
  uses_.identities.note_flaw(peer, what);
  if (!limit(peer, "unmatched " + space.name, unmatched_pause)) return false;
  notice(
      Notice::Kind::never_matches, space.name, peer.name,
      what + "; it is an incompatible or faulty implementation, and is now polled once a minute");
  return true;
}

void Reports::note_agreement(const SpaceReplica& space, const Peer& peer) {
  links_.at(space, peer).deferred = links_.at(space, peer).puzzling = false;
}

void Reports::note_divergence(const SpaceReplica& space, const Peer& peer,
                              const StateHash& theirs) {
  if (peer.is_device) {  // it reports a real divergence itself
    return uses_.identities.note_flaw(peer, "it reports another state of '" + space.name + "'");
  }
  ++counters().divergences;
  Link& link = links_.at(space, peer);
  if (std::exchange(link.divergent_state, theirs) == theirs) return;
  if (!limit(peer, "diverged " + space.name, notice_interval)) return;
  notice(Notice::Kind::divergence, space.name, peer.name,
         "at clock " + space.document.clock().to_string() + " the local state hash is " +
             space.document.hash().to_string() + " and the peer's is " + theirs.to_string());
}

}  // namespace rejoin::node
