// What a node keeps are conversations: nobody but the owner of its directory is to read them.
#pragma once

#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

// Makes it where it is missing, and takes from all others what they could do there: in what a node
// keeps, and in the directory unless that is shared (sticky, as /tmp is). `io` when it cannot be
// made.
Status make_private_directory(const std::string& directory);

// Whether others than its owner can look into it still.
bool others_can_enter(const std::string& directory);

}  // namespace rejoin::node
