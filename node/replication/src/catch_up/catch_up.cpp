#include "catch_up/catch_up.h"

#include <algorithm>

#include "broadcast/broadcast.h"
#include "catch_up/comparisons.h"
#include "catch_up/report_queue.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "sending/sender.h"
#include "transfers/copies.h"
#include "transfers/transfers.h"

namespace rejoin::node {

// `have` without the events that came from peers after `since`.
Clock CatchUp::without_news(const SpaceReplica& space, Clock have, Micros since) const {
  const RecentEvents& recent = space.recent;
  for (std::uint64_t number = recent.end_number(); number-- > recent.begin_number();) {
    const RecentEvents::Entry& entry = recent.entry(number);
    if (entry.arrived <= since) break;
    if (!entry.event || entry.from == RecentEvents::from_here) continue;
    have.set(entry.event->writer(),
             std::min(have.get(entry.event->writer()), entry.event->first() - 1));
  }
  return have;
}

std::optional<Clock> CatchUp::missing_from(SpaceReplica& space, const Peer& peer,
                                           const Clock& reported, const Clock& have, bool gap) {
  const Micros patience = uses_.peers.resend_after(peer);
  const Delivery& delivery = uses_.broadcast.delivery(space, peer);
  // What is under way to it need not be sent again. A gap is proof that something was lost, and so
  // is that it lacks what was sent long ago.
  Clock base = reported;
  if (const KeptClock* resent = delivery.caught_up_since(now() - patience)) base.join(*resent);
  if (!gap) {
    const Clock& long_ago = delivery.sent_long_ago(now(), patience);
    const bool lost = std::ranges::any_of(long_ago, [&](const auto& entry) {
      return std::min(entry.second, have.get(entry.first)) > base.get(entry.first);
    });
    if (!lost) base.join(delivery.sent());
    // Nor what came here from others just now: it comes to the peer from them, too.
    const Micros since = now() - uses_.broadcast.relay_wait(peer);
    if (base.includes(without_news(space, have, since))) return std::nullopt;
  }
  if (base.includes(have)) return std::nullopt;
  return base;
}

void CatchUp::give(SpaceReplica& space, const Peer& peer, const Clock& reported, bool gap) {
  if (!uses_.visibility.may_send_writes(peer, space)) return;
  const Clock have = space.sendable_clock();
  if (reported.includes(have) || uses_.transfers.is_sending(space, peer)) return;
  // On its way. A gap proves that something before it was lost.
  if (!gap && uses_.sender.has_events_under_way(space, peer)) return;
  const std::optional<Clock> base = missing_from(space, peer, reported, have, gap);
  if (!base) return;
  Lack lack;
  lack.has_anything = !reported.empty();
  if (!uses_.holdings.at(space, peer).must_take_over()) {
    lack.events = space.recent.bytes_beyond(*base, have);
  }
  const bool are_few = lack.events && *lack.events <= few_event_bytes;
  if (!are_few && !uses_.transfers.may_begin(space, peer)) return;
  uses_.broadcast.delivery(space, peer).go_back_to(*base);
  const Document& document = space.document;
  lack.can_be_told = [&] { return document.tells_since(reported); };
  lack.delta = [&] { return document.delta_bytes_estimate(reported); };
  lack.packed_delta = [&] {
    // Evicted cells are not loaded merely to compare sizes.
    return has_evicted(document) ? lack.delta() : document.delta_since(reported).encoded().size();
  };
  const PlanLimits limits{options().catchup_bytes_max, options().compare_from_bytes};
  Way way = plan(lack, limits);
  if (way == Way::events) {
    if (uses_.broadcast.send_missing(space, peer, *base)) return;
    lack.events.reset();  // they wait for the disk
    way = plan(lack, limits);
  }
  transfer(space, peer, reported, way);
}

void CatchUp::hand_over(SpaceReplica& space, const Peer& peer, const Clock& reported) {
  if (!uses_.visibility.may_send_writes(peer, space, true)) return;
  if (uses_.transfers.is_sending(space, peer) || !uses_.transfers.may_begin(space, peer)) return;
  if (!uses_.transfers.make_room(peer)) return uses_.report_queue.add_blocked(space, peer);
  uses_.broadcast.delivery(space, peer).go_back_to(reported);
  Lack lack;
  lack.lacks_retired = true;
  lack.has_anything = !reported.empty();
  lack.whole = [&] { return space.document.whole_bytes_estimate(); };
  transfer(space, peer, reported,
           plan(lack, {options().catchup_bytes_max, options().compare_from_bytes}));
}

void CatchUp::transfer(SpaceReplica& space, const Peer& peer, const Clock& reported, Way way) {
  if (uses_.copies.offer_if_needed(space, peer, reported, way != Way::delta)) return;
  if (!uses_.transfers.make_room(peer)) return uses_.report_queue.add_blocked(space, peer);
  if (way == Way::comparison) return uses_.comparisons.start(space, peer);
  if (way == Way::whole) return uses_.transfers.start_whole(space, peer);
  uses_.transfers.start_since(space, peer, reported);
}

}  // namespace rejoin::node
