// Read-only globals and libraries. A sealed table is an empty proxy for the real one.
//
// This reports the mistakes that Redis reports, such as a missing `local`. Scripts are isolated
// even if they get at a real table, because the sandbox undoes every change.
#include "redis/scripts/library.h"

namespace rejoin::node::redis {
namespace {

constexpr const char* read_only_error = "Attempt to modify a readonly table";
constexpr const char* real_table_field = "__sealed";

int refuse_assignment(lua_State* lua) { raise_error(lua, "%s", read_only_error); }

int refuse_unknown_global(lua_State* lua) {
  raise_error(lua, "Script attempted to access nonexistent global variable '%s'",
              lua_isstring(lua, 2) != 0 ? lua_tostring(lua, 2) : luaL_typename(lua, 2));
}

bool push_real_table(lua_State* lua) {
  return lua_istable(lua, 1) && luaL_getmetafield(lua, 1, real_table_field) != 0;
}

int read_through_seal(lua_State* lua) {
  if (push_real_table(lua)) lua_replace(lua, 1);
  return call_wrapped(lua);
}

int write_unless_sealed(lua_State* lua) {
  if (!push_real_table(lua)) return call_wrapped(lua);
  lua_pushstring(lua, read_only_error);
  return lua_error(lua);
}

// Replaces the table on top of the stack by its proxy, for which getmetatable() returns the value
// at the index `shown_metatable`.
void seal_table(lua_State* lua, int shown_metatable) {
  const int real = lua_gettop(lua);
  lua_newtable(lua);
  lua_createtable(lua, 0, 4);
  for (const char* field : {"__index", real_table_field}) {
    lua_pushvalue(lua, real);
    lua_setfield(lua, -2, field);
  }
  add_functions(lua, {{"__newindex", refuse_assignment}});
  lua_pushvalue(lua, shown_metatable);
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, -2);
  lua_replace(lua, real);
}

}  // namespace

void seal_globals(lua_State* lua) {
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  const int globals = lua_gettop(lua);
  for (const char* name : {"next", "pairs", "rawget"}) wrap_function(lua, name, read_through_seal);
  for (const char* name : {"rawset", "setmetatable"}) wrap_function(lua, name, write_unless_sealed);
  lua_newtable(lua);
  add_functions(lua, {{"__index", refuse_unknown_global}});
  lua_setmetatable(lua, globals);

  lua_newtable(lua);
  const int sealed_empty = lua_gettop(lua);
  seal_table(lua, sealed_empty);
  for (const char* name : {"bit", "cjson", "cmsgpack", "coroutine", "math", "redis", "string",
                           "struct", "table", "_G"}) {
    lua_getfield(lua, globals, name);
    seal_table(lua, sealed_empty);
    lua_setfield(lua, globals, name);
  }
  lua_getfield(lua, globals, "_G");
  lua_replace(lua, LUA_GLOBALSINDEX);
  lua_settop(lua, globals);
}

}  // namespace rejoin::node::redis
