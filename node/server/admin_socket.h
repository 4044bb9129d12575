// The admin socket's server: see docs/reference/commands.md.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "doors/listener.h"
#include "doors/request_slot.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

struct AdminSession;
class Runtime;

// Lines on a Unix domain socket. What they mean is decided in admin_commands.h. What takes long may
// be asked by some at a time only.
class AdminServer {
 public:
  // `address_in_use` when another process listens there; a file that a killed one left is replaced.
  static Result<std::unique_ptr<AdminServer>> open(const std::string& path, Runtime& runtime);
  // Ends all connections. Requests that wait must have been ended before.
  ~AdminServer();
  AdminServer(const AdminServer&) = delete;
  AdminServer& operator=(const AdminServer&) = delete;

 private:
  AdminServer(std::string path, Runtime& runtime) : path_(std::move(path)), runtime_(runtime) {}
  void serve(Visit& visit);
  std::string answer(Visit& visit, std::string_view& lines, AdminSession& session,
                     std::optional<RequestSlot>& slot);

  std::string path_;
  Runtime& runtime_;
  std::atomic<std::int64_t> requests_{0};  // that are being answered, and watches
  std::unique_ptr<Listener> listener_;
};

}  // namespace rejoin::node
