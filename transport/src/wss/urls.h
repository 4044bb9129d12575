// The URLs of wss:// endpoints and HTTP proxies, and the choice of a proxy.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "rejoin/crdt/result.h"

namespace rejoin::transport {

struct Url {
  std::string host;  // in lower case; an IPv6 address has brackets
  std::string port;
  std::string path = {};   // without a trailing slash
  std::string login = {};  // "user:password", decoded

  std::string address() const { return host + ':' + port; }
  std::string bare_host() const;  // without brackets
};

inline bool is_wss(std::string_view endpoint) { return endpoint.starts_with("wss://"); }
Result<Url> parse_wss_endpoint(const std::string& endpoint);
Result<Url> parse_proxy(std::string_view text);

// Whether a value of NO_PROXY lists the target.
bool is_exempt_from_proxy(const Url& target, std::string_view no_proxy);
// Applies WssOptions::proxy and the environment. Nothing: connect directly.
Result<std::optional<Url>> proxy_for(const Url& target, const std::string& configured);

}  // namespace rejoin::transport
