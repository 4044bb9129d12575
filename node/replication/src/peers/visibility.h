// Which spaces a peer and the application are told about.
#pragma once

#include <string_view>

#include "tables.h"

namespace rejoin::node {

class Visibility : Part {
 public:
  struct Uses {
    Holdings& holdings;
    Membership& membership;
    Spaces& spaces;
  };
  Visibility(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Whether events in the space show in counters and notices.
  bool is_counted(const SpaceReplica& space) const;
  // Whether the peer may see the space, and has not said that it lacks it.
  bool hears(const Peer& peer, const SpaceReplica& space) const;
  // Null if the space is not open, or the peer may not see it.
  SpaceReplica* find_for(const Peer& peer, std::string_view name) const;

 private:
  const Uses uses_;

  // A peer that is not a member sees only the member list.
  bool may_hear(const Peer& peer, const SpaceReplica& space) const;
};

}  // namespace rejoin::node
