// Takes a peer's delta into the document, by a join or by a rebase.
#pragma once

#include <cstddef>
#include <string>

#include "host/rebase.h"
#include "replica/step.h"

namespace rejoin::node::merge {

void on_transfer(Step& step, const Peer& peer, std::string bytes);               // a complete one
void join(Step& step, const Peer& peer, const Delta& delta, std::size_t bytes);  // without a rebase

// ---- Also for copies (adoption.h) ----
// The document has taken in `delta`, which had `bytes` in transit. `before` includes retired ids.
void note_joined(Step& step, const Peer& peer, const Delta& delta, std::size_t bytes,
                 const Clock& before);
// From how many removed elements on a rebase must expect the peer to compact a sequence.
std::size_t removed_min(const Step& step);
// If it returns false, it has arranged for another attempt.
bool may_rebase(Step& step, const Peer& peer, const Rebase& rebase);
// Follows the rebase's join. `unsent` are the writes that the peer lacked.
void end_rebase(Step& step, const Peer& peer, Rebase& rebase, const Clock& unsent);

}  // namespace rejoin::node::merge
