#include "members/replica_set.h"

#include <algorithm>

namespace rejoin::node {

bool ReplicaSet::is_other_peer(const std::string& peer) const {
  return peer != options().name && !members_.removed.contains(peer);
}

std::vector<std::string> ReplicaSet::names() const {
  if (is_device()) return {options().name};
  if (knows_other_members()) return roster().names;
  std::vector<std::string> names = options().peers;
  std::erase_if(names, [&](const std::string& peer) { return !is_other_peer(peer); });
  names.push_back(options().name);
  return names;
}

// Along static links, only the peers can be asked.
const std::vector<std::string>& ReplicaSet::witnesses() const {
  return is_fixed() || (has_overlay() && knows_other_members()) ? roster().names : options().peers;
}

// Others may join an overlay at any time. Only a hub is expected to be its only member.
bool ReplicaSet::is_alone() const {
  const std::vector<std::string>& peers = options().peers;
  if (has_overlay())
    return !options().devices.empty() && peers.empty() && members_.entries.size() == 1;
  if (knows_other_members()) return roster().names.size() == 1 && !is_outsider();
  return std::ranges::none_of(peers, [&](const std::string& peer) { return is_other_peer(peer); });
}

bool ReplicaSet::is_complete() const {
  const bool is_joining = has_overlay() && !knows_other_members() && !options().peers.empty();
  return complete_from() <= now() && !is_joining;
}

}  // namespace rejoin::node
