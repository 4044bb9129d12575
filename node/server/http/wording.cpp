#include "doors/http/wording.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "doors/admin_commands.h"
#include "rejoin/node/text_file.h"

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

Result<json> fields_in_body(std::string body) {
  if (body.empty()) return json::object();
  if (!body.starts_with('{')) {  // a byte order mark, perhaps
    auto text = to_utf8(std::move(body), "the body");
    if (!text) return text.error();
    body = *std::move(text);
  }
  auto fields = parse_request(body);
  if (!fields || fields->is_object()) return fields;
  return make_error(ErrorCode::malformed, "the body must be a JSON object");
}

Status add_fields_in_query(const Command& command, std::string_view query, json& fields) {
  while (!query.empty()) {
    std::string_view pair = take_until(query, "&");
    if (pair.empty()) continue;
    const auto name = percent_decoded(take_until(pair, "="));
    const auto text = percent_decoded(pair);
    if (!name || !text)
      return make_error(ErrorCode::malformed,
                        "the query string must be percent-encoded UTF-8 (%XX)");
    const CommandField* field = command.takes(*name);
    const bool is_json = *name == "timeout_ms" || (field && !is_text(*field));
    auto value = is_json ? parse_request(*text) : Result<json>(json(*text));
    if (!value)
      return make_error(ErrorCode::malformed, "\"" + *name + "\" in the query string must be JSON");
    if (!fields.emplace(*name, *std::move(value)).second) {
      return make_error(ErrorCode::invalid_argument, "\"" + *name + "\" is given twice");
    }
  }
  return {};
}

}  // namespace

bool is_text(const CommandField& field) {
  constexpr std::string_view kinds[] = {"text", "path", "token", "version", "event"};
  return std::ranges::count(kinds, field.kind) > 0;
}

Result<json> request_of(const Command& command, std::string_view query, std::string body) {
  auto request = fields_in_body(std::move(body));
  if (!request) return request;
  if (auto added = add_fields_in_query(command, query, *request); !added) return added.error();
  if (*request->emplace("command", command.name).first != command.name) {
    return make_error(ErrorCode::invalid_argument, "\"command\" does not match the URL");
  }
  // So that a request does not outlast its client or its rule by much.
  if (const json& timeout = member_of(*request, "timeout_ms");
      timeout.is_number() && timeout > http_timeout_ms_max) {
    return make_error(ErrorCode::invalid_argument, "over HTTP, \"timeout_ms\" must be at most " +
                                                       std::to_string(http_timeout_ms_max));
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
