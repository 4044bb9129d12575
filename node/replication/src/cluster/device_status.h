// How far each of a hub's devices is in sync (Core::devices).
#pragma once

#include <cstdint>
#include <vector>

#include "links/identities.h"

namespace rejoin::node {

// The writes of this node that a connected device is not known to have.
std::uint64_t lag_of(const Catalog& catalog, const Peer& device);

std::vector<DeviceStatus> device_statuses(const Part& node, const NodeView& view,
                                          const Catalog& catalog, const Identities& identities,
                                          Now at);

}  // namespace rejoin::node
