// Carries the connections of one DEALER to a wss:// endpoint.
//
// libzmq cannot use an HTTP proxy, and distributions build it without TLS. So the DEALER connects
// to a loopback port, and a thread relays its bytes, including the CURVE handshake, over a
// WebSocket.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "wss/connector.h"

namespace rejoin::transport {

class Tunnel {
 public:
  // `on_failure` is raised when failure() changes.
  static Result<std::unique_ptr<Tunnel>> open(const std::string& endpoint,
                                              const ZmqOptions& options,
                                              std::shared_ptr<EventFd> on_failure);
  ~Tunnel();
  Tunnel(const Tunnel&) = delete;
  Tunnel& operator=(const Tunnel&) = delete;

  const std::string& local_endpoint() const { return local_endpoint_; }
  // These describe the latest attempt, and are set before its local connection is closed.
  std::string failure() const;  // empty if it has reached the node
  bool was_closed_by_node() const { return was_closed_by_node_; }
  // When the local connection last began to be relayed, or failed. The present time while the
  // WebSocket is being opened, which has its own timeouts.
  std::chrono::steady_clock::time_point busy_until() const;
  void set_metered(bool is_metered) { is_metered_ = is_metered; }

 private:
  Tunnel(Url target, const ZmqOptions& options, Descriptor listening,
         std::shared_ptr<EventFd> on_failure);
  void run();
  Descriptor accept_latest() const;
  void relay(TlsSocket& local, OpenWebSocket& remote);
  void set_failure(std::string reason);
  std::chrono::milliseconds ping_interval() const;

  const std::chrono::milliseconds pause_min_;
  const std::chrono::milliseconds pause_max_;
  const std::chrono::milliseconds ping_interval_;  // 0: the default
  const Descriptor listening_;
  const std::string local_endpoint_;
  const std::shared_ptr<EventFd> on_failure_;
  StoppableWaits waits_;
  Connector connector_;
  mutable std::mutex mutex_;
  std::string failure_;
  std::atomic<bool> was_closed_by_node_ = false;
  std::atomic<bool> is_metered_ = false;
  std::atomic<StoppableWaits::Time> busy_until_ = StoppableWaits::Time();
  std::thread thread_;
};

}  // namespace rejoin::transport
