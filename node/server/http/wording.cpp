#include "server/http/wording.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "rejoin/node/text_file.h"
#include "server/commands/dispatch.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

// Takes it off, with the separator behind it.
std::string_view take_until(std::string_view& text, std::string_view separators) {
  const std::string_view part = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(std::min(text.size(), part.size() + 1));
  return part;
}

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    auto byte = static_cast<unsigned char>(text[i] == '+' ? ' ' : text[i]);
    if (byte == '%') {
      const char* digits = text.data() + i + 1;
      i += 2;
      if (i >= text.size() || std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2)
        return {};
    }
    plain += static_cast<char>(byte);
  }
  if (!is_valid_utf8(plain)) return {};
  return plain;
}

json fields_in_body(std::string body, json fields) {
  if (body.empty()) return json::object();
  if (!body.starts_with('{'))
    body = require(to_utf8(std::move(body), "the body"));  // UTF-16, perhaps
  parse_request(body, fields);
  if (!fields.is_object()) refuse(ErrorCode::malformed, "the body must be a JSON object");
  return fields;
}

void add_fields_in_query(const Command& command, std::string_view query, json& fields) {
  while (!query.empty()) {
    std::string_view pair = take_until(query, "&");
    if (pair.empty()) continue;
    const auto name = percent_decoded(take_until(pair, "="));
    const auto text = percent_decoded(pair);
    if (!name || !text)
      refuse(ErrorCode::malformed, "the query string must be percent-encoded UTF-8 (%XX)");
    const Field* field = command.takes(*name);
    json value = *text;
    try {
      if (*name == "timeout_ms" || (field != nullptr && !field->is_text()))
        parse_request(*text, value);
    } catch (const RequestError&) {
      refuse(ErrorCode::malformed, "\"" + *name + "\" in the query string must be JSON");
    }
    if (!fields.emplace(*name, std::move(value)).second) {
      refuse(ErrorCode::invalid_argument, "\"" + *name + "\" is given twice");
    }
  }
}

}  // namespace

json request_of(const Command& command, std::string_view query, std::string body, json spare) {
  json request = fields_in_body(std::move(body), std::move(spare));
  add_fields_in_query(command, query, request);
  if (const auto [named, is_new] = request.emplace("command", command.name);
      !is_new && *named != command.name) {
    refuse(ErrorCode::invalid_argument, "\"command\" does not match the URL");
  }
  // So that a request does not outlast its client or its rule by much.
  if (const json& timeout = member_of(request, "timeout_ms");
      timeout.is_number() && timeout > http_timeout_ms_max) {
    refuse(ErrorCode::invalid_argument,
           "over HTTP, \"timeout_ms\" must be at most " + std::to_string(http_timeout_ms_max));
  }
  return request;
}

unsigned status_of(const json& answer) {
  constexpr std::pair<const char*, unsigned> statuses[] = {
      {"forbidden", 403},      {"not_found", 404}, {"conflict", 409}, {"expired", 410},
      {"limit_exceeded", 413}, {"corrupt", 500},   {"io", 500},       {"busy", 503},
      {"closed", 503},         {"timeout", 504},   {"disk_full", 507}};
  const json& code = member_of(member_of(answer, "error"), "code");
  if (code.is_null()) return 200;
  for (const auto& [known, status] : statuses) {
    if (code == known) return status;
  }
  return 400;
}

}  // namespace rejoin::node
