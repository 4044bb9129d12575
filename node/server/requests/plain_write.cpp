#include "doors/requests/plain_write.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "doors/requests/json_line.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/value.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr std::size_t plain_bytes_max = 64u << 10;
constexpr int plain_depth_max = 32;

// Takes valid UTF-8 apart. It knows brackets, and strings that are what they look like; escapes,
// numbers and words it leaves to parse_json(). False: it gives up.
class PlainReader {
 public:
  explicit PlainReader(std::string_view text) : rest_(text) {}

  bool at_end() {
    skip_blanks();
    return rest_.empty();
  }

  // `member` gets each name, and reads the value.
  template <class Member>
  bool object(const Member& member) {
    return between('{', '}', [&] {
      std::string name;
      return string(name) && take(':') && member(name);
    });
  }

  bool string(std::string& into) {
    if (at_end() || rest_.front() != '"') return false;
    bool has_escapes = false;
    std::size_t end = 1 + unescaped_bytes(rest_.substr(1));
    for (; end < rest_.size() && rest_[end] != '"'; ++end) {
      if (static_cast<unsigned char>(rest_[end]) < ' ') return false;
      if (rest_[end] != '\\') continue;
      has_escapes = true;
      ++end;
    }
    if (end >= rest_.size()) return false;
    if (has_escapes) {
      json text;
      if (!parse(end + 1, text)) return false;
      into = std::move(text.get_ref<std::string&>());
    } else {
      into = rest_.substr(1, end - 1);
      rest_.remove_prefix(end + 1);
    }
    return true;
  }

  bool value(json& into, int depth = 0) {
    if (at_end() || depth > plain_depth_max) return false;
    switch (rest_.front()) {
      case '"':
        return string(made<std::string>(into));
      case '[':
        return elements(made<json::array_t>(into), depth + 1);
      case '{':
        return members(made<json::object_t>(into), depth + 1);
      default:
        return parse(std::min(rest_.find_first_not_of(of_numbers_and_words), rest_.size()), into);
    }
  }

 private:
  static constexpr std::string_view of_numbers_and_words = "0123456789+-.Etruefalsenull";

  // What is of this kind already stays.
  template <class Kind>
  static Kind& made(json& value) {
    if (value.get_ptr<Kind*>() == nullptr) value = Kind();
    return *value.get_ptr<Kind*>();
  }

  bool elements(json::array_t& into, int depth) {
    std::size_t count = 0;
    const bool is_read = between('[', ']', [&] {
      if (count == into.size()) into.emplace_back();
      return value(into[count++], depth);
    });
    into.resize(count);
    return is_read;
  }

  bool members(json::object_t& into, int depth) {
    json::object_t before = std::exchange(into, {});
    return object([&](const std::string& name) {
      auto member = before.extract(name);
      return value(member ? into.insert(std::move(member)).position->second : into[name], depth);
    });
  }

  void skip_blanks() {
    while (!rest_.empty() && (rest_[0] == ' ' || rest_[0] == '\t' || rest_[0] == '\r')) {
      rest_.remove_prefix(1);
    }
  }

  bool take(char c) {
    if (at_end() || rest_.front() != c) return false;
    rest_.remove_prefix(1);
    return true;
  }

  template <class Item>
  bool between(char open, char close, const Item& item) {
    if (!take(open)) return false;
    if (take(close)) return true;
    do {
      if (!item()) return false;
    } while (take(','));
    return take(close);
  }

  bool parse(std::size_t bytes, json& into) {
    auto parsed = parse_json(rest_.substr(0, bytes));
    if (!parsed) return false;
    into = *std::move(parsed);
    rest_.remove_prefix(bytes);
    return true;
  }

  std::string_view rest_;
};

}  // namespace

bool read_plain_json(std::string_view line, json& request) {
  PlainReader reader(line);
  return valid_utf8_bytes(line) == line.size() && reader.value(request) && reader.at_end();
}

bool read_plain_write(std::string_view line, PlainWrite& write) {
  if (line.size() > plain_bytes_max || valid_utf8_bytes(line) != line.size()) return false;
  write.space.clear();
  write.author.clear();
  write.note.clear();
  write.id = nullptr;
  write.once = nullptr;
  std::string command;
  bool has_operations = false;
  PlainReader reader(line);
  const bool is_read = reader.object([&](std::string_view name) {
    if (name == "command") return reader.string(command) && command == "apply";
    if (name == "space") return reader.string(write.space);
    if (name == "id") return reader.value(write.id);
    if (name == "once") return reader.value(write.once) && write.once.is_object();
    if (name == "author") return reader.string(write.author);
    if (name == "note") return reader.string(write.note);
    if (name != "ops") return false;
    has_operations = true;
    return reader.value(write.operations);
  });
  return is_read && reader.at_end() && !command.empty() && !write.space.empty() && has_operations;
}

}  // namespace rejoin::node
