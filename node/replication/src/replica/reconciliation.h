// Catches up a peer that has not seen removals whose tombstones were collected here, by finding the
// cells that differ (docs/internals/protocol.md, "Reconciliation"). That scans every cell, but it
// is rare, and no index has to follow each write.
#pragma once

#include "replica/step.h"

namespace rejoin::node::reconciliation {

// ---- The side that has more ----
void start(Step& step, const Peer& peer);  // the caller must have a transfer slot
void on_answer(Step& step, const Peer& peer, const transport::SketchAnswer& message);

// ---- The side that lacks something ----
void on_sketch(Step& step, const Peer& peer, const transport::Sketch& message);
// Fills in the local cells that the delta judges. Returns false if it belongs to no reconciliation,
// or if this replica has since received writes that were not compared.
bool complete(Step& step, const Peer& peer, Delta& delta);

Micros tick(Step& step, const Peer& peer);  // returns when it is due again

}  // namespace rejoin::node::reconciliation
