// Tells a document the time, and plans the removal of its expired entries (rejoin/crdt/expiry.h).
// A space without expiries costs nothing between its changes.
#pragma once

#include "replica/step.h"

namespace rejoin::node::expiry {

void tell_time(Step& step);
void on_expired(Step& step);  // the document was told a time that hides or shows an entry
void on_change(Step& step);
bool awaits_removal(const Step& step);
void plan(Step& step);

}  // namespace rejoin::node::expiry
