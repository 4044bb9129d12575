// The admin socket's server: see docs/admin.md.
#pragma once

#include <atomic>
#include <chrono>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "doors/unix_socket.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

struct AdminSession;
class AdminWatch;
class Runtime;

// A Unix domain socket and a thread for each connection to it. What the lines mean is decided in
// admin_commands.h. There is always room for one more: who has been idle longest makes it, and what
// takes long may be asked by some at a time only.
class AdminServer {
 public:
  // `address_in_use` when another process listens there; a file that a killed one left is replaced.
  static Result<std::unique_ptr<AdminServer>> open(const std::string& path, Runtime& runtime);
  // Ends all connections. Requests that wait must have been ended before.
  ~AdminServer();
  AdminServer(const AdminServer&) = delete;
  AdminServer& operator=(const AdminServer&) = delete;

 private:
  using Time = std::chrono::steady_clock;
  static constexpr Time::time_point at_work = Time::time_point::max();
  struct Connection {
    Descriptor socket;
    std::thread thread;
    std::atomic<Time::time_point> idle_since{Time::now()};
    std::atomic<bool> ended{false};
    bool sent_away = false;  // of the accepting thread
  };

  AdminServer(std::string path, Descriptor listener, Descriptor stop_event, Runtime& runtime);
  void accept_all();
  bool make_room();
  void serve(Connection& self);
  std::string answer(Connection& self, std::string_view& lines, AdminSession& session);
  void stream(int descriptor, AdminWatch& watch);
  void join_ended(bool all);

  std::string path_;
  Descriptor listener_;
  Descriptor stop_event_;  // readable once the server ends
  Runtime& runtime_;
  std::atomic<int> requests_{0};       // that are being answered, and watches
  std::list<Connection> connections_;  // of the accepting thread, and of the destructor after it
  std::thread thread_;
};

}  // namespace rejoin::node
