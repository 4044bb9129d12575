// Writes JSON text. It is what nlohmann::json::dump() writes, except that {"$number": "<digits>"}
// becomes those digits, and that long strings are written at the speed of a copy.
#include <array>
#include <cstdio>

#include "json/escapes.h"
#include "json/numbers.h"
#include "json/values.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/value.h"

namespace rejoin {

namespace {

class JsonWriter {
 public:
  JsonWriter(std::string& out, int indent) : out_(out), indent_(indent) {}

  void write(const nlohmann::json& value, std::size_t depth) {
    if (value.is_string()) {
      write_string(value.get_ref<const std::string&>());
    } else if (value.is_number_unsigned()) {
      out_ += std::to_string(value.get<std::uint64_t>());
    } else if (value.is_number_integer()) {
      out_ += std::to_string(value.get<std::int64_t>());
    } else if (value.is_boolean()) {
      out_ += value.get<bool>() ? "true" : "false";
    } else if (!value.is_structured() || value.empty()) {
      write_with_library(value);
    } else if (is_exact_number(value)) {
      out_ += value.begin()->get_ref<const std::string&>();
    } else {
      write_container(value, depth);
    }
  }

 private:
  static bool is_exact_number(const nlohmann::json& value) {
    return value.is_object() && value.size() == 1 && value.begin().key() == number_member &&
           value.begin()->is_string() && needs_text(value.begin()->get_ref<const std::string&>());
  }

  void write_with_library(const nlohmann::json& scalar) {
    out_ += scalar.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  }

  void write_string(const std::string& text) {
    if (!is_valid_utf8(text)) return write_with_library(text);
    out_ += '"';
    for (std::string_view rest = text;; rest.remove_prefix(1)) {
      const std::size_t plain = unescaped_bytes(rest);
      out_.append(rest.substr(0, plain));
      rest.remove_prefix(plain);
      if (rest.empty()) break;
      if (rest[0] == '"') {  // frequent where text contains JSON
        out_ += '\\';
        out_ += '"';
      } else if (const std::size_t at = escaped_characters.find(rest[0]);
                 at != std::string_view::npos) {
        out_.append({'\\', escape_letters[at]});
      } else {
        std::array<char, 8> escape{};
        std::snprintf(escape.data(), escape.size(), "\\u%04x", static_cast<unsigned char>(rest[0]));
        out_ += escape.data();
      }
    }
    out_ += '"';
  }

  void write_container(const nlohmann::json& value, std::size_t depth) {
    out_ += value.is_object() ? '{' : '[';
    for (auto item = value.begin(); item != value.end(); ++item) {
      start_line(depth + 1);
      if (value.is_object()) {
        write_string(item.key());
        out_ += indent_ < 0 ? ":" : ": ";
      }
      write(*item, depth + 1);
      out_ += ',';
    }
    out_.pop_back();
    start_line(depth);
    out_ += value.is_object() ? '}' : ']';
  }

  void start_line(std::size_t depth) {
    if (indent_ >= 0) out_.append(1, '\n').append(depth * static_cast<std::size_t>(indent_), ' ');
  }

  std::string& out_;
  const int indent_;
};

}  // namespace

void append_json_text(std::string& text, const nlohmann::json& json) {
  JsonWriter(text, -1).write(json, 0);
}

std::string json_text(const nlohmann::json& json, int indent) {
  std::string text;
  JsonWriter(text, indent).write(json, 0);
  return text;
}

}  // namespace rejoin
