// Whether every replica runs release 0.3.0 or later, so that writes may use its merge rules.
//
// A member announces this in its entry, and a hub only if it holds for its devices too. A device
// learns the result from its grant. Earlier releases can store such writes, but would show them
// differently, so a wrong answer is not fatal.
#pragma once

#include "members/device_index.h"
#include "members/member_list.h"
#include "peers/peer_table.h"

namespace rejoin::node {

// O(members).
bool are_replicas_upgraded(const Context& context, const MemberList& members,
                           const DeviceIndex& devices, const PeerTable& peers);

}  // namespace rejoin::node
