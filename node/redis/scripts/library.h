// The libraries that scripts get, and what their functions share. The rules of sandbox.h apply.
#pragma once

#include <array>
#include <cstdint>
#include <initializer_list>
#include <string_view>

#include "redis/scripts/sandbox.h"

namespace rejoin::node::redis {

// These add or replace globals.
void open_standard_libraries(lua_State* lua);
void open_patterns(lua_State* lua);  // in `string`
void open_cjson(lua_State* lua);
void open_cmsgpack(lua_State* lua);
void open_struct(lua_State* lua);
void open_bit(lua_State* lua);
// Makes the globals and the libraries read-only. Pushes a table through which globals can be set.
void seal_globals(lua_State* lua);

// Compiles source text, never bytecode. Pushes the function, or an error message and returns false.
bool compile_text(lua_State* lua, std::string_view text, const char* name);

// Adds functions to the table on top of the stack. `upvalue` is a stack index from the bottom.
void add_functions(lua_State* lua, std::initializer_list<luaL_Reg> functions, int upvalue = 0);
// Replaces a function of the table on top of the stack by a wrapper that ends in call_wrapped().
void wrap_function(lua_State* lua, const char* name, lua_CFunction wrapper);
int call_wrapped(lua_State* lua);

void push_text(lua_State* lua, std::string_view text);
std::string_view text_at(lua_State* lua, int index);  // of a string, or a number that becomes one
std::string_view text_argument(lua_State* lua, int index);
// Pushes a field without calling a metamethod, and returns its type.
int push_raw_field(lua_State* lua, int table, const char* name);
// Truncates. A number out of range becomes INT64_MIN, as in Redis on x86-64.
std::int64_t truncated(double number);
// For a function that converts any number of strings to numbers. One long string can be passed
// thousands of times, so each argument counts towards the memory limit.
void check_argument_bytes(lua_State* lua);

template <class... Values>
[[noreturn]] void raise_error(lua_State* lua, const char* format, Values... values) {
  luaL_error(lua, format, values...);
  __builtin_unreachable();
}

// Builds a string in the sandbox's heap. It occupies the stack slot that its constructor pushes.
// Unlike with luaL_Buffer, the stack above it may be used freely.
class TextBuffer {
 public:
  explicit TextBuffer(lua_State* lua);
  TextBuffer(const TextBuffer&) = delete;
  TextBuffer& operator=(const TextBuffer&) = delete;

  void reserve(std::size_t capacity);
  void add(std::string_view bytes);
  void add(char byte) { add({&byte, 1}); }
  void add_integer(std::uint64_t value, std::size_t bytes, bool is_big_endian);
  std::string_view view() const { return {data_, size_}; }
  void clear() { size_ = 0; }
  void push() const { push_text(lua_, view()); }

 private:
  lua_State* lua_;
  Sandbox& sandbox_;
  int slot_;
  std::array<char, 256> first_ = {};
  char* data_ = first_.data();
  std::size_t size_ = 0;
  std::size_t capacity_ = first_.size();
};

// The inverse of add_integer(). Of more than 8 bytes, the least significant ones count.
std::uint64_t read_integer(std::string_view bytes, bool is_big_endian, bool is_signed);

}  // namespace rejoin::node::redis
