#include "redis/scripts/replies.h"

#include <algorithm>
#include <charconv>

namespace rejoin::node::redis {
namespace {

constexpr int reply_depth_max = 1000;

template <class Number>
Number number_of_line(std::string_view line) {
  Number number = 0;
  std::from_chars(line.data(), line.data() + line.size(), number);
  return number;
}

std::string_view take_payload(std::string_view& replies, std::size_t size) {
  const std::string_view payload = replies.substr(0, size);
  replies.remove_prefix(size + 2);
  return payload;
}

void push_verbatim(lua_State* lua, std::string_view payload) {
  push_text(lua, payload.substr(4));
  wrap_in_table(lua, "string");
  push_text(lua, payload.substr(0, 3));
  lua_setfield(lua, -2, "format");
  wrap_in_table(lua, "verbatim_string");
}

void push_aggregate(lua_State* lua, char type, int size, std::string_view& replies) {
  luaL_checkstack(lua, 5, "reply");
  lua_createtable(lua, type == '*' ? size : 0, 0);
  for (int i = 1; i <= size; ++i) {
    push_reply(lua, replies);
    if (type == '*') {
      lua_rawseti(lua, -2, i);
      continue;
    }
    type == '%' ? push_reply(lua, replies) : lua_pushboolean(lua, 1);
    lua_rawset(lua, -3);
  }
  if (type != '*') wrap_in_table(lua, type == '%' ? "map" : "set");
}

std::string on_one_line(std::string_view text) {
  std::string line(text);
  std::ranges::replace_if(
      line, [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return line;
}

class ValueWriter {
 public:
  ValueWriter(lua_State* lua, Reply& reply, bool has_booleans)
      : lua_(lua), reply_(reply), has_booleans_(has_booleans) {}

  void write(int index, int depth) {
    Sandbox::of(lua_).check_time();
    reply_.check_room(0);
    const int type = lua_type(lua_, index);
    if (type == LUA_TSTRING) return reply_.bulk(text_at(lua_, index));
    if (type == LUA_TNUMBER) return reply_.integer(truncated(lua_tonumber(lua_, index)));
    if (type == LUA_TBOOLEAN) {
      const bool value = lua_toboolean(lua_, index) != 0;
      if (has_booleans_) return reply_.boolean(value);
      return value ? reply_.integer(1) : reply_.null();
    }
    if (type != LUA_TTABLE) return reply_.null();
    if (depth == reply_depth_max || lua_checkstack(lua_, 5) == 0) {
      return reply_.error("ERR reached lua stack limit");
    }
    const int top = lua_gettop(lua_);
    write_table(index, depth + 1);
    lua_settop(lua_, top);
  }

 private:
  // If so, the field is left on the stack.
  bool has_field(int table, const char* name, int type) const {
    if (push_raw_field(lua_, table, name) == type) return true;
    lua_pop(lua_, 1);
    return false;
  }

  std::string line_on_top() const {
    reply_.check_room(lua_objlen(lua_, -1));
    return on_one_line(text_at(lua_, -1));
  }

  void write_table(int table, int depth) {
    if (has_field(table, "err", LUA_TSTRING)) return reply_.error(line_on_top());
    if (has_field(table, "ok", LUA_TSTRING)) return reply_.status(line_on_top());
    if (has_field(table, "double", LUA_TNUMBER)) return reply_.real(lua_tonumber(lua_, -1));
    if (has_field(table, "big_number", LUA_TSTRING)) return reply_.big_number(line_on_top());
    if (has_field(table, "verbatim_string", LUA_TTABLE) && has_field(-1, "format", LUA_TSTRING) &&
        has_field(-2, "string", LUA_TSTRING)) {
      return reply_.verbatim(text_at(lua_, -1), text_at(lua_, -2));
    }
    if (has_field(table, "map", LUA_TTABLE)) return write_entries(true, depth);
    if (has_field(table, "set", LUA_TTABLE)) return write_entries(false, depth);
    write_array(table, depth);
  }

  void write_entries(bool with_values, int depth) {
    const int table = lua_gettop(lua_);
    std::size_t count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) ++count;
    with_values ? reply_.map(count) : reply_.set(count);
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
      write(table + 1, depth);
      if (with_values) write(table + 2, depth);
    }
  }

  // It ends before the first nil.
  void write_array(int table, int depth) {
    int count = 0;
    for (;; ++count) {
      Sandbox::of(lua_).spend(16);
      lua_rawgeti(lua_, table, count + 1);
      const bool has_ended = lua_isnil(lua_, -1);
      lua_pop(lua_, 1);
      if (has_ended) break;
    }
    reply_.array(static_cast<std::size_t>(count));
    for (int i = 1; i <= count; ++i, lua_pop(lua_, 1)) {
      lua_rawgeti(lua_, table, i);
      write(lua_gettop(lua_), depth);
    }
  }

  lua_State* lua_;
  Reply& reply_;
  bool has_booleans_;
};

}  // namespace

void wrap_in_table(lua_State* lua, const char* name) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, name);
}

void push_error_table(lua_State* lua, std::string_view text) {
  lua_pushstring(lua, text.find(' ') == std::string_view::npos ? "ERR " : "");
  push_text(lua, text.substr(0, text.find_last_not_of("\r\n") + 1));
  lua_concat(lua, 2);
  wrap_in_table(lua, "err");
}

void push_reply(lua_State* lua, std::string_view& replies) {
  const char type = replies.front();
  const std::string_view line = take_payload(replies, replies.find("\r\n")).substr(1);
  const auto number = number_of_line<std::int64_t>(line);
  switch (type) {
    case '-':
      return push_error_table(lua, line);
    case '+':
      push_text(lua, line);
      return wrap_in_table(lua, "ok");
    case ':':
      return lua_pushnumber(lua, static_cast<lua_Number>(number));
    case ',':
      lua_pushnumber(lua, number_of_line<double>(line));
      return wrap_in_table(lua, "double");
    case '_':
      return lua_pushnil(lua);
    default:
      break;
  }
  if (number < 0) return lua_pushboolean(lua, 0);
  const auto size = static_cast<std::size_t>(number);
  if (type == '$') return push_text(lua, take_payload(replies, size));
  if (type == '=') return push_verbatim(lua, take_payload(replies, size));
  push_aggregate(lua, type, static_cast<int>(number), replies);
}

void write_as_reply(lua_State* lua, Reply& reply, bool has_booleans) {
  lua_gc(lua, LUA_GCSTOP, 0);  // or a weak table could shrink after its size was written
  ValueWriter(lua, reply, has_booleans).write(lua_gettop(lua), 0);
}

}  // namespace rejoin::node::redis
