#include "scheduler.h"

#include <algorithm>

#include "broadcast/broadcast.h"
#include "catch_up/exchange.h"
#include "catch_up/reports.h"
#include "fleet/registry.h"
#include "garbage/census.h"
#include "garbage/collection.h"
#include "garbage/expiry.h"
#include "garbage/retirement.h"
#include "idle/idle_links.h"
#include "membership/membership.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "peers/wall_clocks.h"
#include "rejoin/crdt/assert.h"
#include "sending/sender.h"
#include "space/log.h"
#include "space/own_ids.h"
#include "space/removals.h"
#include "space/spaces.h"
#include "space/succession.h"
#include "space/sync_window.h"
#include "timers.h"
#include "transfers/copies.h"
#include "transfers/transfers.h"

namespace rejoin::node {

void Scheduler::flush() {
  uses_.membership.tell_news();
  uses_.broadcast.flush();
}

std::vector<Send> Scheduler::take_sends() {
  flush();
  std::vector<Send> leaving;
  do {
    uses_.sender.take(leaving);
  } while (uses_.transfers.send_chunks());
  return leaving;
}

void Scheduler::tick() {
  uses_.clocks.watch_own();
  uses_.removals.tick();
  uses_.log.tick();
  uses_.window.tick();
  uses_.membership.tick();
  uses_.expiry.tick();
  for (std::uint32_t slot = 0; slot < uses_.peers.all().size(); ++slot) tick(uses_.peers.at(slot));
  order_touched_devices();
  while (!device_order_.empty() && device_order_.begin()->first <= now()) {
    const Peer& device =
        uses_.peers.at(device_order_.extract(device_order_.begin()).value().second);
    device.touch();
    tick(device);
  }
  uses_.registry.tick();
  // Each can make the other due: a review requests the claim, and a won claim needs a review.
  while (std::min(uses_.own_ids.deadline(), uses_.succession.deadline()) <= now()) {
    uses_.own_ids.tick();
    uses_.succession.tick();
  }
  while (uses_.timers.deadline() <= now()) run(uses_.spaces.at(uses_.timers.first()));
}

Micros Scheduler::deadline() const {
  Micros earliest =
      std::min({uses_.log.deadline(), uses_.window.deadline(), uses_.membership.deadline(),
                uses_.expiry.deadline(), uses_.timers.deadline(), uses_.own_ids.deadline(),
                uses_.succession.deadline(), uses_.removals.deadline(), uses_.registry.deadline()});
  for (const Peer& peer : uses_.peers.all()) earliest = std::min(earliest, deadline(peer));
  order_touched_devices();
  return device_order_.empty() ? earliest : std::min(earliest, device_order_.begin()->first);
}

void Scheduler::tick(const Peer& peer) {
  if (uses_.idle.is_idle(peer)) {
    uses_.idle.tick(peer);
  } else {
    uses_.peers.tick(peer);
    uses_.exchange.tick(peer);
  }
  uses_.sender.tick(peer);
}

Micros Scheduler::deadline(const Peer& peer) const {
  if (uses_.peers.is_dormant(peer)) return never;
  const Micros of_talk = uses_.idle.is_idle(peer)
                             ? uses_.idle.deadline(peer)
                             : std::min(uses_.exchange.deadline(peer), uses_.peers.deadline(peer));
  return std::min(of_talk, uses_.sender.deadline(peer));
}

// An entry that is left over from the slot's previous device only causes a needless tick.
void Scheduler::order_touched_devices() const {
  for (const std::uint32_t slot : context_.touched_devices) {
    const Peer& device = uses_.peers.at(slot);
    device.is_touched = false;
    Micros& at = device_timers_[device].at;
    device_order_.erase({at, slot});
    at = deadline(device);
    if (at != never) device_order_.emplace(at, slot);
  }
  context_.touched_devices.clear();
}

void Scheduler::run(SpaceReplica& space) {
  Micros next = never;
  const auto also = [&](Micros when) { next = std::min(next, when); };
  also(uses_.reports.drop_what_waited_too_long(space));
  also(uses_.copies.run(space));
  uses_.census.run(space);
  uses_.retirement.run(space);
  uses_.collection.run(space);
  for (const Peer& peer : uses_.peers.of(space)) {
    if (uses_.peers.is_dormant(peer)) continue;
    uses_.holdings.at(space, peer);
    also(uses_.transfers.run(space, peer));
    if (!peer.alive || !uses_.visibility.hears(peer, space)) {
      uses_.broadcast.rest(space, peer);
      uses_.reports.rest(space, peer);
      continue;
    }
    also(uses_.broadcast.acknowledge_when_due(space, peer));
    also(uses_.reports.run(space, peer));
    also(uses_.broadcast.relay(space, peer));
    also(uses_.retirement.tell_when_due(space, peer));
  }
  also(uses_.census.deadline(space));
  also(uses_.collection.deadline(space));
  also(uses_.retirement.deadline(space));
  REJOIN_ASSERT(next > now());
  uses_.timers.set(space, next);
}

}  // namespace rejoin::node
