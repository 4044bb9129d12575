// A graceful stop: decides when this node's writes are safe with a peer.
//
// A node that may leave for good (OverlayOptions::leave_after) must not rely on a peer that relies
// on it in turn, as when a cluster is scaled down by several nodes at once. It therefore marks its
// member entry and accepts no more writes. A peer that stores the mark had not begun to stop when
// the mark was written, and will itself hand over all that it has acknowledged. So writes only move
// to nodes that stop later, and end at one that stays.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "cluster/membership.h"
#include "cluster/neighbour_search.h"
#include "cluster/seats.h"

namespace rejoin::node {

class Departure : Part {
 public:
  struct Uses {
    const Catalog& catalog;
    const Dormancy& dormancy;
    const DormantIndex& dormant;
    const MemberList& members;
    Membership& membership;
    const PeerTable& peers;
    NeighbourSearch& search;
    Seats& seats;
  };
  Departure(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  StopProgress hand_over();  // Core::hand_over

 private:
  bool may_leave() const;
  bool has(const Peer& peer, const Replica& space) const;
  bool has_staying_member() const;
  bool are_dormant_safe(bool is_announced, std::set<std::string>& awaited) const;

  const Uses uses_;
  // At the first call. A node that returns keeps accepting writes, and need not hand those over.
  std::optional<std::map<std::string, Clock>> clocks_;
  Micros begun_{0};
};

}  // namespace rejoin::node
