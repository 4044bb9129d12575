#include <algorithm>
#include <charconv>
#include <climits>
#include <cmath>

#include "redis/scripts/cjson.h"
#include "rejoin/crdt/hex.h"

namespace rejoin::node::redis {
namespace {

class JsonEncoder {
 public:
  JsonEncoder(lua_State* lua, const JsonSettings& settings)
      : lua_(lua), settings_(settings), out_(lua) {}

  void encode(int index) {
    add_value(index, 0);
    out_.push();
  }

 private:
  [[noreturn]] void refuse(int index, const char* reason) const {
    raise_error(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, index), reason);
  }

  void add_value(int index, int depth) {
    switch (lua_type(lua_, index)) {
      case LUA_TSTRING:
        return add_string(text_at(lua_, index));
      case LUA_TNUMBER:
        return add_number(index);
      case LUA_TBOOLEAN:
        return out_.add(lua_toboolean(lua_, index) != 0 ? "true" : "false");
      case LUA_TTABLE:
        return add_table(index, depth + 1);
      case LUA_TNIL:
      case LUA_TLIGHTUSERDATA:
        return out_.add("null");  // the only one is cjson.null
      default:
        refuse(index, "type not supported");
    }
  }

  void add_string(std::string_view text) {
    constexpr std::string_view special = "\"\\/\b\f\n\r\t";
    constexpr std::string_view letters = "\"\\/bfnrt";
    out_.add('"');
    std::size_t copied = 0;
    for (std::size_t i = 0; i < text.size(); ++i) {
      const auto c = static_cast<unsigned char>(text[i]);
      if (c >= ' ' && c != '"' && c != '\\' && c != '/' && c != 0x7f) continue;
      out_.add(text.substr(copied, i - copied));
      copied = i + 1;
      out_.add('\\');
      if (const std::size_t found = special.find(text[i]); found != std::string_view::npos) {
        out_.add(letters[found]);
      } else {
        out_.add("u00");
        out_.add(lower_hex[c / 16]);
        out_.add(lower_hex[c % 16]);
      }
    }
    out_.add(text.substr(copied));
    out_.add('"');
  }

  void add_number(int index) {
    const double number = lua_tonumber(lua_, index);
    if (!std::isfinite(number)) {
      const int policy = settings_.encodes_invalid_numbers;
      if (policy == JsonSettings::refused) refuse(index, "must not be NaN or Inf");
      if (policy == JsonSettings::as_null) return out_.add("null");
      if (std::isnan(number)) return out_.add("nan");
    }
    std::array<char, 32> text{};
    out_.add({text.data(), std::to_chars(text.begin(), text.end(), number,
                                         std::chars_format::general, settings_.number_precision)
                               .ptr});
  }

  void add_table(int table, int depth) {
    if (depth > std::min(settings_.encode_depth_max, JsonSettings::depth_max) ||
        lua_checkstack(lua_, 4) == 0) {
      raise_error(lua_, "Cannot serialise, excessive nesting (%d)", depth);
    }
    Sandbox::of(lua_).check_time();
    const int length = array_length(table);
    length > 0 ? add_array(table, length, depth) : add_object(table, depth);
  }

  // 0 if the table is an object.
  int array_length(int table) const {
    double last = 0;
    double count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      if (key < 1 || key >= INT_MAX || key != std::floor(key)) {
        lua_pop(lua_, 2);
        return 0;
      }
      last = std::max(last, key);
      ++count;
    }
    const bool is_sparse = settings_.sparse_ratio > 0 && last > count * settings_.sparse_ratio &&
                           last > settings_.sparse_safe_length;
    if (!is_sparse) return static_cast<int>(last);
    if (settings_.encodes_sparse_as_object == 0) refuse(table, "excessively sparse array");
    return 0;
  }

  void add_array(int table, int length, int depth) {
    for (int i = 1; i <= length; ++i) {
      out_.add(i == 1 ? '[' : ',');
      lua_rawgeti(lua_, table, i);
      add_value(lua_gettop(lua_), depth);
      lua_pop(lua_, 1);
    }
    out_.add(']');
  }

  void add_object(int table, int depth) {
    const int key = lua_gettop(lua_) + 1;
    out_.add('{');
    bool is_first = true;
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
      if (!is_first) out_.add(',');
      is_first = false;
      if (lua_type(lua_, key) == LUA_TSTRING) {
        add_string(text_at(lua_, key));
      } else if (lua_type(lua_, key) == LUA_TNUMBER) {
        out_.add('"');
        add_number(key);
        out_.add('"');
      } else {
        refuse(key, "table key must be a number or string");
      }
      out_.add(':');
      add_value(key + 1, depth);
    }
    out_.add('}');
  }

  lua_State* lua_;
  const JsonSettings& settings_;
  TextBuffer out_;
};

}  // namespace

void encode_json(lua_State* lua, const JsonSettings& settings) {
  JsonEncoder(lua, settings).encode(1);
}

}  // namespace rejoin::node::redis
