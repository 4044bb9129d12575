#include "redis/scripts/library.h"

#include <algorithm>

namespace rejoin::node::redis {

// The parser takes quadratic time for some inputs, so it gets the text in small pieces.
bool compile_text(lua_State* lua, std::string_view text, const char* name) {
  if (text.starts_with(LUA_SIGNATURE[0])) {
    lua_pushliteral(lua, "bytecode is not allowed");
    return false;
  }
  const lua_Reader read = [](lua_State* state, void* rest, std::size_t* size) {
    Sandbox::of(state).check_time();
    std::string_view& unread = *static_cast<std::string_view*>(rest);
    const std::string_view piece = unread.substr(0, 64);
    unread.remove_prefix(piece.size());
    *size = piece.size();
    return piece.data();
  };
  // Lua 5.1's parser does not protect the name from the collector.
  lua_pushstring(lua, name);
  const bool is_compiled = lua_load(lua, read, &text, name) == 0;
  lua_remove(lua, -2);
  return is_compiled;
}

void add_functions(lua_State* lua, std::initializer_list<luaL_Reg> functions, int upvalue) {
  for (const luaL_Reg& function : functions) {
    if (upvalue != 0) lua_pushvalue(lua, upvalue);
    lua_pushcclosure(lua, function.func, upvalue != 0 ? 1 : 0);
    lua_setfield(lua, -2, function.name);
  }
}

// The wrapped function runs in the wrapper's frame, so its errors name the right function. It also
// sees the wrapper's upvalues, of which the first is therefore its own.
void wrap_function(lua_State* lua, const char* name, lua_CFunction wrapper) {
  lua_getfield(lua, -1, name);
  if (lua_getupvalue(lua, -1, 1) == nullptr) lua_pushnil(lua);
  lua_insert(lua, -2);
  lua_pushcclosure(lua, wrapper, 2);
  lua_setfield(lua, -2, name);
}

int call_wrapped(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(2))(lua); }

void push_text(lua_State* lua, std::string_view text) {
  constexpr std::size_t interning_steps = 64;
  Sandbox::of(lua).spend(text.size() + interning_steps);
  lua_pushlstring(lua, text.empty() ? "" : text.data(), text.size());
}

std::string_view text_at(lua_State* lua, int index) {
  std::size_t size = 0;
  const char* data = lua_tolstring(lua, index, &size);
  return {data, size};
}

std::string_view text_argument(lua_State* lua, int index) {
  std::size_t size = 0;
  const char* data = luaL_checklstring(lua, index, &size);
  return {data, size};
}

int push_raw_field(lua_State* lua, int table, const char* name) {
  lua_pushstring(lua, name);
  lua_rawget(lua, table < 0 ? table - 1 : table);
  return lua_type(lua, -1);
}

std::int64_t truncated(double number) {
  return number >= -0x1p63 && number < 0x1p63 ? static_cast<std::int64_t>(number) : INT64_MIN;
}

void check_argument_bytes(lua_State* lua) {
  std::size_t bytes = 0;
  for (int i = lua_gettop(lua); i > 0; --i) {
    if (lua_type(lua, i) == LUA_TSTRING) bytes += lua_objlen(lua, i);
  }
  Sandbox& sandbox = Sandbox::of(lua);
  if (bytes > sandbox.bytes_max()) sandbox.stop(Sandbox::Outcome::out_of_memory);
}

TextBuffer::TextBuffer(lua_State* lua)
    : lua_(lua), sandbox_(Sandbox::of(lua)), slot_(lua_gettop(lua) + 1) {
  lua_pushnil(lua);
}

void TextBuffer::reserve(std::size_t capacity) {
  if (capacity <= capacity_) return;
  auto* larger = static_cast<char*>(lua_newuserdata(lua_, capacity));
  std::copy_n(data_, size_, larger);
  lua_replace(lua_, slot_);
  data_ = larger;
  capacity_ = capacity;
}

void TextBuffer::add(std::string_view bytes) {
  sandbox_.spend(bytes.size() + 1);
  if (bytes.size() > capacity_ - size_) reserve(std::max(2 * capacity_, size_ + bytes.size()));
  std::ranges::copy(bytes, data_ + size_);
  size_ += bytes.size();
}

void TextBuffer::add_integer(std::uint64_t value, std::size_t bytes, bool is_big_endian) {
  for (std::size_t i = 0; i < bytes; ++i) {
    const std::size_t place = is_big_endian ? bytes - 1 - i : i;
    add(static_cast<char>(place < sizeof value ? value >> (8 * place) : 0));
  }
}

std::uint64_t read_integer(std::string_view bytes, bool is_big_endian, bool is_signed) {
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const auto byte = static_cast<unsigned char>(bytes[is_big_endian ? i : bytes.size() - 1 - i]);
    if (i == 0 && is_signed && byte >= 0x80) value = UINT64_MAX;
    value = value << 8U | byte;
  }
  return value;
}

}  // namespace rejoin::node::redis
