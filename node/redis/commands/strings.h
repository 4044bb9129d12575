// What the commands on strings share.
#pragma once

#include "redis/commands/call.h"

namespace rejoin::node::redis {

// Replaces the value of a key that is a string or absent, and keeps its expiry.
void store_string(Call& call, const Key& key, std::string_view bytes, std::string_view event);
// Fails the command if a string may not have this size.
void check_string_size(std::uint64_t size);

}  // namespace rejoin::node::redis
