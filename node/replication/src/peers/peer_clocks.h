// All clocks that the parts keep about one space at one peer.
#pragma once

#include "broadcast/broadcast.h"
#include "garbage/collection.h"
#include "peers/holdings.h"
#include "tables.h"
#include "transfers/transfers.h"

namespace rejoin::node {

class PeerClocks : Part {
 public:
  struct Uses {
    Broadcast& broadcast;
    Collection& collection;
    Holdings& holdings;
    Transfers& transfers;
  };
  PeerClocks(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  template <class Visit>
  void for_each(const SpaceReplica& space, const Peer& peer, const Visit& visit) const {
    uses_.holdings.at(space, peer).for_each_clock(visit);
    uses_.broadcast.for_each_clock(space, peer, visit);
    uses_.transfers.for_each_clock(space, peer, visit);
    uses_.collection.for_each_clock(space, peer, visit);
  }

 private:
  const Uses uses_;
};

}  // namespace rejoin::node
