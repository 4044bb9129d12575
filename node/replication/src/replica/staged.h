// A copy of the space whose cells are staged under another name (copies.h).
#pragma once

#include <string>

#include "replica/step.h"

namespace rejoin::node::staged {

// Returns the error of a step, unless it is a read that may be tried again.
Status tolerate_failed_read(Step& step, Replica::IncomingCopy& incoming, const Status& outcome);
// Takes one step, and returns whether the cells have the sender's state hash.
Result<bool> verify(Step& step, Replica::IncomingCopy& incoming);
// These use the patched cells during a merge, and otherwise the staged ones.
Result<Document> open(const Step& step, const std::string& header);
void install(Step& step, Document successor);  // it replaces the document and its stored cells

}  // namespace rejoin::node::staged
