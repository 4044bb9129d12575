#include "wss/urls.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <vector>

#include "platform/tcp_socket.h"
#include "rejoin/transport/wss_options.h"

namespace rejoin::transport {
namespace {

constexpr std::string_view no_proxy_value = "none";
constexpr std::string_view host_characters = "abcdefghijklmnopqrstuvwxyz0123456789.-_";

std::string ascii_lower(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return lower;
}

std::optional<unsigned> whole_number(std::string_view text, int base = 10) {
  unsigned number = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (error != std::errc() || stop != text.data() + text.size()) return std::nullopt;
  return number;
}

// A percent sign that starts no escape stands for itself.
std::string without_escapes(std::string_view text) {
  std::string decoded;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const bool may_be_escape = text[at] == '%' && at + 2 < text.size();
    const auto byte = may_be_escape ? whole_number(text.substr(at + 1, 2), 16) : std::nullopt;
    decoded += byte ? static_cast<char>(*byte) : text[at];
    if (byte) at += 2;
  }
  return decoded;
}

std::optional<Url> parse_authority(std::string_view text, std::string_view default_port) {
  const std::string_view host = host_of(text);
  const std::string_view port = host == text ? default_port : text.substr(host.size() + 1);
  const unsigned number = whole_number(port).value_or(0);
  Url url{ascii_lower(host), std::to_string(number)};
  const bool is_name = url.host.find_first_not_of(host_characters) == std::string::npos;
  if (host.empty() || number == 0 || number > UINT16_MAX) return std::nullopt;
  if (!is_name && !is_address_and_port(url.address())) return std::nullopt;
  return url;
}

// Empty if it is not an IP address.
std::vector<std::uint8_t> address_bytes(const std::string& text) {
  std::array<std::uint8_t, sizeof(in6_addr)> bytes{};
  if (::inet_pton(AF_INET6, text.c_str(), bytes.data()) == 1) return {bytes.begin(), bytes.end()};
  if (::inet_pton(AF_INET, text.c_str(), bytes.data()) != 1) return {};
  return {bytes.begin(), bytes.begin() + sizeof(in_addr)};
}

// `network` is an address, with or without a prefix length.
bool is_in_network(const std::string& host, const std::string& network) {
  const std::size_t slash = network.find('/');
  const std::vector<std::uint8_t> own = address_bytes(host);
  const std::vector<std::uint8_t> first = address_bytes(network.substr(0, slash));
  const std::size_t all = 8 * own.size();
  const std::size_t bits =
      slash == std::string::npos ? all : whole_number(network.substr(slash + 1)).value_or(all + 1);
  if (own.empty() || own.size() != first.size() || bits > all) return false;
  for (std::size_t bit = 0; bit < bits; ++bit) {
    if (((own[bit / 8] ^ first[bit / 8]) & 0x80 >> bit % 8) != 0) return false;
  }
  return true;
}

bool matches_exemption(const Url& target, const std::string& entry) {
  if (entry == "*" || is_in_network(target.bare_host(), entry)) return true;
  const std::size_t name_at = std::min(entry.size(), entry.find_first_not_of("*."));
  const std::optional<Url> listed = parse_authority(entry.substr(name_at), target.port);
  if (!listed || listed->port != target.port) return false;
  const bool is_name = address_bytes(target.bare_host()).empty();
  return target.host == listed->host || (is_name && target.host.ends_with('.' + listed->host));
}

// The lower-case name takes precedence, as in curl.
std::string_view proxy_variable(const char* lower, const char* upper) {
  for (const char* name : {lower, upper}) {
    const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing here sets any
    if (value != nullptr && *value != '\0') return value;
  }
  return "";
}

}  // namespace

std::string Url::bare_host() const {
  return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
}

Result<Url> parse_wss_endpoint(const std::string& endpoint) {
  std::string_view rest = is_wss(endpoint) ? endpoint : std::string_view("wss://");
  rest.remove_prefix(std::string_view("wss://").size());
  const std::size_t path_at = std::min(rest.size(), rest.find('/'));
  std::optional<Url> url = parse_authority(rest.substr(0, path_at), "443");
  std::string_view path = rest.substr(path_at);
  const auto is_plain = [](char c) { return c > ' ' && c <= '~' && c != '?' && c != '#'; };
  if (!url || !std::ranges::all_of(path, is_plain)) {
    return make_error(ErrorCode::invalid_argument,
                      "not a valid endpoint; expected one like wss://hub.example.org or "
                      "wss://example.org:8443/rejoin",
                      endpoint);
  }
  while (path.ends_with('/')) path.remove_suffix(1);
  url->path = path;
  return *std::move(url);
}

Result<Url> parse_proxy(std::string_view text) {
  constexpr std::string_view prefix = "http://";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t")));
  text = text.substr(0, text.find_last_not_of(" \t\r\n/") + 1);
  const bool has_prefix = ascii_lower(text).starts_with(prefix);
  if (has_prefix) text.remove_prefix(prefix.size());
  const std::size_t login_end = text.rfind('@');
  std::optional<Url> url = parse_authority(text.substr(login_end + 1), "80");
  if (!url || (!has_prefix && text.find("://") != std::string_view::npos)) {
    return make_error(
        ErrorCode::invalid_argument,
        "expected an HTTP proxy, such as http://user:password@proxy.example.org:3128");
  }
  if (login_end != std::string_view::npos) {
    const std::string_view login = text.substr(0, login_end);
    url->login = without_escapes(login) + (login.find(':') == std::string_view::npos ? ":" : "");
  }
  return *std::move(url);
}

Status check_proxy(const std::string& proxy) {
  if (proxy.empty() || proxy == no_proxy_value) return {};
  const Result<Url> url = parse_proxy(proxy);
  return url ? Status() : url.error();
}

bool is_exempt_from_proxy(const Url& target, std::string_view no_proxy) {
  while (!no_proxy.empty()) {
    const std::string_view entry = no_proxy.substr(0, no_proxy.find_first_of(", \t\r\n"));
    if (matches_exemption(target, ascii_lower(entry))) return true;
    no_proxy.remove_prefix(std::min(no_proxy.size(), entry.size() + 1));
  }
  return false;
}

Result<std::optional<Url>> proxy_for(const Url& target, const std::string& configured) {
  std::string_view text = configured;
  if (text.empty() && !is_exempt_from_proxy(target, proxy_variable("no_proxy", "NO_PROXY"))) {
    text = proxy_variable("https_proxy", "HTTPS_PROXY");
  }
  if (text.empty() || text == no_proxy_value) return std::optional<Url>();
  Result<Url> proxy = parse_proxy(text);
  if (proxy) return std::optional(*std::move(proxy));
  return make_error(ErrorCode::invalid_argument,
                    (configured.empty() ? "HTTPS_PROXY: " : "") + proxy.error().message);
}

}  // namespace rejoin::transport
