// A copy of the space whose cells are staged under another name (copies.h).
#pragma once

#include <cstddef>
#include <string>

#include "replica/step.h"

namespace rejoin::node::staged {

std::size_t bytes_per_step(const Step& step);
// Returns the error of a step, unless it is a read that may be tried again.
Status tolerate_failed_read(Step& step, Replica::IncomingCopy& incoming, const Status& outcome);
// Takes one step, and returns whether the cells have the sender's state hash.
Result<bool> verify(Step& step, Replica::IncomingCopy& incoming);
Result<Document> open(const Step& step, const std::string& name, const std::string& header);
// Replaces the document by `successor` and, if it is paged, its cells by those under `name`.
void install(Step& step, Document successor, const std::string& name);

}  // namespace rejoin::node::staged
