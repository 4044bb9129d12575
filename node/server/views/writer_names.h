// Which node wrote under a replica id.
#pragma once

#include <map>
#include <string>

#include "rejoin/crdt/id.h"

namespace rejoin::node {

class Runtime;

// Of the ids that ever wrote in a space those whose node is known: by what this node and its peers
// write under now, or by the mark of a member's name (rejoin/crdt/name_mark.h).
std::map<ReplicaId, std::string> writer_names(Runtime& runtime, const std::string& space);

}  // namespace rejoin::node
