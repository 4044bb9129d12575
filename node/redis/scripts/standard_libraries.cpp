// Lua's own libraries, without the functions that reach outside the sandbox, and with replacements
// for those that could outlast its time limit.
#include <algorithm>
#include <climits>

#include "redis/scripts/library.h"

namespace rejoin::node::redis {
namespace {

constexpr std::size_t element_steps = 64;

// ---- Base functions ----

int push_compiled(lua_State* lua, std::string_view text, const char* name) {
  if (compile_text(lua, text, name)) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int load_string(lua_State* lua) {
  const std::string_view text = text_argument(lua, 1);
  return push_compiled(lua, text, luaL_optstring(lua, 2, lua_tostring(lua, 1)));
}

// It collects the pieces first, so that no script runs while the parser does.
int load_pieces(lua_State* lua) {
  const char* name = luaL_optstring(lua, 2, "=(load)");
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  TextBuffer text(lua);
  for (;; lua_pop(lua, 1)) {
    lua_pushvalue(lua, 1);
    if (lua_pcall(lua, 0, 1, 0) != 0) break;
    if (!lua_isnil(lua, -1) && lua_isstring(lua, -1) == 0) {
      lua_pushliteral(lua, "reader function must return a string");
      break;
    }
    if (text_at(lua, -1).empty()) return push_compiled(lua, text.view(), name);
    text.add(text_at(lua, -1));
  }
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

// As in Redis, the error of a command is returned as its text.
int protected_call(lua_State* lua) {
  luaL_checkany(lua, 1);
  const bool has_succeeded = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0) == 0;
  if (!has_succeeded && lua_istable(lua, 1)) {
    if (push_raw_field(lua, 1, "err") == LUA_TSTRING) lua_replace(lua, 1);
    lua_settop(lua, 1);
  }
  lua_pushboolean(lua, static_cast<int>(has_succeeded));
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

int length_of(lua_State* lua, int table) {
  luaL_checktype(lua, table, LUA_TTABLE);
  return static_cast<int>(std::min<std::size_t>(lua_objlen(lua, table), INT_MAX - 1));
}

// Lua 5.1's computes the count in an int, which can overflow.
int unpack_table(lua_State* lua) {
  const int length = length_of(lua, 1);
  const int first = luaL_optint(lua, 2, 1);
  const std::int64_t count = std::int64_t{luaL_optint(lua, 3, length)} - first + 1;
  if (count <= 0) return 0;
  if (count >= INT_MAX / 2 || lua_checkstack(lua, static_cast<int>(count)) == 0) {
    raise_error(lua, "too many results to unpack");
  }
  for (int i = 0; i < count; ++i) lua_rawgeti(lua, 1, first + i);
  return static_cast<int>(count);
}

// The collector cannot be tuned, or each allocation could cost a whole collection.
int collect_garbage(lua_State* lua) {
  if (!std::string_view(luaL_optstring(lua, 1, "")).starts_with("set")) return call_wrapped(lua);
  lua_pushinteger(lua, LUAI_GCPAUSE);
  return 1;
}

// For coroutine.create(), and for coroutine.wrap(), whose result has the coroutine as its upvalue.
int new_coroutine(lua_State* lua) {
  call_wrapped(lua);
  const int result = lua_gettop(lua);
  if (lua_isfunction(lua, result)) lua_getupvalue(lua, result, 1);
  Sandbox::watch_coroutine(lua_tothread(lua, -1));
  lua_settop(lua, result);
  return 1;
}

int with_bounded_arguments(lua_State* lua) {
  check_argument_bytes(lua);
  return call_wrapped(lua);
}

// ---- Strings and tables ----

int repeat_string(lua_State* lua) {
  const std::string_view text = text_argument(lua, 1);
  const int given = luaL_checkint(lua, 2);
  const auto count = static_cast<std::size_t>(text.empty() ? 0 : std::max(given, 0));
  TextBuffer result(lua);
  result.reserve(count * text.size());
  if (count > 0) result.add(text);
  while (result.view().size() < count * text.size()) {
    result.add(result.view().substr(0, count * text.size() - result.view().size()));
  }
  result.push();
  return 1;
}

// A table with a few elements can have a length of billions.
void move_element(lua_State* lua, int from, int to) {
  Sandbox::of(lua).spend(element_steps);
  lua_rawgeti(lua, 1, from);
  lua_rawseti(lua, 1, to);
}

int insert_element(lua_State* lua) {
  const int end = length_of(lua, 1) + 1;
  const int count = lua_gettop(lua);
  if (count != 2 && count != 3) raise_error(lua, "wrong number of arguments to 'insert'");
  const int position = count == 3 ? luaL_checkint(lua, 2) : end;
  for (int i = end; i > position; --i) move_element(lua, i - 1, i);
  lua_rawseti(lua, 1, position);
  return 0;
}

int remove_element(lua_State* lua) {
  const int last = length_of(lua, 1);
  const int position = luaL_optint(lua, 2, last);
  if (position < 1 || position > last) return 0;
  lua_rawgeti(lua, 1, position);
  for (int i = position; i < last; ++i) move_element(lua, i + 1, i);
  lua_pushnil(lua);
  lua_rawseti(lua, 1, last);
  return 1;
}

// With a function, each comparison runs the sandbox's hook.
int sort_table(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  if (lua_isnoneornil(lua, 2)) {
    lua_settop(lua, 1);
    lua_pushcclosure(
        lua,
        [](lua_State* state) {
          lua_pushboolean(state, lua_lessthan(state, 1, 2));
          return 1;
        },
        0);
  }
  return call_wrapped(lua);
}

void remove_fields(lua_State* lua, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
}

// Pushes the library's table.
void open_library(lua_State* lua, lua_CFunction open) {
  lua_pushcclosure(lua, open, 0);
  lua_call(lua, 0, 1);
}

}  // namespace

void open_standard_libraries(lua_State* lua) {
  const int top = lua_gettop(lua);
  open_library(lua, luaopen_base);
  remove_fields(lua, {"dofile", "getfenv", "loadfile", "newproxy", "print", "setfenv"});
  add_functions(lua, {{"load", load_pieces},
                      {"loadstring", load_string},
                      {"pcall", protected_call},
                      {"unpack", unpack_table}});
  wrap_function(lua, "collectgarbage", collect_garbage);

  lua_getglobal(lua, "coroutine");
  for (const char* name : {"create", "wrap"}) wrap_function(lua, name, new_coroutine);

  open_library(lua, luaopen_string);
  remove_fields(lua, {"dump"});
  add_functions(lua, {{"rep", repeat_string}});
  for (const char* name : {"char", "format"}) wrap_function(lua, name, with_bounded_arguments);
  open_patterns(lua);

  open_library(lua, luaopen_table);
  add_functions(lua, {{"insert", insert_element}, {"remove", remove_element}});
  wrap_function(lua, "sort", sort_table);

  open_library(lua, luaopen_math);
  for (const char* name : {"max", "min"}) wrap_function(lua, name, with_bounded_arguments);
  lua_settop(lua, top);
}

}  // namespace rejoin::node::redis
