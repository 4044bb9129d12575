// The library cmsgpack. Like Redis's, it lacks MessagePack's binary and extension types.
#include <algorithm>
#include <bit>
#include <cfloat>
#include <climits>
#include <cmath>

#include "redis/scripts/library.h"

namespace rejoin::node::redis {
namespace {

constexpr int packed_depth_max = 16;  // deeper tables become nil
constexpr int unpacked_depth_max = 2000;

// First bytes. The wider forms of a type follow its narrowest one.
enum PackedTag : std::uint8_t {
  tag_short_map = 0x80,
  tag_short_array = 0x90,
  tag_short_string = 0xa0,
  tag_nil = 0xc0,
  tag_false = 0xc2,
  tag_true = 0xc3,
  tag_float = 0xca,
  tag_double = 0xcb,
  tag_unsigned_8 = 0xcc,
  tag_signed_8 = 0xd0,
  tag_string_8 = 0xd9,
  tag_array_16 = 0xdc,
  tag_map_16 = 0xde,
  tag_short_negative = 0xe0,
};

class Packer {
 public:
  explicit Packer(lua_State* lua) : lua_(lua), out_(lua) {}

  void push_result() const { out_.push(); }

  void add_value(int index, int depth) {
    const int type = lua_type(lua_, index);
    if (type == LUA_TSTRING) return add_string(text_at(lua_, index));
    if (type == LUA_TNUMBER) return add_number(lua_tonumber(lua_, index));
    if (type == LUA_TTABLE && depth < packed_depth_max) return add_table(index, depth + 1);
    if (type != LUA_TBOOLEAN) return add_tag(tag_nil);
    add_tag(lua_toboolean(lua_, index) != 0 ? tag_true : tag_false);
  }

 private:
  void add_tag(std::uint64_t tag) { out_.add(static_cast<char>(tag)); }

  // Writes `value` in the narrowest form, from `bytes` up, in which `magnitude` fits.
  void add_sized(unsigned tag, std::size_t bytes, std::uint64_t value, std::uint64_t magnitude) {
    for (; bytes < sizeof value && magnitude >> (8 * bytes) != 0; bytes *= 2) ++tag;
    add_tag(tag);
    out_.add_integer(value, bytes, true);
  }

  void add_string(std::string_view text) {
    const std::size_t size = text.size();
    size < 32 ? add_tag(tag_short_string + size) : add_sized(tag_string_8, 1, size, size);
    out_.add(text);
  }

  void add_number(double number) {
    if (const std::int64_t integer = truncated(number); static_cast<double>(integer) == number) {
      const auto bits = static_cast<std::uint64_t>(integer);
      if (integer >= -32 && integer < 128) return add_tag(bits);
      if (integer > 0) return add_sized(tag_unsigned_8, 1, bits, bits);
      return add_sized(tag_signed_8, 1, bits, ~bits << 1U);
    }
    const bool is_in_range = std::isinf(number) || std::abs(number) <= FLT_MAX;
    if (is_in_range && static_cast<double>(static_cast<float>(number)) == number) {
      return add_sized(tag_float, 4, std::bit_cast<std::uint32_t>(static_cast<float>(number)), 0);
    }
    add_sized(tag_double, 8, std::bit_cast<std::uint64_t>(number), 0);
  }

  void add_table(int table, int depth) {
    luaL_checkstack(lua_, 4, "too many values to pack");
    Sandbox::of(lua_).check_time();
    const int top = lua_gettop(lua_);
    std::size_t count = 0;
    double last = 0;  // infinite if a key is no array index
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      last = std::max(last, key >= 1 && key == std::floor(key) ? key : HUGE_VAL);
      ++count;
    }
    const bool is_array = last == static_cast<double>(count);
    if (count < 16) {
      add_tag((is_array ? tag_short_array : tag_short_map) + count);
    } else {
      add_sized(is_array ? tag_array_16 : tag_map_16, 2, count, count);
    }
    if (is_array) {
      for (int i = 1; i <= last; ++i, lua_pop(lua_, 1)) {
        lua_rawgeti(lua_, table, i);
        add_value(top + 1, depth);
      }
      return;
    }
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
      add_value(top + 1, depth);
      add_value(top + 2, depth);
    }
  }

  lua_State* lua_;
  TextBuffer out_;
};

class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view bytes) : lua_(lua), rest_(bytes) {}

  std::size_t bytes_left() const { return rest_.size(); }

  void push_value(int depth) {
    if (depth > unpacked_depth_max || lua_checkstack(lua_, 3) == 0) {
      raise_error(lua_, "too many values at once; use unpack_one or unpack_limit instead.");
    }
    Sandbox::of(lua_).spend(16);
    const auto tag = static_cast<unsigned>(take_integer(1));
    const auto is = [&](unsigned first, unsigned count) { return tag - first < count; };
    const auto sized = [&](unsigned first, std::size_t bytes, bool is_signed = false) {
      return take_integer(bytes << (tag - first), is_signed);
    };
    if (tag < tag_short_map) return push_integer(tag);
    if (tag >= tag_short_negative) return push_integer(std::uint64_t{tag} - 256);
    if (is(tag_short_map, 16)) return push_map(tag - tag_short_map, depth);
    if (is(tag_short_array, 16)) return push_array(tag - tag_short_array, depth);
    if (is(tag_short_string, 32)) return push_text(lua_, take(tag - tag_short_string));
    if (is(tag_unsigned_8, 4)) return push_integer(sized(tag_unsigned_8, 1));
    if (is(tag_signed_8, 4)) return push_integer(sized(tag_signed_8, 1, true));
    if (is(tag_string_8, 3)) return push_text(lua_, take(sized(tag_string_8, 1)));
    if (is(tag_array_16, 2)) return push_array(sized(tag_array_16, 2), depth);
    if (is(tag_map_16, 2)) return push_map(sized(tag_map_16, 2), depth);
    if (is(tag_false, 2)) return lua_pushboolean(lua_, static_cast<int>(tag == tag_true));
    if (tag == tag_nil) return lua_pushnil(lua_);
    if (tag == tag_double) return lua_pushnumber(lua_, std::bit_cast<double>(take_integer(8)));
    if (tag != tag_float) raise_error(lua_, "Bad data format in input.");
    lua_pushnumber(lua_, std::bit_cast<float>(static_cast<std::uint32_t>(take_integer(4))));
  }

 private:
  std::string_view take(std::uint64_t size) {
    if (size > rest_.size()) raise_error(lua_, "Missing bytes in input.");
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  std::uint64_t take_integer(std::size_t size, bool is_signed = false) {
    return read_integer(take(size), true, is_signed);
  }

  // As in Redis, an unsigned number from 2^63 up wraps around.
  void push_integer(std::uint64_t bits) const {
    lua_pushnumber(lua_, static_cast<lua_Number>(static_cast<std::int64_t>(bits)));
  }

  void push_array(std::uint64_t size, int depth) {
    lua_newtable(lua_);
    for (std::uint64_t i = 1; i <= size; ++i) {
      push_value(depth + 1);
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }

  void push_map(std::uint64_t size, int depth) {
    lua_newtable(lua_);
    for (std::uint64_t i = 0; i < size; ++i) {
      push_value(depth + 1);
      push_value(depth + 1);
      lua_rawset(lua_, -3);
    }
  }

  lua_State* lua_;
  std::string_view rest_;
};

int pack_messages(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) luaL_argerror(lua, 0, "MessagePack pack needs input.");
  Packer packer(lua);
  for (int i = 1; i <= count; ++i) packer.add_value(i, 0);
  packer.push_result();
  return 1;
}

// Unless it reads everything, the first result is the next offset, or -1 at the end.
int unpack_range(lua_State* lua, lua_Integer limit, lua_Integer offset) {
  const std::string_view bytes = text_argument(lua, 1);
  const auto size = static_cast<int>(bytes.size());
  if (offset < 0 || limit < 0) {
    raise_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                static_cast<int>(offset), static_cast<int>(limit));
  }
  if (offset > size) {
    raise_error(lua, "Start offset %d greater than input length %d.", static_cast<int>(offset),
                size);
  }
  const bool reads_all = limit == 0 && offset == 0;
  Unpacker unpacker(lua, bytes.substr(static_cast<std::size_t>(offset)));
  lua_settop(lua, 2);
  int count = 0;
  for (; unpacker.bytes_left() > 0 && (reads_all || count < limit); ++count) unpacker.push_value(0);
  if (reads_all) return count;
  const auto left = static_cast<int>(unpacker.bytes_left());
  lua_pushinteger(lua, left == 0 ? -1 : size - left);
  lua_replace(lua, 2);
  return count + 1;
}

int unpack_all(lua_State* lua) { return unpack_range(lua, 0, 0); }

int unpack_one(lua_State* lua) { return unpack_range(lua, 1, luaL_optinteger(lua, 2, 0)); }

int unpack_limit(lua_State* lua) {
  const lua_Integer limit = luaL_checkinteger(lua, 2);
  return unpack_range(lua, limit, luaL_optinteger(lua, 3, 0));
}

}  // namespace

void open_cmsgpack(lua_State* lua) {
  lua_createtable(lua, 0, 4);
  add_functions(lua, {{"pack", pack_messages},
                      {"unpack", unpack_all},
                      {"unpack_limit", unpack_limit},
                      {"unpack_one", unpack_one}});
  lua_setglobal(lua, "cmsgpack");
}

}  // namespace rejoin::node::redis
