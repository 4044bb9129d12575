// The commands on lists, sets, sorted sets and streams, by file.
#pragma once

#include <span>

#include "redis/commands/table.h"

namespace rejoin::node::redis {

std::span<const Command> list_commands();
std::span<const Command> set_commands();
std::span<const Command> sorted_set_commands();
std::span<const Command> sorted_set_range_commands();
std::span<const Command> sorted_set_algebra_commands();
std::span<const Command> stream_commands();

}  // namespace rejoin::node::redis
