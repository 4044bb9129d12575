#include "config/spellings.h"

#include <algorithm>

#include "platform/tcp_socket.h"
#include "rejoin/api/options.h"

namespace rejoin::node {
namespace {

// Also ":7000", "[::1]:7000" and "host:*".
bool is_host_and_port(std::string_view text) {
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || text.find('/') != std::string_view::npos) return false;
  const std::string_view host = text.substr(0, colon);
  const std::string_view port = text.substr(colon + 1);
  const bool is_port =
      port == "*" || (!port.empty() && port.find_first_not_of("0123456789") == std::string::npos);
  return is_port && (host.find(':') == std::string_view::npos || host.ends_with(']'));
}

// For [http] and [metrics], which take an IP address and a port.
std::string canonical_address(const std::string& address) {
  if (!is_host_and_port(address)) return address;
  const std::size_t colon = address.rfind(':');
  const std::string host = lower_case(address.substr(0, colon));
  if (host == "localhost") return "127.0.0.1" + address.substr(colon);
  if (host.empty() || host == "*") return "0.0.0.0" + address.substr(colon);
  return address;
}

}  // namespace

std::string lower_case(std::string_view text) {
  std::string lower(text);
  std::ranges::transform(lower, lower.begin(), [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  });
  return lower;
}

std::string_view bare_value(std::string_view text) {
  constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
  constexpr const char* white_space = " \t\r\n";
  if (text.starts_with(byte_order_mark)) text.remove_prefix(byte_order_mark.size());
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(white_space)));
  text = text.substr(0, text.find_last_not_of(white_space) + 1);
  const bool is_quoted = (text.starts_with('"') || text.starts_with('\'')) &&
                         text.find(text.front(), 1) == text.size() - 1;
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

std::string canonical_endpoint(std::string_view endpoint) {
  const bool lacks_scheme = is_host_and_port(endpoint) && !endpoint.starts_with(':');
  return (lacks_scheme ? "tcp://" : "") + std::string(endpoint);
}

bool is_any_address(std::string_view endpoint) {
  const auto has = [&](const char* host) { return endpoint.find(host) != std::string_view::npos; };
  return has("//*") || has("//0.0.0.0") || has("//[::]");
}

bool is_loopback(std::string_view endpoint) {
  if (const std::size_t scheme = endpoint.find("://"); scheme != std::string_view::npos) {
    endpoint.remove_prefix(scheme + 3);
  }
  const std::string host = lower_case(host_of(endpoint.substr(0, endpoint.find('/'))));
  return host == "localhost" || host == "lo" || host == "[::1]" ||
         (host.starts_with("127.") && host.find_first_not_of("0123456789.") == std::string::npos);
}

void canonicalize(NodeOptions& options) {
  options.listen = canonical_endpoint(canonical_address(options.listen));
  for (auto& [name, endpoint] : options.peers) endpoint = canonical_endpoint(endpoint);
  if (options.overlay) options.overlay->advertise = canonical_endpoint(options.overlay->advertise);
  if (options.overlay) {
    for (std::string& name : options.overlay->discover) name = canonical_endpoint(name);
  }
  options.http.listen = canonical_address(options.http.listen);
  options.redis.listen = canonical_address(options.redis.listen);
  options.metrics_listen = canonical_address(options.metrics_listen);
  options.log_format = lower_case(options.log_format);
  options.log_level = lower_case(options.log_level);
  if (options.log_level == "warning") options.log_level = "warn";
  if (options.log_level == "err") options.log_level = "error";
  if (options.log_level == "none") options.log_level = "off";
}

}  // namespace rejoin::node
