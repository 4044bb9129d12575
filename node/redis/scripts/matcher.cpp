#include "redis/scripts/matcher.h"

#include <cctype>

namespace rejoin::node::redis {
namespace {

constexpr int match_depth_max = 1000;

// Whether `c` matches '%' followed by `name`. A capital letter names the complement.
bool is_in_class(unsigned char c, unsigned char name) {
  const auto result = [&](int is_member) { return (is_member != 0) != (name < 'a'); };
  switch (name >= 'A' && name <= 'Z' ? name - 'A' + 'a' : name) {
    case 'a':
      return result(std::isalpha(c));
    case 'c':
      return result(std::iscntrl(c));
    case 'd':
      return result(std::isdigit(c));
    case 'l':
      return result(std::islower(c));
    case 'p':
      return result(std::ispunct(c));
    case 's':
      return result(std::isspace(c));
    case 'u':
      return result(std::isupper(c));
    case 'w':
      return result(std::isalnum(c));
    case 'x':
      return result(std::isxdigit(c));
    case 'z':
      return result(static_cast<int>(c == 0));
    default:
      return c == name;
  }
}

// `set` includes its brackets.
bool is_in_set(unsigned char c, std::string_view set) {
  const auto byte = [&](std::size_t index) { return static_cast<unsigned char>(set[index]); };
  const bool is_negated = set[1] == '^';
  const std::size_t end = set.size() - 1;
  bool is_listed = false;
  for (std::size_t i = is_negated ? 2 : 1; i < end && !is_listed;) {
    if (set[i] == '%') {
      is_listed = is_in_class(c, byte(i + 1));
      i += 2;
    } else if (i + 2 < end && set[i + 1] == '-') {
      is_listed = c >= byte(i) && c <= byte(i + 2);
      i += 3;
    } else {
      is_listed = c == byte(i++);
    }
  }
  return is_listed != is_negated;
}

}  // namespace

Matcher::Matcher(lua_State* lua, std::string_view text, std::string_view pattern)
    : lua_(lua),
      sandbox_(Sandbox::of(lua)),
      text_(text),
      pattern_(pattern.substr(0, pattern.find('\0'))) {}

bool Matcher::matches_at(std::size_t begin) {
  begin_ = begin;
  capture_count_ = 0;
  return match(begin, pattern_);
}

bool Matcher::match(std::size_t at, std::string_view rest) {
  if (++depth_ > match_depth_max) raise_error(lua_, "pattern too complex");
  sandbox_.spend(1);
  const bool matches = match_items(at, rest);
  --depth_;
  return matches;
}

bool Matcher::match_items(std::size_t at, std::string_view rest) {
  while (!rest.empty()) {
    if (rest.front() == '(') return open_capture(at, rest.substr(1));
    if (rest.front() == ')') return close_capture(at, rest.substr(1));
    if (rest == "$") {
      end_ = at;
      return at == text_.size();
    }
    const char escaped = rest.size() > 1 && rest.front() == '%' ? rest[1] : '\0';
    bool matches = false;
    if (escaped == 'b') {
      matches = take_balanced(at, rest);
    } else if (escaped == 'f') {
      matches = take_frontier(at, rest);
    } else if (escaped >= '0' && escaped <= '9') {
      matches = take_back_reference(at, rest);
    } else {
      const std::string_view item = take_item(rest);
      if (!rest.empty() && std::string_view("?*+-").find(rest.front()) != std::string_view::npos) {
        return match_repetition(at, item, rest.front(), rest.substr(1));
      }
      matches = accepts(item, at++);
    }
    if (!matches) return false;
  }
  end_ = at;
  return true;
}

bool Matcher::match_repetition(std::size_t at, std::string_view item, char count,
                               std::string_view rest) {
  if (count == '-') {
    while (!match(at, rest)) {
      if (!accepts(item, at++)) return false;
    }
    return true;
  }
  const std::size_t least = count == '+' ? 1 : 0;
  const std::size_t most = count == '?' ? 1 : SIZE_MAX;
  std::size_t available = 0;
  while (available < most && accepts(item, at + available)) ++available;
  for (std::size_t taken = available + 1; taken-- > least;) {
    if (match(at + taken, rest)) return true;
  }
  return false;
}

bool Matcher::open_capture(std::size_t at, std::string_view rest) {
  if (capture_count_ == captures_.size()) raise_error(lua_, "too many captures");
  const bool is_position = rest.starts_with(')');
  captures_[capture_count_++] = {is_position ? Capture::Kind::position : Capture::Kind::open, at,
                                 0};
  if (match(at, rest.substr(is_position ? 1 : 0))) return true;
  --capture_count_;
  return false;
}

bool Matcher::close_capture(std::size_t at, std::string_view rest) {
  for (std::size_t i = capture_count_; i-- > 0;) {
    Capture& capture = captures_[i];
    if (capture.kind != Capture::Kind::open) continue;
    capture = {Capture::Kind::closed, capture.begin, at - capture.begin};
    if (match(at, rest)) return true;
    capture.kind = Capture::Kind::open;
    return false;
  }
  raise_error(lua_, "invalid pattern capture");
}

bool Matcher::take_balanced(std::size_t& at, std::string_view& rest) const {
  if (rest.size() < 4) raise_error(lua_, "unbalanced pattern");
  const char opener = rest[2];
  const char closer = rest[3];
  rest.remove_prefix(4);
  if (at == text_.size() || text_[at] != opener) return false;
  std::size_t unclosed = 1;
  for (++at; unclosed > 0 && at < text_.size(); ++at) {
    sandbox_.spend(1);
    if (text_[at] == closer) {
      --unclosed;
    } else if (text_[at] == opener) {
      ++unclosed;
    }
  }
  return unclosed == 0;
}

bool Matcher::take_frontier(std::size_t at, std::string_view& rest) const {
  rest.remove_prefix(2);
  if (!rest.starts_with('[')) raise_error(lua_, "missing '[' after '%%f' in pattern");
  const std::string_view set = take_item(rest);
  const auto before = static_cast<unsigned char>(at > 0 ? text_[at - 1] : '\0');
  const auto after = static_cast<unsigned char>(at < text_.size() ? text_[at] : '\0');
  return !is_in_set(before, set) && is_in_set(after, set);
}

bool Matcher::take_back_reference(std::size_t& at, std::string_view& rest) const {
  const auto number = static_cast<std::size_t>(rest[1] - '0');
  rest.remove_prefix(2);
  if (number == 0 || number > capture_count_ || captures_[number - 1].kind == Capture::Kind::open) {
    raise_error(lua_, "invalid capture index");
  }
  const Capture& capture = captures_[number - 1];
  sandbox_.spend(capture.size + 1);
  const bool repeats = capture.kind == Capture::Kind::closed &&
                       text_.substr(at).starts_with(text_.substr(capture.begin, capture.size));
  at += capture.size;
  return repeats;
}

std::string_view Matcher::take_item(std::string_view& rest) const {
  std::size_t size = 1;
  if (rest.front() == '%') {
    if (rest.size() < ++size) raise_error(lua_, "malformed pattern (ends with '%%')");
  } else if (rest.front() == '[') {
    const std::size_t first = rest.starts_with("[^") ? 2 : 1;  // which may be a ']'
    std::size_t last = first;
    while (last < rest.size() && (last == first || rest[last] != ']')) {
      last += rest[last] == '%' ? 2 : 1;
    }
    if (last >= rest.size()) raise_error(lua_, "malformed pattern (missing ']')");
    size = last + 1;
  }
  sandbox_.spend(size);
  const std::string_view item = rest.substr(0, size);
  rest.remove_prefix(size);
  return item;
}

bool Matcher::accepts(std::string_view item, std::size_t at) const {
  if (at >= text_.size()) return false;
  sandbox_.spend(item.size());
  const auto c = static_cast<unsigned char>(text_[at]);
  if (item.front() == '%') return is_in_class(c, static_cast<unsigned char>(item[1]));
  if (item.front() == '[') return is_in_set(c, item);
  return item.front() == '.' || item.front() == text_[at];
}

void Matcher::push_capture(std::size_t index) const {
  if (index == 0 && !has_captures()) return push_text(lua_, matched());
  if (index >= capture_count_) raise_error(lua_, "invalid capture index");
  const Capture& capture = captures_[index];
  if (capture.kind == Capture::Kind::open) raise_error(lua_, "unfinished capture");
  if (capture.kind == Capture::Kind::position) {
    return lua_pushnumber(lua_, static_cast<lua_Number>(capture.begin + 1));
  }
  push_text(lua_, text_.substr(capture.begin, capture.size));
}

int Matcher::push_captures() const {
  const std::size_t count = has_captures() ? capture_count_ : 1;
  luaL_checkstack(lua_, static_cast<int>(count), "too many captures");
  for (std::size_t i = 0; i < count; ++i) push_capture(i);
  return static_cast<int>(count);
}

}  // namespace rejoin::node::redis
