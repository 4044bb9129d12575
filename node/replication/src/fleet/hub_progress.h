// Until when a hub has the writes of all other hubs. A leaf must not withdraw an insertion that
// another hub already has (docs/internals/fleets.md, "Absence").
#pragma once

#include <map>
#include <string>

#include "context.h"
#include "tables.h"

namespace rejoin::node {

class HubProgress : Part {
 public:
  struct Uses {
    Holdings& holdings;
    Membership& membership;
    Neighbours& neighbours;
    Peers& peers;
    Reports& reports;
  };
  HubProgress(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // This node has all that the peer has: of one space, or of all.
  void note_caught_up(const SpaceReplica& space, const Peer& peer);
  void note_caught_up(const Peer& peer);

  // By this node's wall clock; 1 if it is not known.
  std::uint64_t complete_until(const SpaceReplica& space) const;
  // Asks the other hubs what they have, so that the time advances.
  void refresh(SpaceReplica& space);

 private:
  const Uses uses_;

  bool is_hub(const Peer& peer) const;

  std::map<std::string, std::uint64_t> hubs_;  // outlasts a hub's process
  PerLink<std::uint64_t> links_{context_};
};

}  // namespace rejoin::node
