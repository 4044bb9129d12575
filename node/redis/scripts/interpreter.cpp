#include "redis/scripts/interpreter.h"

#include "redis/execution/batch.h"
#include "redis/scripts/redis_library.h"
#include "redis/scripts/replies.h"

namespace rejoin::node::redis {
namespace {

constexpr const char* chunk_name = "@user_script";
constexpr int writable_globals = 1;  // the bottom of the stack

void open_libraries(lua_State* lua, ScriptCall** running) {
  open_standard_libraries(lua);
  open_bit(lua);
  open_cjson(lua);
  open_cmsgpack(lua);
  open_struct(lua);
  open_redis(lua, running);
  seal_globals(lua);
}

void push_error_text(lua_State* lua) {
  if (lua_istable(lua, 1)) {
    if (push_raw_field(lua, 1, "err") != LUA_TSTRING) lua_pushliteral(lua, "ERR unknown error");
  } else if (lua_isboolean(lua, 1)) {
    lua_pushstring(lua, lua_toboolean(lua, 1) != 0 ? "ERR true" : "ERR false");
  } else {
    lua_pushfstring(lua, "ERR %s",
                    lua_isstring(lua, 1) != 0 ? lua_tostring(lua, 1) : luaL_typename(lua, 1));
  }
}

// The error handler. It turns any error into the text of the reply. Its upvalue is the SHA.
int describe_error(lua_State* lua) {
  push_error_text(lua);
  lua_Debug frame{};
  int level = 0;
  do {
    if (lua_getstack(lua, ++level, &frame) == 0) return 1;
    lua_getinfo(lua, "Sl", &frame);
  } while (std::string_view(frame.what) == "C");
  lua_pushfstring(lua, " script: %s, on %s:%d.", lua_tostring(lua, lua_upvalueindex(1)),
                  frame.source, frame.currentline);
  lua_concat(lua, 2);
  return 1;
}

void set_word_list(lua_State* lua, const char* name, std::span<const std::string_view> words) {
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  int index = 0;
  for (const std::string_view word : words) {
    push_text(lua, word);
    lua_rawseti(lua, -2, ++index);
  }
  lua_setfield(lua, writable_globals, name);
}

// Pushes its result, or its error as {err = text}.
void call_script(lua_State* lua, const Script& script) {
  push_text(lua, script.sha);
  lua_pushcclosure(lua, describe_error, 1);
  const int handler = lua_gettop(lua);
  int status = luaL_loadbuffer(lua, script.bytecode.data(), script.bytecode.size(), chunk_name);
  if (status == 0) status = lua_pcall(lua, 0, 1, handler);
  if (status == 0) return;
  if (status != LUA_ERRRUN) lua_pushfstring(lua, "ERR %s", lua_tostring(lua, -1));
  wrap_in_table(lua, "err");
}

int add_bytecode(lua_State* /*lua*/, const void* bytes, std::size_t size, void* buffer) {
  static_cast<TextBuffer*>(buffer)->add({static_cast<const char*>(bytes), size});
  return 0;
}

}  // namespace

Interpreter::Interpreter(std::size_t bytes_max)
    : sandbox_(bytes_max, [this](lua_State* lua) { open_libraries(lua, &running_); }) {}

std::string Interpreter::compile(Call& call, std::string_view source) {
  std::string bytecode;
  run_in_sandbox(call, [&](lua_State* lua) {
    TextBuffer buffer(lua);
    if (!compile_text(lua, source, chunk_name)) {
      fail(std::string("ERR Error compiling script (new function): ") + lua_tostring(lua, -1));
    }
    lua_dump(lua, add_bytecode, &buffer);
    bytecode = buffer.view();
  });
  return bytecode;
}

void Interpreter::run(Call& call, const Script& script, std::size_t key_count, bool is_read_only) {
  ScriptCall running{call, is_read_only, ScriptCall::Random(call.random_below(UINT64_MAX))};
  running_ = &running;
  run_in_sandbox(call, [&](lua_State* lua) {
    set_word_list(lua, "KEYS", call.from(3).first(key_count));
    set_word_list(lua, "ARGV", call.from(3 + key_count));
    call_script(lua, script);
    running.output.clear();
    Reply reply(running.output, call.reply().is_resp3(), sandbox_.room());
    write_as_reply(lua, reply, running.is_resp3);
  });
  call.reply().encoded(running.output);
}

void Interpreter::run_in_sandbox(Call& call, const Sandbox::Body& body) {
  struct Ending {
    ScriptCall*& running;
    ~Ending() { running = nullptr; }
  };
  const Ending ending{running_};
  Sandbox::Outcome outcome = Sandbox::Outcome::done;
  try {
    outcome = sandbox_.run([&] { return call.batch().check_script(); }, body);
    if (running_ != nullptr && running_->failure) std::rethrow_exception(running_->failure);
  } catch (const ReplyTooLarge&) {
    outcome = Sandbox::Outcome::out_of_memory;
  }
  switch (outcome) {
    case Sandbox::Outcome::done:
      return;
    case Sandbox::Outcome::out_of_memory:
      fail_script_limit("needed more than " + std::to_string(sandbox_.bytes_max()) +
                        " bytes of memory (redis.script_memory_max)");
    case Sandbox::Outcome::failed:
      fail_script_limit("caused an error that Lua could not handle");
  }
}

}  // namespace rejoin::node::redis
