// Lua 5.1's patterns. Its own matcher cannot be interrupted, and can overflow the stack.
#pragma once

#include "redis/scripts/library.h"

namespace rejoin::node::redis {

class Matcher {
 public:
  // As in Lua 5.1, a pattern ends at its first zero byte. The caller handles a leading '^'.
  Matcher(lua_State* lua, std::string_view text, std::string_view pattern);

  bool matches_at(std::size_t begin);

  // ---- After a match ----

  std::size_t end() const { return end_; }
  std::string_view matched() const { return text_.substr(begin_, end_ - begin_); }
  bool has_captures() const { return capture_count_ > 0; }
  // Without captures, the first is the whole match.
  void push_capture(std::size_t index) const;
  int push_captures() const;  // returns their number

 private:
  struct Capture {
    enum class Kind : std::uint8_t { open, closed, position };
    Kind kind;
    std::size_t begin;
    std::size_t size;
  };

  // `at` is an offset in the text, and `rest` the rest of the pattern.
  bool match(std::size_t at, std::string_view rest);
  bool match_items(std::size_t at, std::string_view rest);
  bool match_repetition(std::size_t at, std::string_view item, char count, std::string_view rest);
  bool open_capture(std::size_t at, std::string_view rest);
  bool close_capture(std::size_t at, std::string_view rest);
  // These advance their arguments.
  bool take_balanced(std::size_t& at, std::string_view& rest) const;
  bool take_frontier(std::size_t at, std::string_view& rest) const;
  bool take_back_reference(std::size_t& at, std::string_view& rest) const;
  std::string_view take_item(std::string_view& rest) const;  // that matches one character

  bool accepts(std::string_view item, std::size_t at) const;

  lua_State* lua_;
  Sandbox& sandbox_;
  std::string_view text_;
  std::string_view pattern_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  int depth_ = 0;
  std::array<Capture, LUA_MAXCAPTURES> captures_ = {};
  std::size_t capture_count_ = 0;
};

}  // namespace rejoin::node::redis
