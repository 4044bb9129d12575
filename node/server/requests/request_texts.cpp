#include "server/requests/request_texts.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>

#include "rejoin/crdt/json.h"
#include "rejoin/crdt/value.h"

namespace rejoin::node {
namespace {

Status check_text(const std::string& text) {
  const std::size_t valid = valid_utf8_bytes(text);
  if (valid == text.size()) return {};
  constexpr std::size_t shown_max = 64;
  // With what is not UTF-8 replaced.
  const std::string shown = json_text(text.substr(0, std::max(valid + 1, shown_max)));
  return make_error(ErrorCode::invalid_argument, shown + " is not valid UTF-8 from its byte " +
                                                     std::to_string(valid) +
                                                     " on (the first is 0); convert it first");
}

}  // namespace

Status check_texts(const nlohmann::json& json) {
  if (json.is_string()) return check_text(json.get_ref<const std::string&>());
  if (!json.is_structured()) return {};
  for (const auto& [name, value] : json.items()) {
    if (json.is_object()) {
      if (auto valid = check_text(name); !valid) return valid;
    }
    if (auto valid = check_texts(value); !valid) return valid;
  }
  return {};
}

nlohmann::json id_of_malformed(std::string_view request) {
  int depth = 0;
  std::string_view last;  // the string that ended last
  std::size_t id = 0;     // where the value begins
  for (std::size_t i = 0; i < request.size(); ++i) {
    const char c = request[i];
    if (c == '"') {
      const std::size_t begin = i + 1;
      for (++i; i < request.size() && request[i] != '"'; ++i) {
        if (request[i] == '\\') ++i;
      }
      last = request.substr(begin, i - std::min(begin, i));
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (depth == 1 && c == ':' && last == "id" && id == 0) {
      id = i + 1;
    } else if (depth == 1 && (c == ',' || c == '}') && id != 0) {
      auto value = parse_json(request.substr(id, i - id));
      return value ? *std::move(value) : nlohmann::json();
    } else if (c == '}' || c == ']') {
      --depth;
    } else if (c == ',') {
      last = {};
    }
  }
  return nullptr;
}

}  // namespace rejoin::node
