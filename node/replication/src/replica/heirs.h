// Which node may take a space that no running process owns, and which nodes can be reached.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "replica/step.h"

namespace rejoin::node::heirs {

// The device whose own space this is; empty if it is none's.
std::string sole_writer(const Step& step);
// The node that owns the space, or may claim it. 0 on a device: some member.
NodeKey acting_node(const Step& step);
bool is_gone(const Step& step, const Applicant& applicant);  // evicted or revoked

struct Contact {
  std::string name;            // empty if it is unknown
  const Peer* peer = nullptr;  // null unless it is connected
  bool is_unreachable = false;
};
Contact contact(const Step& step, NodeKey node);
Contact contact(const Step& step, const ReplicaId& writer);

// Shortly after the start, a peer that is not connected may still be reachable.
Micros connecting_until(const Part& node);

}  // namespace rejoin::node::heirs
