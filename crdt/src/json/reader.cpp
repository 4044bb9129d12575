// Reads JSON text (RFC 8259). Unlike nlohmann's parser it keeps the digits of every number, reads
// long strings at the speed of a copy, and can reuse the memory of the previous result.
#include <boost/container/small_vector.hpp>
#include <charconv>
#include <cstdint>
#include <memory>
#include <utility>

#include "json/escapes.h"
#include "json/numbers.h"
#include "json/values.h"
#include "rejoin/crdt/hex.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/value.h"

namespace rejoin {

namespace {

Error not_json(const std::string& reason, std::size_t at) {
  return make_error(ErrorCode::malformed, "not JSON: " + reason, "byte " + std::to_string(at));
}

// Keeps the value, and so its memory, if it already is of this kind.
template <class Kind>
Kind& reused_as(nlohmann::json& value) {
  if (value.get_ptr<Kind*>() == nullptr) value = Kind();
  return *value.get_ptr<Kind*>();
}

void append_code_point(std::string& text, std::uint32_t code) {
  constexpr std::uint32_t first_bytes[] = {0, 0xC0, 0xE0, 0xF0};
  const int following = int{code >= 0x80} + int{code >= 0x800} + int{code >= 0x10000};
  text += static_cast<char>(first_bytes[following] | code >> (6 * following));
  for (int i = following - 1; i >= 0; --i)
    text += static_cast<char>(0x80 | (code >> (6 * i) & 0x3F));
}

// Has its own stack, so that deep nesting cannot overflow the thread's. Its functions return false
// after an error.
class JsonReader {
 public:
  JsonReader(std::string_view text, std::size_t depth_max) : text_(text), depth_max_(depth_max) {}

  Status read(nlohmann::json& root) {
    take("\xEF\xBB\xBF");  // a byte order mark
    for (nlohmann::json* next = &root; next != nullptr && read_value(*next);) next = next_value();
    if (outcome_ && (skip_blanks(), at_ < text_.size())) expected("the end of the text");
    return std::move(outcome_);
  }

 private:
  struct Container {
    nlohmann::json* value;
    std::size_t first_unused;  // its part of `unused_` begins here
    std::size_t count = 0;
  };
  using Object = nlohmann::json::object_t;

  bool fail(const std::string& reason, std::size_t at) {
    outcome_ = not_json(reason, at);
    return false;
  }

  bool expected(const std::string& what) {
    if (text_.substr(at_).starts_with("NaN") || text_.substr(at_).starts_with("Infinity")) {
      return fail(R"(NaN and Infinity are not valid; write {"$double": "nan"}, "inf" or "-inf")",
                  at_);
    }
    return fail((at_ < text_.size() ? "expected " : "the text ends early; expected ") + what, at_);
  }

  char peek() const { return at_ < text_.size() ? text_[at_] : '\0'; }

  void skip_blanks() {
    for (char c = peek(); c == ' ' || c == '\n' || c == '\t' || c == '\r'; c = peek()) ++at_;
  }

  bool take(std::string_view word) {
    const bool is_next = text_.substr(at_).starts_with(word);
    if (is_next) at_ += word.size();
    return is_next;
  }

  bool take_mark(char mark) {
    skip_blanks();
    const bool is_next = peek() == mark;
    if (is_next) ++at_;
    return is_next;
  }

  bool take_digits() {
    const std::size_t begin = at_;
    while (peek() >= '0' && peek() <= '9') ++at_;
    return at_ > begin || expected("a digit");
  }

  // Closes the containers that end here. Returns where the next value goes, or null.
  nlohmann::json* next_value() {
    for (; !open_.empty(); open_.pop_back()) {
      Container& container = open_.back();
      auto* const array = container.value->get_ptr<nlohmann::json::array_t*>();
      if (take_mark(array != nullptr ? ']' : '}')) {
        if (array != nullptr) array->resize(container.count);
        for (; unused_.size() > container.first_unused; unused_.pop_back())
          container.value->get_ref<Object&>().erase(unused_.back());
        continue;
      }
      if (container.count++ > 0 && !take_mark(',')) {
        expected(array != nullptr ? "',' or ']'" : "',' or '}'");
        return nullptr;
      }
      if (array == nullptr) return next_member(container);
      if (array->size() < container.count) array->emplace_back();
      return &(*array)[container.count - 1];
    }
    return nullptr;
  }

  nlohmann::json* next_member(Container& container) {
    if (!(take_mark('"') || expected("a name in double quotes")) || !read_string(name_) ||
        !(take_mark(':') || expected("':'"))) {
      return nullptr;
    }
    for (std::size_t i = container.first_unused; i < unused_.size(); ++i) {
      if (unused_[i]->first != name_) continue;
      nlohmann::json* const reused = &unused_[i]->second;
      unused_[i] = unused_.back();
      unused_.pop_back();
      return reused;
    }
    return &container.value->get_ref<Object&>()[name_];
  }

  // Its members stay in place until it ends, unless there are too many to search one by one.
  void open_object(Object& object) {
    constexpr std::size_t reused_members_max = 16;
    if (object.size() > reused_members_max) object.clear();
    for (auto member = object.begin(); member != object.end(); ++member) unused_.push_back(member);
  }

  bool read_value(nlohmann::json& into) {
    if (take_mark('"')) return read_string(reused_as<std::string>(into));
    if (const char c = peek(); c == '[' || c == '{') {
      if (open_.size() >= depth_max_) return fail("it nests too deep", at_);
      ++at_;
      open_.push_back({&into, unused_.size()});
      if (c == '[') reused_as<nlohmann::json::array_t>(into);
      if (c == '{') open_object(reused_as<Object>(into));
    } else if (c == '-' || (c >= '0' && c <= '9')) {
      return read_number(into);
    } else if (take("true") || take("false")) {
      into = c == 't';
    } else if (take("null")) {
      into = nullptr;
    } else {
      return expected("a value");
    }
    return true;
  }

  bool read_number(nlohmann::json& into) {
    const std::size_t begin = at_;
    const bool is_negative = take("-");
    if (!take("0") && !take_digits()) return false;
    const std::size_t whole_end = at_;
    if (take(".") && !take_digits()) return false;
    if (take("e") || take("E")) {
      if (!take("+")) take("-");
      if (!take_digits()) return false;
    }
    const std::string_view digits = text_.substr(begin, at_ - begin);
    const auto fits = [&](auto number) {
      const bool is_read =
          std::from_chars(std::to_address(digits.begin()), std::to_address(digits.end()), number)
              .ec == std::errc();
      if (is_read) into = number;
      return is_read;
    };
    if (at_ == whole_end && (is_negative ? fits(std::int64_t{}) : fits(std::uint64_t{})))
      return true;
    const bool has_double = fits(double{});
    if (has_double && at_ != whole_end && !needs_text(digits, into.get<double>())) return true;
    if (!has_double && !needs_text(digits)) {
      return fail("the number that ends here is too large for a double", at_ - 1);
    }
    into = nlohmann::json{{number_member, digits}};
    return true;
  }

  // From after the opening quote.
  bool read_string(std::string& into) {
    into.clear();
    for (;;) {
      const std::size_t plain = unescaped_bytes(text_.substr(at_));
      into.append(text_.data() + at_, plain);
      at_ += plain;
      if (at_ == text_.size()) return expected("'\"'");
      if (text_[at_] == '"') break;
      if (text_[at_] != '\\') return fail("a control character in a string must be escaped", at_);
      if (at_ + 1 < text_.size() && text_[at_ + 1] == '"') {  // frequent where text contains JSON
        into += '"';
        at_ += 2;
      } else if (!read_escape(into)) {
        return false;
      }
    }
    ++at_;
    return true;
  }

  bool read_escape(std::string& into) {
    const std::size_t begin = at_;
    std::uint32_t code = 0;
    if (!take_unicode_escape(code)) {
      ++at_;
      const std::size_t letter = escape_letters.find(peek());
      if (letter == std::string_view::npos) return fail("invalid escape sequence", begin);
      into += escaped_characters[letter];
      ++at_;
      return true;
    }
    if (code >> 11 == 0xD800 >> 11) {
      std::uint32_t low = 0;
      if (code >= 0xDC00 || !take_unicode_escape(low) || low >> 10 != 0xDC00 >> 10) {
        return fail("a string contains half of a surrogate pair", begin);
      }
      code = 0x10000 + ((code & 0x3FF) << 10 | (low & 0x3FF));
    }
    append_code_point(into, code);
    return true;
  }

  bool take_unicode_escape(std::uint32_t& code) {
    constexpr std::size_t length = 6;
    const std::string_view escape = text_.substr(at_, length);
    const char* const end = escape.data() + escape.size();
    const bool is_next = escape.size() == length && escape.starts_with("\\u") &&
                         std::from_chars(escape.data() + 2, end, code, 16).ptr == end;
    if (is_next) at_ += length;
    return is_next;
  }

  const std::string_view text_;
  const std::size_t depth_max_;
  std::size_t at_ = 0;
  boost::container::small_vector<Container, 8> open_;
  // The members of the previous result that the open objects have not named so far.
  boost::container::small_vector<Object::iterator, 32> unused_;
  std::string name_;
  Status outcome_;
};

}  // namespace

Status parse_json_into(std::string_view text, nlohmann::json& json, std::size_t depth_max) {
  if (const std::size_t valid = valid_utf8_bytes(text); valid != text.size()) {
    return not_json(
        "0x" + to_hex(text.substr(valid, 1), upper_hex) +
            R"( is not valid UTF-8 here; convert the text, or write it as {"$bytes": "<base64>"})",
        valid);
  }
  return JsonReader(text, depth_max).read(json);
}

Result<nlohmann::json> parse_json(std::string_view text) {
  nlohmann::json json;
  if (Status read = parse_json_into(text, json, SIZE_MAX); !read) return read.error();
  return json;
}

}  // namespace rejoin
