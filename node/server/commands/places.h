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
// The same, without the root and without repetitions.
std::vector<Path> places_to_load(const Command& command, const nlohmann::json& request);

}  // namespace rejoin::node
