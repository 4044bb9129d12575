// Compares all spaces with a peer's, at a cost that depends on how many differ.
//
// A node describes a range by the digests of its spaces if these are few, and otherwise by the sums
// of its 16 parts. The receiver asks for the parts whose sums differ from its own. It walks depth
// first, and only as fast as it can repair what it finds.
#pragma once

#include <vector>

#include "catalog/dormancy.h"
#include "catalog/leases.h"

namespace rejoin::node {

class RangeWalk : Part {
 public:
  struct Uses {
    Catalog& catalog;
    const Dormancy& dormancy;
    const DormantIndex& dormant;
    Driver& driver;
    Leases& leases;
    const BatchQueue& log;
    PeerTable& peers;
    Sender& sender;
  };
  RangeWalk(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  static bool is_possible_with(const Peer& peer) {
    return peer.policy.scope == LinkPolicy::Scope::all;
  }

  // Describing the whole range starts a walk at the peer.
  void describe(const Peer& peer, const SpaceRange& range);
  // The digests of the dormant spaces that the peer is not known to lack.
  Result<std::vector<transport::SpaceDigest>> dormant_digests(const Peer& peer,
                                                              const SpaceRange& range) const;
  // Call it before the digests of the message are acted on.
  void on_description(const Peer& peer, const transport::Range& message);
  void advance(const Peer& peer);

 private:
  Result<PartSums> dormant_sums(const Peer& peer, const SpaceRange& range) const;
  void add_awake(const Peer& peer, const SpaceRange& range, PartSums& sums);
  Status compare_sums(const Peer& peer, const transport::Range& message);
  Status compare_digests(const Peer& peer, const transport::Range& message);

  const Uses uses_;
};

}  // namespace rejoin::node
