#include "doors/requests/json_line.h"

#include <nlohmann/json.hpp>

#include "rejoin/crdt/json.h"

namespace rejoin::node {
namespace {

void append_json_string(std::string& line, const std::string& text) {
  if (unescaped_bytes(text) == text.size() && is_valid_utf8(text)) {
    line.append(1, '"').append(text).append(1, '"');
  } else {
    line += json_text(text);
  }
}

}  // namespace

std::size_t unescaped_bytes(std::string_view text) {
  const auto is_escaped = [&](std::size_t i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    return static_cast<unsigned char>(int{byte < ' '} | int{byte == '"'} | int{byte == '\\'});
  };
  constexpr std::size_t block = 64;  // without a branch, which compilers make vector code of
  std::size_t at = 0;
  for (; at + block <= text.size(); at += block) {
    unsigned char any = 0;
    for (std::size_t i = 0; i < block; ++i) any |= is_escaped(at + i);
    if (any != 0) break;
  }
  while (at < text.size() && is_escaped(at) == 0) ++at;
  return at;
}

void append_json(std::string& line, const nlohmann::json& json) {
  if (json.is_string()) {
    append_json_string(line, json.get_ref<const std::string&>());
  } else if (json.is_number_unsigned()) {
    line += std::to_string(json.get<std::uint64_t>());
  } else if (json.is_number_integer()) {
    line += std::to_string(json.get<std::int64_t>());
  } else if (json.is_primitive() || json.empty() || json.contains("$number")) {
    line += json_text(json);
  } else {
    line += json.is_object() ? '{' : '[';
    for (auto item = json.begin(); item != json.end(); ++item) {
      if (json.is_object()) {
        append_json_string(line, item.key());
        line += ':';
      }
      append_json(line, *item);
      line += ',';
    }
    line.back() = json.is_object() ? '}' : ']';
  }
}

}  // namespace rejoin::node
