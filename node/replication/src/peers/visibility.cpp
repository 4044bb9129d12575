#include "peers/visibility.h"

#include "membership/membership.h"
#include "peers/holdings.h"
#include "space/spaces.h"

namespace rejoin::node {

bool Visibility::is_counted(const SpaceReplica& space) const {
  return uses_.membership.has_overlay() || space.name != members_space;
}

bool Visibility::may_hear(const Peer& peer, const SpaceReplica& space) const {
  return uses_.membership.is_member(peer) || space.name == members_space;
}

bool Visibility::hears(const Peer& peer, const SpaceReplica& space) const {
  return !uses_.holdings.lacks(space, peer) && may_hear(peer, space);
}

SpaceReplica* Visibility::find_for(const Peer& peer, std::string_view name) const {
  SpaceReplica* space = uses_.spaces.find(name);
  return space != nullptr && may_hear(peer, *space) ? space : nullptr;
}

}  // namespace rejoin::node
