// Converts between replies and Lua values, by Redis's rules.
#pragma once

#include "redis/protocol/reply.h"
#include "redis/scripts/library.h"

namespace rejoin::node::redis {

// Pushes the first reply in `replies`, which a Reply has written, and removes it from there.
void push_reply(lua_State* lua, std::string_view& replies);
// Replaces the value on top of the stack by a table that has it under `name`, such as {ok = "OK"}.
void wrap_in_table(lua_State* lua, const char* name);
// Pushes {err = text}. A text of one word gets the code ERR.
void push_error_table(lua_State* lua, std::string_view text);

// Writes the value on top of the stack. It runs no script code, and throws what `reply` throws.
// With `has_booleans`, false is a boolean instead of null.
void write_as_reply(lua_State* lua, Reply& reply, bool has_booleans);

}  // namespace rejoin::node::redis
