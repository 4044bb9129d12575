// What a peer says about its copy: reports, digests and agreements. These drive its Progress.
#pragma once

#include "replica/step.h"

namespace rejoin::node::peer_reports {

// `has_slot`: a transfer to the peer may start.
void on_report(Step& step, const Peer& peer, const transport::ClockReport& message, bool has_slot);
// Returns whether to request a report.
bool on_digest(Step& step, const Peer& peer, const transport::SpaceDigest& digest);
// The peer's digest, or its summary of all spaces, equals this node's.
void on_agreement(Step& step, const Peer& peer);
// The same for an agreement at some earlier time in the peer's epoch.
void restore_agreement(Step& step, const Peer& peer);
void on_absence(Step& step, const Peer& peer);

}  // namespace rejoin::node::peer_reports
