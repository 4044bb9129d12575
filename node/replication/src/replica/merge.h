// Takes a peer's delta into the document, by a join or by a rebase.
#pragma once

#include <cstddef>
#include <string>

#include "rejoin/crdt/rebase.h"
#include "replica/step.h"

namespace rejoin::node::merge {

inline constexpr char rebase_author[] = "rejoin.rebase";
inline constexpr char withdrawal_note[] = "withdraws offline insertions";

void on_transfer(Step& step, const Peer& peer, std::string bytes);               // a complete one
void join(Step& step, const Peer& peer, const Delta& delta, std::size_t bytes);  // without a rebase

// ---- Also for copies (adoption.h) ----
// The document has taken in `delta`, which had `bytes` in transit. `before` includes retired ids.
void note_joined(Step& step, const Peer& peer, const Delta& delta, std::size_t bytes,
                 const Clock& before);
// If it returns false, it has arranged for another attempt.
bool may_rebase(Step& step, const Peer& peer, const Rebase& rebase);
// Restores what the rebase has withdrawn. `unsent` are the writes that the peer lacked.
void end_rebase(Step& step, const Peer& peer, Rebase& rebase, const Clock& unsent, bool has_joined);

}  // namespace rejoin::node::merge
