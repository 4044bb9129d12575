// How far each of a hub's devices is in sync (Core::devices).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "links/identities.h"

namespace rejoin::node {

// Compares the spaces that this node shares with a connected device or sibling.
struct DeviceSync {
  DeviceSync(const Catalog& catalog, const Peer& device);

  bool is_level() const { return is_reported && !lacks_state && lag == 0 && unsent == 0; }

  bool is_reported;  // its clock of every space is known
  // This node knows of all writes that the device had sent or reported by then. Negative: never.
  Micros reported_at;
  std::uint64_t lag = 0;     // writes that it is not known to have
  bool lacks_state = false;  // it may lack writes of retired ids too
  std::uint64_t unsent = 0;  // writes that it has reported, and this node lacks
  bool is_stored = true;     // those that have arrived are durable here
  const Replica* first_unsent = nullptr;
  const Replica* first_stale = nullptr;  // the device must rebase it
};

std::vector<DeviceStatus> device_statuses(const Part& node, const NodeView& view,
                                          const MemberList& members, const Catalog& catalog,
                                          const Identities& identities, Now at);

}  // namespace rejoin::node
