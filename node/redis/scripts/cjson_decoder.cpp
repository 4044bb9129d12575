#include <strings.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <optional>

#include "redis/scripts/cjson.h"

namespace rejoin::node::redis {
namespace {

// Reading a token that is a whole value pushes that value.
struct JsonToken {
  static constexpr char scalar = 'v';
  static constexpr char string = '"';
  static constexpr char end = '\0';
  static constexpr char error = '!';

  char kind;         // one of these, or the punctuation mark
  const char* name;  // in an error message
  const char* position;
};

// Lua's strings end in a zero byte, so it can always look one character ahead.
class JsonDecoder {
 public:
  JsonDecoder(lua_State* lua, const JsonSettings& settings, const char* text)
      : lua_(lua), settings_(settings), begin_(text), at_(text), unescaped_(lua) {}

  void decode() {
    push_value(next_token(), 0);
    expect(next_token(), JsonToken::end, "the end");
  }

 private:
  int column_of(const char* position) const { return static_cast<int>(position - begin_) + 1; }

  void expect(const JsonToken& token, char kind, const char* expected) const {
    if (token.kind == kind) return;
    raise_error(lua_, "Expected %s but found %s at character %d", expected, token.name,
                column_of(token.position));
  }

  void push_value(const JsonToken& token, int depth) {
    if (token.kind == JsonToken::string) return;
    if (token.kind != '[' && token.kind != '{') return expect(token, JsonToken::scalar, "value");
    if (++depth > std::min(settings_.decode_depth_max, JsonSettings::depth_max) ||
        lua_checkstack(lua_, 4) == 0) {
      raise_error(lua_, "Found too many nested data structures (%d) at character %d", depth,
                  column_of(token.position));
    }
    lua_newtable(lua_);
    token.kind == '[' ? fill_array(depth) : fill_object(depth);
  }

  void fill_array(int depth) {
    JsonToken token = next_token();
    if (token.kind == ']') return;
    for (int index = 1;; ++index, token = next_token()) {
      push_value(token, depth);
      lua_rawseti(lua_, -2, index);
      token = next_token();
      if (token.kind == ']') return;
      expect(token, ',', "comma or array end");
    }
  }

  void fill_object(int depth) {
    JsonToken token = next_token();
    if (token.kind == '}') return;
    for (;; token = next_token()) {
      expect(token, JsonToken::string, "object key string");
      expect(next_token(), ':', "colon");
      push_value(next_token(), depth);
      lua_rawset(lua_, -3);
      token = next_token();
      if (token.kind == '}') return;
      expect(token, ',', "comma or object end");
    }
  }

  // ---- Tokens ----

  JsonToken invalid(const char* what) const { return {JsonToken::error, what, at_}; }
  JsonToken punctuation(const char* name) {
    const char* position = at_++;
    return {*position, name, position};
  }

  bool take(std::string_view word) {
    for (std::size_t i = 0; i < word.size(); ++i) {
      if (at_[i] != word[i]) return false;
    }
    at_ += word.size();
    return true;
  }

  JsonToken next_token() {
    Sandbox::of(lua_).spend(16);
    while (*at_ == ' ' || *at_ == '\t' || *at_ == '\n' || *at_ == '\r') ++at_;
    const char* position = at_;
    switch (*at_) {
      case '\0':
        return {JsonToken::end, "T_END", position};
      case '{':
        return punctuation("T_OBJ_BEGIN");
      case '}':
        return punctuation("T_OBJ_END");
      case '[':
        return punctuation("T_ARR_BEGIN");
      case ']':
        return punctuation("T_ARR_END");
      case ':':
        return punctuation("T_COLON");
      case ',':
        return punctuation("T_COMMA");
      case '"':
        return read_string();
      default:
        break;
    }
    if (take("true") || take("false")) {
      lua_pushboolean(lua_, static_cast<int>(*position == 't'));
      return {JsonToken::scalar, "T_BOOLEAN", position};
    }
    if (!take("null")) return read_number();
    lua_pushlightuserdata(lua_, nullptr);
    return {JsonToken::scalar, "T_NULL", position};
  }

  static bool is_digit(char c) { return c >= '0' && c <= '9'; }

  // Whether strtod() may accept it, though JSON does not.
  bool is_at_invalid_number() const {
    const char* digits = *at_ == '-' ? at_ + 1 : at_;
    if (*digits == '0') return is_digit(digits[1]) || digits[1] == 'x' || digits[1] == 'X';
    return *at_ == '+' || strncasecmp(digits, "inf", 3) == 0 || strncasecmp(digits, "nan", 3) == 0;
  }

  JsonToken read_number() {
    const bool is_ordinary = *at_ == '-' || is_digit(*at_);
    if (is_at_invalid_number() ? settings_.decodes_invalid_numbers == JsonSettings::refused
                               : !is_ordinary) {
      return invalid(is_ordinary ? "invalid number" : "invalid token");
    }
    char* end = nullptr;
    const double number = std::strtod(at_, &end);
    if (end == at_) return invalid("invalid number");
    lua_pushnumber(lua_, number);
    const JsonToken token{JsonToken::scalar, "T_NUMBER", at_};
    at_ = end;
    return token;
  }

  JsonToken read_string() {
    constexpr std::string_view letters = "\"\\/bfnrt";
    constexpr std::string_view meanings = "\"\\/\b\f\n\r\t";
    const char* position = at_++;
    unescaped_.clear();
    for (;;) {
      const char* run = at_;
      while (*at_ != '"' && *at_ != '\\' && *at_ != '\0') ++at_;
      unescaped_.add({run, at_});
      if (*at_ == '\0') return invalid("unexpected end of string");
      if (take("\"")) break;
      if (at_[1] == 'u') {
        if (!read_code_point()) return invalid("invalid unicode escape code");
        continue;
      }
      const std::size_t letter = letters.find(at_[1]);
      if (letter == std::string_view::npos) return invalid("invalid escape code");
      unescaped_.add(meanings[letter]);
      at_ += 2;
    }
    unescaped_.push();
    return {JsonToken::string, "T_STRING", position};
  }

  static std::optional<unsigned> code_unit_at(const char* escape) {
    if (escape[0] != '\\' || escape[1] != 'u') return std::nullopt;
    const char* digits = escape + 2;
    const char* end = digits;
    while (end - digits < 4 && *end != '\0') ++end;
    unsigned unit = 0;
    if (std::from_chars(digits, end, unit, 16).ptr - digits != 4) return std::nullopt;
    return unit;
  }

  bool read_code_point() {
    constexpr std::size_t escape_size = 6;
    const std::optional<unsigned> unit = code_unit_at(at_);
    if (!unit) return false;
    unsigned code = *unit;
    if (code >= 0xd800 && code < 0xe000) {
      const unsigned low = code_unit_at(at_ + escape_size).value_or(0);
      if (code >= 0xdc00 || low < 0xdc00 || low >= 0xe000) return false;
      code = 0x10000 + ((code - 0xd800) << 10U) + (low - 0xdc00);
      at_ += escape_size;
    }
    at_ += escape_size;
    constexpr std::array<unsigned, 4> prefixes = {0, 0xc0, 0xe0, 0xf0};
    unsigned following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    unescaped_.add(static_cast<char>(prefixes[following] | code >> (6 * following)));
    while (following-- > 0) {
      unescaped_.add(static_cast<char>(0x80U | (code >> (6 * following) & 0x3fU)));
    }
    return true;
  }

  lua_State* lua_;
  const JsonSettings& settings_;
  const char* begin_;
  const char* at_;
  TextBuffer unescaped_;
};

}  // namespace

void decode_json(lua_State* lua, const JsonSettings& settings) {
  const std::string_view text = text_argument(lua, 1);
  if (text.size() >= 2 && (text[0] == '\0' || text[1] == '\0')) {
    raise_error(lua, "JSON parser does not support UTF-16 or UTF-32");
  }
  JsonDecoder(lua, settings, lua_tostring(lua, 1)).decode();
}

}  // namespace rejoin::node::redis
