#include "redis/scripts/redis_library.h"

#include <charconv>
#include <cmath>

#include "redis/scripts/replies.h"
#include "redis/sessions/versions.h"

namespace rejoin::node::redis {
namespace {

constexpr int replicate_to_all = 3;
constexpr std::size_t kept_output_bytes = 64U << 10;

ScriptCall& running_call(lua_State* lua) {
  return **static_cast<ScriptCall**>(lua_touserdata(lua, lua_upvalueindex(1)));
}

// Runs code that may throw, and that makes no Lua call that can fail. An exception stops the
// script.
template <class Action>
void outside_lua(lua_State* lua, const Action& action) {
  ScriptCall& script = running_call(lua);
  try {
    return action(script);
  } catch (...) {
    script.failure = std::current_exception();
  }
  Sandbox::of(lua).stop(Sandbox::Outcome::failed);
}

[[noreturn]] void raise_reply(lua_State* lua, const char* error) {
  push_error_table(lua, error);
  lua_error(lua);
  __builtin_unreachable();
}

// ---- Commands ----

// Makes the arguments from `first` on the script's `words`. Returns an error, or null.
const char* collect_words(lua_State* lua, int first) {
  const int last = lua_gettop(lua);
  if (last < first) return "ERR Please specify at least one argument for this redis lib call";
  check_argument_bytes(lua);
  for (int i = first; i <= last; ++i) {
    if (lua_type(lua, i) == LUA_TSTRING) continue;
    if (lua_type(lua, i) != LUA_TNUMBER) {
      return "ERR Lua redis lib command arguments must be strings or integers";
    }
    std::array<char, 32> text{};  // Lua itself would keep only 14 digits
    push_text(lua, {text.data(), std::to_chars(text.begin(), text.end(), lua_tonumber(lua, i),
                                               std::chars_format::general, 17)
                                     .ptr});
    lua_replace(lua, i);
  }
  outside_lua(lua, [&](ScriptCall& script) {
    script.words.clear();
    for (int i = first; i <= last; ++i) script.words.push_back(text_at(lua, i));
  });
  return nullptr;
}

// Pushes the reply. Returns false if it is an error.
bool call_command(lua_State* lua) {
  if (const char* error = collect_words(lua, 1); error != nullptr) {
    push_error_table(lua, error);
    return false;
  }
  // The reply and its copy in Lua must both fit.
  outside_lua(lua, [&](ScriptCall& script) { script.run_command(Sandbox::of(lua).room() / 2); });
  lua_settop(lua, 0);
  std::string& output = running_call(lua).output;
  std::string_view reply = output;
  const bool is_error = reply.starts_with('-');
  push_reply(lua, reply);
  if (output.size() > kept_output_bytes) std::string().swap(output);
  return !is_error;
}

int redis_call(lua_State* lua) { return call_command(lua) ? 1 : lua_error(lua); }

int redis_pcall(lua_State* lua) {
  call_command(lua);
  return 1;
}

int redis_acl_check_cmd(lua_State* lua) {
  if (const char* error = collect_words(lua, 1); error != nullptr) raise_reply(lua, error);
  std::optional<bool> is_allowed;
  outside_lua(lua, [&](const ScriptCall& script) { is_allowed = script.is_allowed(); });
  if (!is_allowed) raise_reply(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  lua_pushboolean(lua, static_cast<int>(*is_allowed));
  return 1;
}

// ---- Replies ----

// If not, it pushes an error reply.
bool has_one_string(lua_State* lua) {
  if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) return true;
  push_error_table(lua, "ERR wrong number or type of arguments");
  return false;
}

int redis_error_reply(lua_State* lua) {
  if (!has_one_string(lua)) return 1;
  const std::string_view text = text_at(lua, 1);
  push_error_table(lua, text.substr(text.starts_with('-') ? 1 : 0));
  return 1;
}

int redis_status_reply(lua_State* lua) {
  if (has_one_string(lua)) wrap_in_table(lua, "ok");
  return 1;
}

int redis_setresp(lua_State* lua) {
  if (lua_gettop(lua) != 1) raise_reply(lua, "ERR redis.setresp() requires one argument.");
  const std::int64_t version = truncated(lua_tonumber(lua, 1));
  if (version != 2 && version != 3) raise_reply(lua, "ERR RESP version must be 2 or 3.");
  running_call(lua).is_resp3 = version == 3;
  return 0;
}

// ---- Other functions ----

int redis_sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) raise_reply(lua, "ERR wrong number of arguments");
  const std::string_view text = text_at(lua, 1);
  outside_lua(lua, [&](ScriptCall& script) { script.output = sha1_of(text); });
  push_text(lua, running_call(lua).output);
  return 1;
}

int redis_log(lua_State* lua) {
  if (lua_gettop(lua) < 2) raise_reply(lua, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0) {
    raise_reply(lua, "ERR First argument must be a number (log level).");
  }
  const std::int64_t level = truncated(lua_tonumber(lua, 1));
  if (level < 0 || level > warning_level) raise_reply(lua, "ERR Invalid debug level.");
  for (int i = lua_gettop(lua); i > 1; --i) {
    if (lua_tostring(lua, i) != nullptr) continue;
    lua_pushliteral(lua, "");
    lua_replace(lua, i);
  }
  collect_words(lua, 2);
  outside_lua(lua, [&](const ScriptCall& script) { script.log(static_cast<int>(level)); });
  return 0;
}

// Every write replicates, whatever the flags are.
int redis_set_repl(lua_State* lua) {
  if (lua_gettop(lua) != 1) raise_reply(lua, "ERR redis.set_repl() requires two arguments.");
  const std::int64_t flags = truncated(lua_tonumber(lua, 1));
  if (flags >= 0 && flags <= replicate_to_all) return 0;
  raise_reply(lua,
              "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
}

// Scripts always replicate by their effects.
int redis_replicate_commands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

// As in Redis outside its debugger, these do nothing.
int redis_debug(lua_State* /*lua*/) { return 0; }
int redis_breakpoint(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return 1;
}

int math_random(lua_State* lua) {
  const std::uint64_t bits = running_call(lua).random() >> 17U;
  const double fraction = static_cast<double>(bits % INT32_MAX) / INT32_MAX;
  const int count = lua_gettop(lua);
  if (count > 2) raise_error(lua, "wrong number of arguments");
  if (count == 0) {
    lua_pushnumber(lua, fraction);
    return 1;
  }
  const double least = count == 2 ? luaL_checkint(lua, 1) : 1;
  const double most = luaL_checkint(lua, count);
  if (least > most) luaL_argerror(lua, count, "interval is empty");
  lua_pushnumber(lua, least + std::floor(fraction * (most - least + 1)));
  return 1;
}

int math_randomseed(lua_State* lua) {
  const std::uint64_t seed = static_cast<std::uint32_t>(luaL_checkinteger(lua, 1));
  running_call(lua).random.seed(seed << 16U | 0x330eU);
  return 0;
}

}  // namespace

void open_redis(lua_State* lua, ScriptCall** running) {
  lua_pushlightuserdata(lua, static_cast<void*>(running));
  const int upvalue = lua_gettop(lua);
  lua_getglobal(lua, "math");
  add_functions(lua, {{"random", math_random}, {"randomseed", math_randomseed}}, upvalue);
  lua_createtable(lua, 0, 32);
  add_functions(lua,
                {{"acl_check_cmd", redis_acl_check_cmd},
                 {"breakpoint", redis_breakpoint},
                 {"call", redis_call},
                 {"debug", redis_debug},
                 {"error_reply", redis_error_reply},
                 {"log", redis_log},
                 {"pcall", redis_pcall},
                 {"replicate_commands", redis_replicate_commands},
                 {"set_repl", redis_set_repl},
                 {"setresp", redis_setresp},
                 {"sha1hex", redis_sha1hex},
                 {"status_reply", redis_status_reply}},
                upvalue);
  using Constant = std::pair<const char*, int>;
  for (const auto& [name, value] :
       {Constant{"LOG_DEBUG", 0}, Constant{"LOG_VERBOSE", 1}, Constant{"LOG_NOTICE", notice_level},
        Constant{"LOG_WARNING", warning_level}, Constant{"REPL_NONE", 0}, Constant{"REPL_AOF", 1},
        Constant{"REPL_SLAVE", 2}, Constant{"REPL_REPLICA", 2},
        Constant{"REPL_ALL", replicate_to_all},
        Constant{"REDIS_VERSION_NUM", compatible_version_number}}) {
    lua_pushinteger(lua, value);
    lua_setfield(lua, -2, name);
  }
  lua_pushstring(lua, compatible_version);
  lua_setfield(lua, -2, "REDIS_VERSION");
  lua_setglobal(lua, "redis");
  lua_settop(lua, upvalue - 1);
}

}  // namespace rejoin::node::redis
