#include "server/threads/content.h"

#include "rejoin/crdt/json.h"
#include "rejoin/node/utc_time.h"

namespace rejoin::node::threads {

using nlohmann::json;

namespace {

std::string block_text(const json& block) {
  const std::string& type = string_in(block, "type");
  if (type == "tool_use" || type == "tool_call" || type == "tool_result") return "";
  for (const char* key : {"text", "refusal", "transcript"}) {
    if (const json& text = member_of(block, key); text.is_string()) return string_of(text);
  }
  if (const json& text = either_member(block, "thinking", "reasoning"); text.is_string())
    return "[reasoning] " + string_of(text);
  return type.empty() ? display_text(block) : '[' + type + ']';
}

}  // namespace

const json& element_of(const json& array, std::size_t index) {
  static const json null;
  return array.is_array() && index < array.size() ? array[index] : null;
}

const json::array_t& elements_of(const json& array) {
  static const json::array_t none;
  return array.is_array() ? array.get_ref<const json::array_t&>() : none;
}

const std::string& string_of(const json& value) {
  static const std::string empty;
  return value.is_string() ? value.get_ref<const std::string&>() : empty;
}

const json& either_member(const json& object, std::string_view first, std::string_view second) {
  const json& member = member_of(object, first);
  return member.is_null() ? member_of(object, second) : member;
}

std::string display_text(const json& value) {
  return value.is_string() || value.is_null() ? string_of(value) : json_text(value);
}

std::string content_text(const json& content) {
  if (!content.is_array()) return block_text(content);
  std::string text;
  for (const json& block : content) append_line(text, block_text(block));
  return text;
}

void append_line(std::string& text, std::string_view line) {
  if (!text.empty() && !line.empty()) text += '\n';
  text += line;
}

std::int64_t time_ms_of(const json& time) {
  constexpr double seconds_max = 253e9;  // the year 9987
  if (time.is_number()) {
    const auto seconds = time.get<double>();
    return seconds > 0 && seconds < seconds_max ? static_cast<std::int64_t>(seconds * 1000) : 0;
  }
  constexpr std::string_view python_zone = "+00:00";
  std::string text = string_of(time).substr(0, 64);
  if (text.ends_with(python_zone)) text.replace(text.size() - python_zone.size(), text.size(), "Z");
  return static_cast<std::int64_t>(parse_utc_time(text).value_or(0));
}

}  // namespace rejoin::node::threads
