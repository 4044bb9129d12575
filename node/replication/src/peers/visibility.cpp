#include "peers/visibility.h"

#include "fleet/devices.h"
#include "fleet/rebases.h"
#include "membership/membership.h"
#include "peers/holdings.h"
#include "space/spaces.h"

namespace rejoin::node {

bool Visibility::is_counted(const SpaceReplica& space) const {
  return space.name == members_space ? uses_.membership.has_overlay()
                                     : !is_system_space(space.name);
}

bool Visibility::may_hear(const Peer& peer, const SpaceReplica& space) const {
  if (peer.is_device) return uses_.devices.may_read(peer, space.name);
  if (is_device()) return own_grant().permissions.may_read(space.name);
  if (space.name == local_space) return false;
  return uses_.membership.is_member(peer) || space.name == members_space;
}

bool Visibility::may_offer(const Peer& peer, std::string_view name) const {
  if (peer.is_device) return uses_.devices.may_create(peer, name);
  return is_device() ? own_grant().permissions.may_read(name) : uses_.membership.is_member(peer);
}

bool Visibility::may_send_writes(const Peer& peer, const SpaceReplica& space, bool is_whole) const {
  return !is_read_only(space) && (uses_.rebases.is_level(space, peer) ||
                                  (is_whole && uses_.rebases.is_ahead_of(space, peer)));
}

bool Visibility::hears(const Peer& peer, const SpaceReplica& space) const {
  return !uses_.holdings.lacks(space, peer) && may_hear(peer, space);
}

SpaceReplica* Visibility::find_for(const Peer& peer, std::string_view name) const {
  SpaceReplica* space = uses_.spaces.find(name);
  return space != nullptr && may_hear(peer, *space) ? space : nullptr;
}

}  // namespace rejoin::node
