#include "server/http/syntax.h"

#include <algorithm>
#include <boost/beast/core/string.hpp>
#include <charconv>
#include <cstdio>
#include <ctime>
#include <utility>

#include "base/time_now.h"
#include "rejoin/crdt/id.h"

namespace rejoin::node {
namespace {

constexpr int full_weight = 1000;

bool is_ascii_digit(char c) { return c >= '0' && c <= '9'; }

std::string normalized_path(std::string_view path) {
  while (path.starts_with("//")) path.remove_prefix(1);
  std::string normal;
  for (std::size_t i = 0; i < path.size(); ++i) {
    unsigned char byte = 0;
    const char* digits = path.data() + i + 1;
    if (path[i] == '%' && i + 2 < path.size() &&
        std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2 &&
        is_unreserved(static_cast<char>(byte))) {
      normal += static_cast<char>(byte);
      i += 2;
    } else {
      normal += path[i];
    }
  }
  return normal.empty() ? "/" : normal;
}

// "0.25" is 250.
int parse_weight(std::string_view text) {
  if (text.starts_with('1')) return full_weight;
  text.remove_prefix(std::min(text.find('.'), text.size()));
  int weight = 0;
  int unit = full_weight;
  for (const char c : text) {
    if (is_ascii_digit(c)) weight += (c - '0') * (unit /= 10);
  }
  return weight;
}

}  // namespace

bool equals_any_case(std::string_view a, std::string_view b) {
  return boost::beast::iequals({a.data(), a.size()}, {b.data(), b.size()});
}

bool is_unreserved(char c) {
  return is_ascii_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
         std::string_view("-._~").find(c) != std::string_view::npos;
}

std::optional<RequestTarget> parse_target(std::string_view text) {
  RequestTarget target;
  if (!text.starts_with('/') && text != "*") {
    if (!starts_with_any_case(text, "http://") && !starts_with_any_case(text, "https://"))
      return {};
    text.remove_prefix(text.find("//") + 2);
    target.authority = text.substr(0, text.find_first_of("/?"));
    text.remove_prefix(target.authority.size());
    if (target.authority.empty() || !is_valid_host(target.authority)) return {};
  }
  const std::size_t mark = text.find('?');
  target.path = normalized_path(text.substr(0, mark));
  if (mark != std::string_view::npos) target.query = text.substr(mark + 1);
  return target;
}

bool is_valid_host(std::string_view host) {
  const bool is_bracketed = host.starts_with('[');
  const std::size_t end = host.find(is_bracketed ? ']' : ':');
  if (is_bracketed && end == std::string_view::npos) return false;
  const std::string_view name = is_bracketed ? host.substr(1, end - 1) : host.substr(0, end);
  const std::string_view port = host.substr(name.size() + (is_bracketed ? 2 : 0));
  const auto is_allowed = [](char c) {
    return is_unreserved(c) || std::string_view("%!$&'()*+,;=:").find(c) != std::string_view::npos;
  };
  return std::ranges::all_of(name, is_allowed) &&
         (port.empty() ||
          (port.front() == ':' && std::ranges::all_of(port.substr(1), is_ascii_digit)));
}

std::vector<std::string_view> list_members(std::string_view list, char separator) {
  std::vector<std::string_view> members;
  while (!list.empty()) {
    const std::string_view member = list.substr(0, list.find(separator));
    list.remove_prefix(std::min(list.size(), member.size() + 1));
    const std::size_t begin = member.find_first_not_of(" \t");
    if (begin == std::string_view::npos) continue;
    members.push_back(member.substr(begin, member.find_last_not_of(" \t") + 1 - begin));
  }
  return members;
}

int accept_weight(std::string_view accept, std::string_view type) {
  for (const std::string_view range : list_members(accept)) {
    const std::vector<std::string_view> parts = list_members(range, ';');
    if (parts.empty() || !equals_any_case(parts.front(), type)) continue;
    for (const std::string_view parameter : parts) {
      if (starts_with_any_case(parameter, "q=")) return parse_weight(parameter.substr(2));
    }
    return full_weight;
  }
  return 0;
}

bool matches_etag(std::string_view list, std::string_view etag, Comparison comparison) {
  return std::ranges::any_of(list_members(list), [&](std::string_view tag) {
    if (comparison == Comparison::weak && tag.starts_with("W/")) tag.remove_prefix(2);
    return tag == "*" || tag == etag;
  });
}

// Not strftime(), whose names depend on the application's locale.
std::string current_http_date() {
  constexpr const char* days[] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  constexpr const char* months[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                    "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  const std::time_t now = static_cast<std::time_t>(time_now().wall_millis / 1000);
  thread_local std::time_t formatted = -1;
  thread_local char text[80];
  if (std::exchange(formatted, now) == now) return text;
  std::tm parts{};
  ::gmtime_r(&now, &parts);
  std::snprintf(text, sizeof text, "%s, %02d %s %04d %02d:%02d:%02d GMT", days[parts.tm_wday],
                parts.tm_mday, months[parts.tm_mon], parts.tm_year + 1900, parts.tm_hour,
                parts.tm_min, parts.tm_sec);
  return text;
}

}  // namespace rejoin::node
