// Which spaces a peer and the application are told about.
#pragma once

#include <string_view>

#include "tables.h"

namespace rejoin::node {

class Visibility : Part {
 public:
  struct Uses {
    Devices& devices;
    Holdings& holdings;
    Membership& membership;
    Rebases& rebases;
    Spaces& spaces;
  };
  Visibility(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Whether events in the space show in counters and notices.
  bool is_counted(const SpaceReplica& space) const;
  // Whether the peer may see the space, and has not said that it lacks it.
  bool hears(const Peer& peer, const SpaceReplica& space) const;
  // Null if the space is not open, or the peer may not see it.
  SpaceReplica* find_for(const Peer& peer, std::string_view name) const;
  // Whether the peer may make this node open a space.
  bool may_offer(const Peer& peer, std::string_view name) const;
  // Whether writes may be sent to the peer; with `is_whole`, as a state on which it can rebase.
  bool may_send_writes(const Peer& peer, const SpaceReplica& space, bool is_whole = false) const;
  bool is_read_only(const SpaceReplica& space) const {
    return is_device() && own_grant().permissions.may_read(space.name) &&
           !own_grant().permissions.may_write(space.name);
  }

 private:
  const Uses uses_;

  // A peer that is not a member sees only the member list, and a device only what it may read.
  bool may_hear(const Peer& peer, const SpaceReplica& space) const;
};

}  // namespace rejoin::node
