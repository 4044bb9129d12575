// All commands, collected from the files that declare them.
#pragma once

#include <string_view>
#include <vector>

#include "server/commands/command.h"

namespace rejoin::node {

const std::vector<Command>& command_table();         // sorted by name
const Command* find_command(std::string_view name);  // null if there is none

}  // namespace rejoin::node
