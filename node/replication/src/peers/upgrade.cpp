#include "peers/upgrade.h"

#include <algorithm>

namespace rejoin::node {

bool are_replicas_upgraded(const Context& context, const MemberList& members,
                           const DeviceIndex& devices, const PeerTable& peers) {
  if (context.options.protocol_level < transport::ProtocolLevel::ranges) return false;
  if (context.grant) return context.grant->are_replicas_upgraded;
  // The hello of a peer that has just joined arrives before its entry.
  const auto is_new_and_upgraded = [&](const std::string& name) {
    const Peer* peer = peers.find(name);
    const auto entry = members.entries.find(name);
    return (entry == members.entries.end() || entry->second.empty()) && peer != nullptr &&
           peer->policy.level >= transport::ProtocolLevel::ranges;
  };
  return !devices.has_earlier_release() &&
         std::ranges::all_of(members.lacking(MemberEntry::upgraded_capability),
                             is_new_and_upgraded);
}

}  // namespace rejoin::node
