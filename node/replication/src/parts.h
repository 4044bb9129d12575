// The protocol: its parts, and what passes between them and whoever hosts them.
//
//   spaces      space/        what is here, what is durable, what waits
//   peers       peers/        who speaks, who is who, whose clock is wrong, who holds what
//   membership  membership/   who belongs, who are the neighbours
//   broadcast   broadcast/    how a new event reaches everybody once
//   catch-up    catch_up/     what a peer lacks, and what is the cheapest way to give it
//   idle links  idle/         when peers may be silent
//   transfers   transfers/    states and deltas in chunks
//   sending     sending/      how a message leaves
//   garbage     garbage/      what is stable, and what may go
//
// Each part owns its state (tables.h); the others ask it through its header.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broadcast/broadcast.h"
#include "catch_up/catch_up.h"
#include "catch_up/comparisons.h"
#include "catch_up/exchange.h"
#include "catch_up/reports.h"
#include "changes.h"
#include "context.h"
#include "garbage/census.h"
#include "garbage/collection.h"
#include "garbage/expiry.h"
#include "garbage/retirement.h"
#include "idle/idle_links.h"
#include "membership/interest.h"
#include "membership/membership.h"
#include "membership/neighbours.h"
#include "peers/holdings.h"
#include "peers/identities.h"
#include "peers/peers.h"
#include "peers/wall_clocks.h"
#include "sending/sender.h"
#include "space/idle_memory.h"
#include "space/log.h"
#include "space/own_ids.h"
#include "space/room.h"
#include "space/spaces.h"
#include "space/succession.h"
#include "space/sync_window.h"
#include "timers.h"
#include "transfers/sources.h"
#include "transfers/transfers.h"

namespace rejoin::node {

struct Parts {
  Parts(CoreOptions options, Now now);

  Context context;
  Timers timers;
  Changes changes;
  Spaces spaces;
  Log log;
  SyncWindow window{*this, context};
  Room room{*this, context};
  IdleMemory idle_memory{*this, context};
  OwnIds own_ids;
  Succession succession{*this, context};
  Peers peers;
  Identities identities;
  WallClocks clocks;
  Holdings holdings;
  Membership membership;
  Neighbours neighbours;
  Interest interest;
  Broadcast broadcast;
  Exchange exchange;
  IdleLinks idle;
  Reports reports;
  CatchUp catch_up;
  Comparisons comparisons;
  Transfers transfers;
  Sources sources;
  Census census;
  Collection collection;
  Retirement retirement;
  Expiry expiry{*this, context};
  Sender sender;
  std::vector<HistoryMessage> history_inbox;

  // ---- In ----
  Status open(StoredSpace& stored);
  Result<Committed> transact(SpaceReplica& space, const std::string& author,
                             const std::string& note,
                             const std::function<Status(Transaction&)>& write);
  Result<Committed> take_up(SpaceReplica& space, const EventPtr& event);
  const char* receive(const std::string& from, std::string_view bytes);
  void take(const std::string& from, transport::Message& message);
  void tick();
  void persisted(std::uint64_t ticket, const Status& outcome);

  // ---- Out ----
  std::vector<Send> take_sends();
  Micros deadline() const;

  // ---- What several parts do ----
  // Does what is due in a space, and sets its timer.
  void run(SpaceReplica& space);
  // Whether what happens there shows in counters and notices.
  bool is_counted(const SpaceReplica& space) const {
    return membership.has_overlay() || space.name != members_space;
  }
  // Whether the peer is told of the space. Who is no member hears of who the members are alone.
  bool may_hear(const Peer& peer, const SpaceReplica& space) const;
  // The same, and it does not lack it.
  bool hears(const Peer& peer, const SpaceReplica& space) const;
  // Null where it is not open, or the peer may not hear of it.
  SpaceReplica* find_for(const Peer& peer, std::string_view space) const;
  // Calls visit(clock) for every clock that is kept of a space at a peer.
  template <class Visit>
  void for_each_clock(const SpaceReplica& space, const Peer& peer, Visit visit) {
    holdings.at(space, peer).for_each_clock(visit);
    broadcast.for_each_clock(space, peer, visit);
    transfers.for_each_clock(space, peer, visit);
    collection.for_each_clock(space, peer, visit);
  }

 private:
  void flush();
  void dispatch(const Peer& peer, transport::Message& message);
  template <class Body>
  void on_history(const Peer& peer, Body& body);
};

}  // namespace rejoin::node
