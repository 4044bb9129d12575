// Where in its space a request reads or writes, told from its words alone.
#pragma once

#include <functional>

#include "rejoin/crdt/path.h"
#include "server/commands/command.h"

namespace rejoin::node {

// The request touches nothing but what has the name of one of these, of whatever type, and what is
// below. The root stands for all that cannot be told.
void for_each_place(const Command& command, const nlohmann::json& request,
                    const std::function<void(const Path&)>& visit);
// The same with types: a path whose last step has none yields one for each type.
std::vector<Path> typed_places(const Command& command, const nlohmann::json& request);

}  // namespace rejoin::node
