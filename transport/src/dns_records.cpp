#include <arpa/nameser.h>
#include <netdb.h>
#include <resolv.h>

#include <algorithm>
#include <array>
#include <span>

#include "host_names.h"
#include "rejoin/transport/discovery.h"
#include "zmq_sockets.h"

namespace rejoin::transport {
namespace {

bool is_service_name(const std::string& name) {
  return name.starts_with('_') && named_host("tcp://" + name + ":1") == name;
}

// Returns "tcp://TARGET:PORT" for each SRV record in a DNS response (RFC 2782).
std::vector<std::string> service_targets(std::span<const unsigned char> response) {
  constexpr int port_at = 4;  // after the priority and the weight
  constexpr int target_at = 6;
  std::vector<std::string> targets;
  ns_msg message{};
  if (ns_initparse(response.data(), static_cast<int>(response.size()), &message) != 0) return {};
  ns_rr record{};
  for (int index = 0; ns_parserr(&message, ns_s_an, index, &record) == 0; ++index) {
    std::array<char, NS_MAXDNAME> target{};
    if (ns_rr_type(record) == ns_t_srv && ns_rr_rdlen(record) > target_at &&
        dn_expand(ns_msg_base(message), ns_msg_end(message), ns_rr_rdata(record) + target_at,
                  target.data(), NS_MAXDNAME) > 0 &&
        target[0] != '\0') {
      // With the final dot, the resolver tries no search domains.
      targets.push_back("tcp://" + std::string(target.data()) +
                        ".:" + std::to_string(ns_get16(ns_rr_rdata(record) + port_at)));
    }
  }
  return targets;
}

Result<std::vector<std::string>> look_up_service(const std::string& name) {
  struct __res_state resolver {};
  if (res_ninit(&resolver) != 0) {
    return make_error(ErrorCode::io, "cannot read the resolver's configuration", name);
  }
  std::vector<unsigned char> response(NS_MAXMSG);
  const int bytes = res_nsearch(&resolver, name.c_str(), ns_c_in, ns_t_srv, response.data(),
                                static_cast<int>(response.size()));
  const bool is_unanswered = resolver.res_h_errno == TRY_AGAIN;
  res_nclose(&resolver);
  if (bytes < 0) {
    return make_error(ErrorCode::not_found,
                      is_unanswered ? "the name server failed" : "it has no SRV record", name);
  }
  response.resize(std::min(response.size(), static_cast<std::size_t>(bytes)));
  return service_targets(response);
}

}  // namespace

bool is_discoverable(const std::string& name) {
  if (is_service_name(name)) return true;
  if (!check_listen(name) || name.ends_with(":*") || name.ends_with(":0")) return false;
  return name.find_first_of("*, \t\r\n") == std::string::npos;
}

Result<std::vector<std::string>> resolve_endpoints(const std::string& name) {
  if (!is_discoverable(name)) return make_error(ErrorCode::invalid_argument, "not a name", name);
  auto targets = is_service_name(name) ? look_up_service(name) : std::vector{name};
  if (!targets) return targets;
  std::vector<std::string> endpoints;
  Error failure = make_error(ErrorCode::not_found, "it has no usable record", name);
  for (const std::string& target : *targets) {
    const std::string host = named_host(target);
    if (host.empty()) {
      if (target == name) endpoints.push_back(target);  // an address
    } else if (const auto addresses = look_up_in_system(host, true)) {
      for (const std::string& address : *addresses) endpoints.push_back(with_host(target, address));
    } else {
      failure = addresses.error();
    }
  }
  if (endpoints.empty()) return failure;
  return endpoints;
}

}  // namespace rejoin::transport
