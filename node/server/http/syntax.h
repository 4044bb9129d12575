// Parsing of request targets and header values, after RFC 9110 and RFC 9112.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rejoin::node {

struct RequestTarget {
  std::string authority;  // empty unless the target is in absolute form
  std::string path;
  std::string query;
};
// Accepts the origin, absolute and asterisk forms. In the path, escaped unreserved characters are
// decoded and leading slashes are merged (a proxy that strips a prefix may leave two).
std::optional<RequestTarget> parse_target(std::string_view text);

// These ignore the case of ASCII letters, whatever the locale.
bool equals_any_case(std::string_view a, std::string_view b);
inline bool starts_with_any_case(std::string_view text, std::string_view prefix) {
  return equals_any_case(text.substr(0, prefix.size()), prefix);
}

// Whether a character never needs percent-encoding.
bool is_unreserved(char c);

// Whether the value of a Host header is a host with an optional port, or empty.
bool is_valid_host(std::string_view host);

// The non-empty members of a list, without surrounding whitespace.
std::vector<std::string_view> list_members(std::string_view list, char separator = ',');

// The weight, from 0 to 1000, that an Accept header gives `type` by name; 0 if it is not named.
int accept_weight(std::string_view accept, std::string_view type);

enum class Comparison { strong, weak };
// Whether the value of If-Match or If-None-Match matches `etag`, which is strong and quoted.
bool matches_etag(std::string_view list, std::string_view etag, Comparison comparison);

// The current time, formatted for the Date header.
std::string current_http_date();

}  // namespace rejoin::node
