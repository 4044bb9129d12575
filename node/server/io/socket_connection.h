// A connection over a socket, on one of the server's event loops.
#pragma once

#include "server/io/connection.h"

namespace rejoin::node {

struct IoContexts;

class SocketConnection final : public Connection {
 public:
  SocketConnection(IoContexts& io, Descriptor socket, ServiceLoad& load);
  ~SocketConnection() override;

  void use_tls(const TlsContext& tls) override;
  std::string peer_address() const override;
  void wake() override;
  std::shared_ptr<Connection> open_beside(Descriptor socket) override;
  bool has_after_turn() const override;
  void after_turn(std::function<void()> work) override;
  Task<> run_on_pool(std::function<void()> job) override;

  // From any thread. It closes on its loop, unless it has begun to work by then. Until then,
  // is_leaving() is true.
  void close_if_idle();
  bool is_leaving() const { return is_leaving_ || is_closed_; }

 private:
  struct Waits;

  void wait_for(const NextEvent& until) override;
  void send() override;
  void end_output() override;
  void shut_down() override;
  void receive();
  bool may_retry(long outcome);
  std::shared_ptr<SocketConnection> shared();

  IoContexts& io_;
  const std::unique_ptr<Waits> waits_;
  TlsContext tls_context_;  // ThreadSanitizer cannot see the reference that OpenSSL counts
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> tls_;
  std::atomic<bool> is_leaving_ = false;
  bool needs_to_write_ = false;  // the last operation waits for room in the socket
};

}  // namespace rejoin::node
