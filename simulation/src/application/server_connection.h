// The server's end of a client's connection to a simulated node.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/io/connection.h"

namespace rejoin::simulation {

class NodeProcess;

enum class ClientProtocol : std::uint8_t { http, admin };

class ServerConnection final : public node::Connection {
 public:
  // Gets the bytes that the server sends, and nothing at their end.
  using Sink = std::function<void(std::optional<std::string>)>;

  static std::shared_ptr<ServerConnection> accept(NodeProcess& process, ClientProtocol protocol,
                                                  Sink sink);
  ServerConnection(NodeProcess& process, Sink sink);

  void receive(std::optional<std::string> bytes);  // nothing: the client has closed its end

  void use_tls(const node::TlsContext& /*tls*/) override {}
  std::string peer_address() const override { return "a simulated client"; }
  void wake() override;
  bool has_after_turn() const override;
  void after_turn(std::function<void()> work) override;
  node::Task<> run_on_pool(std::function<void()> job) override;

 private:
  void wait_for(const NextEvent& event) override;
  void send() override;
  void end_output() override;
  void shut_down() override { end_output(); }
  node::Task<> serve(ClientProtocol protocol);
  std::shared_ptr<ServerConnection> shared();

  NodeProcess& process_;
  Sink sink_;
  node::ServiceLoad own_load_{.connections_max = 1'000};
  node::Deadline timer_ends_ = node::no_deadline;
  std::optional<node::Task<>> task_;
};

}  // namespace rejoin::simulation
