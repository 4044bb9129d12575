// The addresses of hosts that endpoints name.
//
// ZeroMQ looks a name up each time it connects, on the one thread that serves all connections. A
// name server that does not answer keeps it waiting there for many seconds, and with it every other
// peer. So names are looked up here, each on a thread of its own, and ZeroMQ is given addresses.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "platform/event_fd.h"
#include "rejoin/transport/zmq_transport.h"

namespace rejoin::transport {

// The addresses of a host, those of IPv6 in brackets. Blocks while the name servers are asked.
Result<std::vector<std::string>> look_up_in_system(const std::string& host, bool ipv6);
// The host of a valid endpoint, where it is a name; empty where it is an address.
std::string named_host(const std::string& endpoint);
// The endpoint with this in place of its host.
std::string with_host(const std::string& endpoint, const std::string& host);

class HostNames {
 public:
  // `on_answer` is raised when a look-up has ended. Without `look_up`, the system is asked.
  HostNames(LookUp look_up, bool ipv6, std::shared_ptr<EventFd> on_answer);

  // Asks for the host's addresses, unless it was asked within `pause` or is still being looked up.
  // Returns at once.
  void ask(const std::string& host, std::chrono::steady_clock::duration pause);
  // Takes in the answers that have come; false when there are none.
  bool update();
  // As the last look-up that found any had them.
  const std::vector<std::string>& addresses(const std::string& host) const;
  // Why the last look-up found none; empty when it did.
  const std::string& failure(const std::string& host) const;

 private:
  struct Host {
    bool under_way = false;
    std::chrono::steady_clock::time_point asked_at;
    std::vector<std::string> addresses;
    std::string failure;
  };
  struct Answers;  // what the threads share, and may outlive this

  std::map<std::string, Host> hosts_;
  std::shared_ptr<Answers> answers_;
};

}  // namespace rejoin::transport
