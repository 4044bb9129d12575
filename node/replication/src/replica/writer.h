// The replica id under which this node writes, and when it may use the escrow rights of its
// earlier ids (docs/internals/replication.md, "Restarts").
//
// A process never writes under an id that it loaded from disk. The disk may be a clone or a
// restored snapshot, and no peer can tell whether another copy is writing under that id right now.
#pragma once

#include <set>
#include <string>

#include "replica/step.h"

namespace rejoin::node::writer {

ReplicaId draw_id(const Part& node);
void on_create(Step& step);
void on_load(Step& step);
bool needs_new_id(const Step& step);  // because the current one was loaded
void prepare_write(Step& step);       // takes a new id if it needs one

enum class Heir : std::uint8_t {
  yes,  // the new id inherits the old one's rights, once no peer can hold more of its writes
  no,   // another process may continue under the old id
};
inline constexpr char store_in_doubt[] =
    "the store may have lost the last writes made under the old id";
void replace_id(Step& step, const std::string& reason, Heir heir);

// The peer holds this node's writes up to `claimed`. Returns false if that is impossible, and the
// message must be ignored. `is_shown`: it sent the write itself.
bool accepts_claim(Step& step, const Peer& peer, Sequence claimed, bool is_shown = false);
// The peer writes under this node's id. Returns false if the message must be ignored.
bool yield_id(Step& step, const Peer& peer);

// The peer has no write of this node's lineage that is missing here, and `durable` on its disk.
void confirm(Step& step, const Peer& peer, const Clock& durable);
// The time from which no witness needs to be waited for; a lower bound if it is in the future.
// An unreachable witness gets `forget_after`, counted from `since` at the earliest. One that was
// refused for its protocol version is awaited until it answers.
Micros confirmed_at(const Step& step, const std::set<std::string>& confirmed_by, Micros since);
// Inherits the rights if that is safe. Returns when to review again.
Micros review(Step& step, bool has_won_claim);
bool keeps_rights(const Replica& replica);  // Core::keeps_replica_id()

}  // namespace rejoin::node::writer
