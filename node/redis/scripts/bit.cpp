// The library bit: operations on 32-bit integers, as Lua BitOp defines them.
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdlib>
#include <functional>

#include "redis/scripts/library.h"
#include "rejoin/crdt/hex.h"

namespace rejoin::node::redis {
namespace {

// Rounded to the nearest integer, modulo 2^32.
std::uint32_t word_argument(lua_State* lua, int index) {
  const double number = std::nearbyint(luaL_checknumber(lua, index));
  return static_cast<std::uint32_t>(truncated(std::fmod(number, 0x1p32)));
}

int push_word(lua_State* lua, std::uint32_t word) {
  lua_pushnumber(lua, static_cast<std::int32_t>(word));
  return 1;
}

template <class Operation>
int fold_words(lua_State* lua) {
  check_argument_bytes(lua);
  std::uint32_t result = word_argument(lua, 1);
  for (int i = lua_gettop(lua); i > 1; --i) result = Operation()(result, word_argument(lua, i));
  return push_word(lua, result);
}

template <std::uint32_t (*Operation)(std::uint32_t, int)>
int shift_word(lua_State* lua) {
  const std::uint32_t word = word_argument(lua, 1);
  return push_word(lua, Operation(word, static_cast<int>(word_argument(lua, 2) % 32)));
}

std::uint32_t shifted_left(std::uint32_t word, int places) { return word << places; }
std::uint32_t shifted_right(std::uint32_t word, int places) { return word >> places; }
std::uint32_t shifted_with_sign(std::uint32_t word, int places) {
  return static_cast<std::uint32_t>(static_cast<std::int32_t>(word) >> places);
}
std::uint32_t rotated_left(std::uint32_t word, int places) { return std::rotl(word, places); }
std::uint32_t rotated_right(std::uint32_t word, int places) { return std::rotr(word, places); }

int normalize_word(lua_State* lua) { return push_word(lua, word_argument(lua, 1)); }
int invert_word(lua_State* lua) { return push_word(lua, ~word_argument(lua, 1)); }
int swap_bytes(lua_State* lua) { return push_word(lua, __builtin_bswap32(word_argument(lua, 1))); }

// A negative number of digits selects capitals.
int word_to_hex(lua_State* lua) {
  std::uint32_t word = word_argument(lua, 1);
  const std::int64_t wanted =
      lua_isnone(lua, 2) ? 8 : static_cast<std::int32_t>(word_argument(lua, 2));
  const std::string_view digits = wanted < 0 ? upper_hex : lower_hex;
  std::array<char, 8> text{};
  const auto size = static_cast<std::size_t>(std::min<std::int64_t>(std::abs(wanted), 8));
  for (std::size_t i = size; i-- > 0; word /= 16) text[i] = digits[word % 16];
  push_text(lua, {text.data(), size});
  return 1;
}

}  // namespace

void open_bit(lua_State* lua) {
  lua_createtable(lua, 0, 12);
  add_functions(lua, {{"arshift", shift_word<shifted_with_sign>},
                      {"band", fold_words<std::bit_and<>>},
                      {"bnot", invert_word},
                      {"bor", fold_words<std::bit_or<>>},
                      {"bswap", swap_bytes},
                      {"bxor", fold_words<std::bit_xor<>>},
                      {"lshift", shift_word<shifted_left>},
                      {"rol", shift_word<rotated_left>},
                      {"ror", shift_word<rotated_right>},
                      {"rshift", shift_word<shifted_right>},
                      {"tobit", normalize_word},
                      {"tohex", word_to_hex}});
  lua_setglobal(lua, "bit");
}

}  // namespace rejoin::node::redis
