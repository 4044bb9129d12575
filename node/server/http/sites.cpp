#include "server/http/sites.h"

#include <algorithm>

#include "platform/tcp_socket.h"
#include "server/http/syntax.h"

namespace rejoin::node {
namespace {

bool is_among(const std::vector<std::string>& names, std::string_view name) {
  return std::ranges::any_of(names,
                             [&](const std::string& one) { return equals_any_case(one, name); });
}

}  // namespace

bool is_own_host(const HttpConfig& config, std::string_view host) {
  const std::string name(host_of(host));
  if (host.find_first_not_of("0123456789", name.size() + 1) != std::string_view::npos) return false;
  return is_address_and_port(name + ":0") || equals_any_case(name, "localhost") ||
         is_among(config.hosts, name);
}

bool is_welcome_origin(const HttpConfig& config, std::string_view origin, std::string_view host) {
  const auto is_own = [&](std::string scheme) {
    return equals_any_case(origin, scheme.append(host));
  };
  return is_own("https://") || (config.certificate_file.empty() && is_own("http://")) ||
         is_among(config.origins, origin);
}

}  // namespace rejoin::node
