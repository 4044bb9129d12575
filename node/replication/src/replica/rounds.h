// Stability rounds: the proof that all members store a state, and that no write concurrent with it
// can still arrive (docs/internals/replication.md, "Garbage collection").
//
// A member that has garbage starts a round, and neighbours gossip its tally. A tally counts once
// everything that its sender had is durable here. A member enters the next phase when all are in
// its own. So, for the state that this node had when it entered the round:
//
//   all in phase 1   every member's process is known, and earlier ones are no longer accepted
//   all in phase 2   all store the state, and their writes without it are here
//   all in phase 3   these processes lived until then, so no later one can have only a part of it
//
// There is no leader, members need never be connected at once, and they may restart, join or leave.
#pragma once

#include <string>
#include <vector>

#include "replica/step.h"

namespace rejoin::node::rounds {

// A round is to start at `when`, or as soon after as the last one allows; `never`: none is.
void want(Step& step, Micros when);
// Core::run_stability_round(). This node must be a member.
std::vector<std::string> run_since(Step& step, Micros since);
void on_tally(Step& step, const Peer& peer, transport::Census& message);
void on_absence(Step& step, const Peer& peer);  // this node answers for a peer without the space
void on_contact(Step& step, const Peer& peer);  // the round may have waited for it
void on_members_changed(Step& step, const std::vector<std::string>& before);
void tick(Step& step);

// Whether the node has said that it lacks the space: to this one, or in a round that began after
// `write`. For a node that is no peer, it starts such a round.
bool is_known_to_lack(Step& step, const std::string& node, const Dot& write);
// Whether the last complete round found a member writing under this id, and no report has since
// shown that member with another.
bool is_in_use(const Step& step, const ReplicaId& id);
// Until when the members that send no reports here count as present.
Micros vouches_until(const Step& step);
bool has_long_waited_for(const Step& step, const std::string& member);

}  // namespace rejoin::node::rounds
