// Passes the ownership of all spaces to a peer before a graceful stop, and returns it afterwards.
// One write to the member list does either, so no space has to wake (members/successors.h).
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/membership.h"

namespace rejoin::node {

class Seats : Part {
 public:
  struct Uses {
    const ReplicaSet& all_members;
    Catalog& catalog;
    const DormantIndex& dormant;
    Driver& driver;
    MemberList& members;
    Membership& membership;
    PeerTable& peers;
  };
  Seats(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void begin_stop();  // this node makes no more exclusive writes
  // `stores`: whether the peer has what a space had after begin_stop(). Returns the peers that may
  // yet take over.
  using Stores = std::function<bool(const Peer& peer, const Replica& space)>;
  std::set<std::string> hand_over(const Stores& stores);
  void tick();

 private:
  bool may_succeed(const Peer& peer) const;
  bool has_dormant_spaces(const Peer& peer) const;
  void pass_to(const Peer& peer);
  std::optional<Dot> write(const char* note, const commits::Write& change);

  const Uses uses_;
  std::vector<Seat> held_;  // at begin_stop()
  std::optional<Dot> passed_;
};

}  // namespace rejoin::node
