// Takes a peer's state into the document: by a join, by a rebase, or by adopting a staged copy.
#pragma once

#include <string>

#include "replica/step.h"

namespace rejoin::node::merge {

void on_transfer(Step& step, const Peer& peer, std::string bytes);  // a complete one
void adopt_copy_if_complete(Step& step);

}  // namespace rejoin::node::merge
