#include "application/server_connection.h"

#include <utility>

#include "application/node_process.h"
#include "server/admin_socket.h"
#include "server/server.h"

namespace rejoin::simulation {

std::shared_ptr<ServerConnection> ServerConnection::accept(NodeProcess& process,
                                                           ClientProtocol protocol, Sink sink) {
  const node::Machine::Scope machine(&process);
  process.server();
  auto connection = std::make_shared<ServerConnection>(process, std::move(sink));
  process.connections().push_back(connection);
  process.post([connection, protocol] { connection->task_.emplace(connection->serve(protocol)); });
  return connection;
}

ServerConnection::ServerConnection(NodeProcess& process, Sink sink)
    : Connection(own_load_), process_(process), sink_(std::move(sink)) {}

std::shared_ptr<ServerConnection> ServerConnection::shared() {
  return std::static_pointer_cast<ServerConnection>(shared_from_this());
}

node::Task<> ServerConnection::serve(ClientProtocol protocol) {
  node::Server& server = process_.server();
  try {
    if (protocol == ClientProtocol::http) {
      co_await server.serve_http(*this);
    } else {
      co_await node::serve_admin(server, *this);
    }
  } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch): as on a real node
  }
  close();
  process_.post([self = shared()] {
    self->task_.reset();
    std::erase(self->process_.connections(), self);
  });
  co_return {};
}

void ServerConnection::receive(std::optional<std::string> bytes) {
  if (process_.has_crashed()) return;
  process_.post([self = shared(), bytes = std::move(bytes)] {
    if (!bytes || self->process_.has_crashed()) return self->close();
    if (self->is_closed_) return;
    self->input_ += *bytes;
    self->resume();
  });
}

void ServerConnection::send() {
  if (output_.empty() || is_closed_) return;
  std::string bytes = std::exchange(output_, {});
  if (sink_ && !process_.has_crashed()) sink_(std::move(bytes));
}

void ServerConnection::end_output() {
  if (sink_) std::exchange(sink_, nullptr)(std::nullopt);
}

void ServerConnection::wait_for(const NextEvent& event) {
  send();
  if (is_closed_ || event.deadline >= timer_ends_) return;
  timer_ends_ = event.deadline;
  process_.post_at(event.deadline, [weak = std::weak_ptr(shared()), deadline = event.deadline] {
    const auto self = weak.lock();
    if (!self || self->timer_ends_ != deadline) return;
    self->timer_ends_ = node::no_deadline;
    self->resume();
  });
}

void ServerConnection::wake() {
  process_.post([self = shared()] { self->resume(); });
}

bool ServerConnection::has_after_turn() const { return process_.has_after_turn(); }

void ServerConnection::after_turn(std::function<void()> work) {
  process_.has_after_turn() = true;
  process_.post([&process = process_, work = std::move(work)] {
    process.has_after_turn() = false;
    work();
  });
}

node::Task<> ServerConnection::run_on_pool(std::function<void()> job) {
  bool is_done = false;
  process_.start_thread([&, self = shared()] {
    job();
    is_done = true;
    self->wake();
  });
  while (!is_done) co_await next_event(node::no_deadline);
  co_return {};
}

}  // namespace rejoin::simulation
