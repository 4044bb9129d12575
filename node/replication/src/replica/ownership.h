// One process owns a space, and only that one makes exclusive writes (docs/internals/ownership.md).
//
// The owner passes the space on by a write, so the next owner has all of its exclusive writes. If
// the owner's process has ended, one node takes the space over (heirs.h): it writes a claim, and
// waits until its peers have confirmed that they know of no other.
#pragma once

#include <cstdint>
#include <optional>

#include "replica/step.h"

namespace rejoin::node::ownership {

// Changes with everything outside the space that ownership depends on.
inline std::uint64_t version(const Part& node, const NodeView& view, const ReplicaSet& holders) {
  return holders.version() + node.context().keys_version + view.devices.records.size();
}

// Does what is due: asks for the space, claims it, or passes it on.
void review(Step& step);
void want(Step& step);  // after a write has joined Replica::Ownership::demand
void release(Step& step);
Status reclaim(Step& step);

void on_load(Step& step);
void on_change(Step& step);
void on_peer_up(Step& step);
// `applied` is null if the peer lacks the space.
void on_report(Step& step, const Peer& peer, const Clock* applied);

// Whether the peer stores the record, and this node is not about to write one.
bool is_known_to(const Step& step, const Peer& peer);

}  // namespace rejoin::node::ownership
