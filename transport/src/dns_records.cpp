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

// Returns "tcp://TARGET:PORT" for each SRV record in a DNS response (RFC 1035, 4.1; RFC 2782).
// glibc's own parser is in libresolv, which nothing else needs.
std::vector<std::string> service_targets(std::span<const unsigned char> response) {
  const unsigned char* const begin = response.data();
  const unsigned char* const end = begin + response.size();
  const auto number_at = [](const unsigned char* at) { return at[0] << 8 | at[1]; };
  std::vector<std::string> targets;
  if (response.size() < NS_HFIXEDSZ) return targets;
  const int questions = number_at(begin + 4);
  const int records = questions + number_at(begin + 6);
  const unsigned char* at = begin + NS_HFIXEDSZ;
  for (int index = 0; index < records; ++index) {
    const int name_bytes = dn_skipname(at, end);
    const int fixed_bytes = index < questions ? NS_QFIXEDSZ : NS_RRFIXEDSZ;
    if (name_bytes < 0 || end - at < name_bytes + fixed_bytes) break;
    const int type = number_at(at + name_bytes);
    at += name_bytes + fixed_bytes;
    if (index < questions) continue;
    const int data_bytes = number_at(at - 2);
    if (end - at < data_bytes) break;
    constexpr int target_at = 6;  // after the priority, the weight and the port
    std::array<char, NS_MAXDNAME> target{};
    if (type == ns_t_srv && data_bytes > target_at &&
        dn_expand(begin, end, at + target_at, target.data(), NS_MAXDNAME) > 0 &&
        target[0] != '\0') {
      // With the final dot, the resolver tries no search domains.
      targets.push_back("tcp://" + std::string(target.data()) +
                        ".:" + std::to_string(number_at(at + 4)));
    }
    at += data_bytes;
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
