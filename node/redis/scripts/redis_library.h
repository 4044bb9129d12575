// The library redis, and math.random(): the functions that need the running call.
#pragma once

#include "redis/scripts/library.h"
#include "redis/scripts/script_call.h"

namespace rejoin::node::redis {

// Whenever a script runs, `*running` must be its call.
void open_redis(lua_State* lua, ScriptCall** running);

}  // namespace rejoin::node::redis
