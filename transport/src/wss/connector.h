// Opens a WebSocket to a wss:// endpoint: DNS, TCP, the proxy's CONNECT, TLS and the upgrade.
#pragma once

#include <poll.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>

#include "host_names.h"
#include "platform/event_fd.h"
#include "rejoin/transport/zmq_transport.h"
#include "wss/tls_socket.h"
#include "wss/urls.h"

namespace rejoin::transport {

// The waits of one thread, which another one can end.
class StoppableWaits {
 public:
  using Time = std::chrono::steady_clock::time_point;

  void stop();
  bool is_stopped() const { return is_stopped_; }
  const std::shared_ptr<EventFd>& wakeup() const { return wakeup_; }  // ends one wait
  // Waits for up to two descriptors, and sets their `revents`. It may end for no reason. Returns
  // false if the deadline has passed, or after stop().
  bool wait(Time deadline, pollfd* first = nullptr, pollfd* second = nullptr);

 private:
  const std::shared_ptr<EventFd> wakeup_ = std::make_shared<EventFd>();
  std::atomic<bool> is_stopped_ = false;
};

struct OpenWebSocket {
  TlsSocket socket;
  std::string received = {};  // frames that came with the response
};

class Connector {
 public:
  Connector(Url target, const ZmqOptions& options, StoppableWaits& waits);
  // Blocks. The error's message names the hop that failed.
  Result<OpenWebSocket> connect();

 private:
  struct Response;
  Result<TlsSocket> connect_tcp(const Url& to, const std::string& description);
  Status request_tunnel(TlsSocket& socket, const Url& proxy);
  Status shake_hands(TlsSocket& socket);
  Status upgrade(OpenWebSocket& link);
  Result<Response> exchange(TlsSocket& socket, std::string request, std::string& received);
  Status wait_for(const TlsSocket& socket, StoppableWaits::Time deadline);
  StoppableWaits::Time step_deadline() const;

  const Url target_;
  const WssOptions options_;
  const std::chrono::milliseconds step_timeout_;
  StoppableWaits& waits_;
  HostNames host_names_;
};

}  // namespace rejoin::transport
