// The inputs of a replica that involve several of its parts. Other inputs go directly to one:
// commits.h, persistence.h, peer_reports.h, push.h, rounds.h and expired_entries.h.
#pragma once

#include <string>
#include <vector>

#include "replica/step.h"

namespace rejoin::node::machine {

// The document was loaded from `stored`.
void on_load(Step& step, StoredSpace& stored);

// ---- Messages ----
void on_report(Step& step, const Peer& peer, const transport::ClockReport& message, bool has_slot);
void on_events(Step& step, const Peer& peer, const transport::Events& message);
// For several messages in one input; tick() follows the last. A tick may shut a process out, which
// takes effect only when the input ends.
void on_held_events(Step& step, const Peer& peer, const transport::Events& message);
void on_chunk(Step& step, const Peer& peer, transport::Chunk& message, bool may_buffer);
void on_state_request(Step& step, const Peer& peer, bool has_slot);
void on_sketch(Step& step, const Peer& peer, const transport::Sketch& message);

// ---- Peers and members ----
// The peer is a new process, or a new member. It may have started empty.
void on_new_process(Replica& replica, const Peer& peer);  // it leaves the document lent
void on_peer_up(Step& step, const Peer& peer);
void on_epoch_end(Replica& replica, const Peer& peer, CoreCounters& counters);  // likewise
void on_members_changed(Step& step, const std::vector<std::string>& before);

// Does what is due, and sets Replica::deadline.
void tick(Step& step);
// Ends every step: schedules the work that its changes cause.
void finish(Step& step);

}  // namespace rejoin::node::machine
