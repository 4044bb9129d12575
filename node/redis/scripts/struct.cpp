// The library struct, which converts between values and binary records.
#include <algorithm>
#include <bit>
#include <climits>
#include <optional>

#include "redis/scripts/library.h"

namespace rejoin::node::redis {
namespace {

struct RecordField {
  char letter;
  std::size_t size;     // 0 for "s" and "c0", whose size varies
  std::size_t padding;  // before it
  bool is_big_endian;

  bool is_text() const { return letter == 'c' || letter == 's'; }
};

// Reads the format, which is the first argument.
class RecordFormat {
 public:
  explicit RecordFormat(lua_State* lua) : lua_(lua), at_(luaL_checkstring(lua, 1)) {}

  // The next field, if the record has `offset` bytes before it.
  std::optional<RecordField> next(std::size_t offset) {
    while (*at_ != '\0') {
      Sandbox::of(lua_).spend(1);
      const char letter = *at_++;
      if (letter == '<' || letter == '>') {
        is_big_endian_ = letter == '>';
      } else if (letter == '!') {
        set_alignment(take_number(8));
      } else if (letter != ' ') {
        const std::size_t size = take_size(letter);
        const std::size_t unit = letter == 'c' || size == 0 ? 1 : std::min(size, alignment_);
        const std::size_t mask = unit - 1;
        return RecordField{letter, size, (unit - (offset & mask)) & mask, is_big_endian_};
      }
    }
    return std::nullopt;
  }

 private:
  int take_number(int otherwise) {
    if (*at_ < '0' || *at_ > '9') return otherwise;
    std::int64_t number = 0;
    for (; *at_ >= '0' && *at_ <= '9'; ++at_) {
      number = number * 10 + (*at_ - '0');
      if (number > INT_MAX) raise_error(lua_, "integral size overflow");
    }
    return static_cast<int>(number);
  }

  void set_alignment(int bytes) {
    alignment_ = static_cast<std::size_t>(bytes);
    if (!std::has_single_bit(alignment_)) {
      raise_error(lua_, "alignment %d is not a power of 2", bytes);
    }
  }

  std::size_t take_size(char letter) {
    const auto is_one_of = [&](std::string_view all) { return all.find(letter) < all.size(); };
    if (letter == 's') return 0;
    if (is_one_of("bBx")) return 1;
    if (is_one_of("hH")) return 2;
    if (letter == 'f') return 4;
    if (is_one_of("lLTd")) return 8;
    if (letter == 'c') return static_cast<std::size_t>(take_number(1));
    if (!is_one_of("iI")) {
      luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", letter));
    }
    const int size = take_number(4);
    if (size > 32) raise_error(lua_, "integral size %d is larger than limit of 32", size);
    return static_cast<std::size_t>(size);
  }

  lua_State* lua_;
  const char* at_;
  bool is_big_endian_ = std::endian::native == std::endian::big;
  std::size_t alignment_ = 1;
};

std::uint64_t bits_of_number(char letter, double number) {
  if (letter == 'd') return std::bit_cast<std::uint64_t>(number);
  if (letter == 'f') return std::bit_cast<std::uint32_t>(static_cast<float>(number));
  if (number >= 0x1p63) return number < 0x1p64 ? static_cast<std::uint64_t>(number) : 0;
  return static_cast<std::uint64_t>(truncated(number));
}

double number_in(const RecordField& field, std::string_view bytes) {
  const bool is_signed = field.letter >= 'a';
  const std::uint64_t bits = read_integer(bytes, field.is_big_endian, is_signed);
  if (field.letter == 'd') return std::bit_cast<double>(bits);
  if (field.letter == 'f') return std::bit_cast<float>(static_cast<std::uint32_t>(bits));
  if (is_signed) return static_cast<double>(static_cast<std::int64_t>(bits));
  return static_cast<double>(bits);
}

int pack_record(lua_State* lua) {
  check_argument_bytes(lua);
  RecordFormat format(lua);
  lua_pushnil(lua);  // the value of a missing argument
  TextBuffer record(lua);
  int argument = 1;
  while (const std::optional<RecordField> field = format.next(record.view().size())) {
    record.add_integer(0, field->padding, false);
    if (field->letter == 'x') {
      record.add('\0');
    } else if (field->is_text()) {
      const std::string_view text = text_argument(lua, ++argument);
      if (text.size() < field->size) luaL_argerror(lua, argument + 1, "string too short");
      record.add(field->size == 0 ? text : text.substr(0, field->size));
      if (field->letter == 's') record.add('\0');
    } else {
      const std::uint64_t bits = bits_of_number(field->letter, luaL_checknumber(lua, ++argument));
      record.add_integer(bits, field->size, field->is_big_endian);
    }
  }
  record.push();
  return 1;
}

// The size of a field "c0" is the value before it, which it replaces.
std::size_t pop_text_size(lua_State* lua, int first_result) {
  if (lua_gettop(lua) < first_result || lua_isnumber(lua, -1) == 0) {
    raise_error(lua, "format 'c0' needs a previous size");
  }
  const auto size = static_cast<std::size_t>(truncated(lua_tonumber(lua, -1)));
  lua_pop(lua, 1);
  return size;
}

int unpack_record(lua_State* lua) {
  RecordFormat format(lua);
  const std::string_view record = text_argument(lua, 2);
  const lua_Integer position = luaL_optinteger(lua, 3, 1);
  if (position == 0) luaL_argerror(lua, 3, "offset must be 1 or greater");
  std::size_t offset = static_cast<std::size_t>(position) - 1;
  const auto take = [&](std::size_t size) {
    if (offset > record.size() || size > record.size() - offset) {
      luaL_argerror(lua, 2, "data string too short");
    }
    offset += size;
    return record.substr(offset - size, size);
  };
  const int first_result = lua_gettop(lua) + 1;
  while (const std::optional<RecordField> field = format.next(offset)) {
    luaL_checkstack(lua, 2, "too many results");
    take(field->padding);
    const std::string_view bytes = take(field->size);
    if (field->letter == 's') {
      const std::size_t end = record.find('\0', offset);
      if (end == std::string_view::npos) raise_error(lua, "unfinished string in data");
      push_text(lua, take(end - offset));
      ++offset;
    } else if (field->letter == 'c') {
      push_text(lua, field->size > 0 ? bytes : take(pop_text_size(lua, first_result)));
    } else if (field->letter != 'x') {
      lua_pushnumber(lua, number_in(*field, bytes));
    }
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(offset + 1));
  return lua_gettop(lua) - first_result + 1;
}

int record_size(lua_State* lua) {
  RecordFormat format(lua);
  std::size_t size = 0;
  while (const std::optional<RecordField> field = format.next(size)) {
    if (field->is_text() && field->size == 0) {
      luaL_argerror(
          lua, 1,
          field->letter == 's' ? "option 's' has no fixed size" : "option 'c0' has no fixed size");
    }
    size += field->padding + field->size;
  }
  lua_pushnumber(lua, static_cast<lua_Number>(size));
  return 1;
}

}  // namespace

void open_struct(lua_State* lua) {
  lua_createtable(lua, 0, 3);
  add_functions(lua, {{"pack", pack_record}, {"size", record_size}, {"unpack", unpack_record}});
  lua_setglobal(lua, "struct");
}

}  // namespace rejoin::node::redis
