// string.find(), match(), gmatch() and gsub().
#include <algorithm>
#include <cstring>

#include "redis/scripts/matcher.h"

namespace rejoin::node::redis {
namespace {

bool take_anchor(std::string_view& pattern) {
  const bool is_anchored = pattern.starts_with('^');
  pattern.remove_prefix(is_anchored ? 1 : 0);
  return is_anchored;
}

// The offset that the optional third argument selects.
std::size_t start_argument(lua_State* lua, std::string_view text) {
  const lua_Integer given = luaL_optinteger(lua, 3, 1);
  const lua_Integer offset = given < 0 ? given + std::ssize(text) : given - 1;
  return static_cast<std::size_t>(std::clamp<lua_Integer>(offset, 0, std::ssize(text)));
}

int push_range(lua_State* lua, std::size_t end, std::size_t size) {
  lua_pushnumber(lua, static_cast<lua_Number>(end - size + 1));
  lua_pushnumber(lua, static_cast<lua_Number>(end));
  return 2;
}

int push_no_match(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

bool search_from(Matcher& matcher, std::size_t first, std::size_t last) {
  for (std::size_t at = first; at <= last; ++at) {
    if (matcher.matches_at(at)) return true;
  }
  return false;
}

int search_pattern(lua_State* lua, bool reports_range) {
  const std::string_view text = text_argument(lua, 1);
  std::string_view pattern = text_argument(lua, 2);
  const std::size_t start = start_argument(lua, text);
  const bool is_anchored = take_anchor(pattern);
  Matcher matcher(lua, text, pattern);
  if (!search_from(matcher, start, is_anchored ? start : text.size())) return push_no_match(lua);
  if (!reports_range) return matcher.push_captures();
  const int count = push_range(lua, matcher.end(), matcher.matched().size());
  return count + (matcher.has_captures() ? matcher.push_captures() : 0);
}

int string_match(lua_State* lua) { return search_pattern(lua, false); }

// memmem() takes linear time.
int string_find(lua_State* lua) {
  const std::string_view text = text_argument(lua, 1);
  const std::string_view wanted = text_argument(lua, 2);
  if (lua_toboolean(lua, 4) == 0 && std::strpbrk(lua_tostring(lua, 2), "$%(*+-.?[^") != nullptr) {
    return search_pattern(lua, true);
  }
  const std::string_view rest = text.substr(start_argument(lua, text));
  const void* found = memmem(rest.data(), rest.size(), wanted.data(), wanted.size());
  if (found == nullptr) return push_no_match(lua);
  const auto begin = static_cast<std::size_t>(static_cast<const char*>(found) - text.data());
  return push_range(lua, begin + wanted.size(), wanted.size());
}

// The upvalues are the text, the pattern and the offset.
int next_match(lua_State* lua) {
  const std::string_view text = text_at(lua, lua_upvalueindex(1));
  Matcher matcher(lua, text, text_at(lua, lua_upvalueindex(2)));
  const auto start = static_cast<std::size_t>(lua_tointeger(lua, lua_upvalueindex(3)));
  if (!search_from(matcher, start, text.size())) return 0;
  lua_pushnumber(lua, static_cast<lua_Number>(matcher.end() + (matcher.matched().empty() ? 1 : 0)));
  lua_replace(lua, lua_upvalueindex(3));
  return matcher.push_captures();
}

int string_gmatch(lua_State* lua) {
  text_argument(lua, 1);
  text_argument(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

void add_expansion(lua_State* lua, const Matcher& matcher, TextBuffer& result) {
  const std::string_view replacement = text_at(lua, 3);
  for (std::size_t i = 0; i < replacement.size(); ++i) {
    const bool is_escaped = replacement[i] == '%';
    i += is_escaped ? 1 : 0;
    const char c = i < replacement.size() ? replacement[i] : '\0';
    if (!is_escaped || c < '0' || c > '9') {
      result.add(c);
    } else if (c == '0') {
      result.add(matcher.matched());
    } else {
      matcher.push_capture(static_cast<std::size_t>(c - '1'));
      result.add(text_at(lua, -1));
      lua_pop(lua, 1);
    }
  }
}

void add_replacement(lua_State* lua, const Matcher& matcher, TextBuffer& result) {
  if (lua_isstring(lua, 3) != 0) return add_expansion(lua, matcher, result);
  if (lua_istable(lua, 3)) {
    matcher.push_capture(0);
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher.push_captures(), 1);
  }
  const bool keeps_match = lua_toboolean(lua, -1) == 0;
  if (!keeps_match && lua_isstring(lua, -1) == 0) {
    raise_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  result.add(keeps_match ? matcher.matched() : text_at(lua, -1));
  lua_pop(lua, 1);
}

int string_gsub(lua_State* lua) {
  const std::string_view text = text_argument(lua, 1);
  std::string_view pattern = text_argument(lua, 2);
  const lua_Integer most = luaL_optinteger(lua, 4, std::ssize(text) + 1);
  if (lua_isstring(lua, 3) == 0 && !lua_istable(lua, 3) && !lua_isfunction(lua, 3)) {
    luaL_argerror(lua, 3, "string/function/table expected");
  }
  const bool is_anchored = take_anchor(pattern);
  Matcher matcher(lua, text, pattern);
  TextBuffer result(lua);
  lua_Integer count = 0;
  std::size_t copied = 0;
  for (std::size_t at = 0; count < most && search_from(matcher, at, is_anchored ? 0 : text.size());
       ++count) {
    result.add(text.substr(copied, matcher.end() - matcher.matched().size() - copied));
    add_replacement(lua, matcher, result);
    copied = matcher.end();
    at = copied + (matcher.matched().empty() ? 1 : 0);
  }
  result.add(text.substr(copied));
  result.push();
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void open_patterns(lua_State* lua) {
  lua_getglobal(lua, "string");
  add_functions(lua, {{"find", string_find},
                      {"gfind", string_gmatch},
                      {"gmatch", string_gmatch},
                      {"gsub", string_gsub},
                      {"match", string_match}});
  lua_pop(lua, 1);
}

}  // namespace rejoin::node::redis
