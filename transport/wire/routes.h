// The routing table of incoming connections. It does no I/O, so the simulator uses it too.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace rejoin::transport {

// A process is identified by its incarnation (Message::incarnation), or by one of these.
inline constexpr std::uint64_t any_process = 0;
inline constexpr std::uint64_t process_of_other_version = ~std::uint64_t{0};

// Returns the process that sent a message, or any_process if the message is malformed.
std::uint64_t process_of(std::string_view bytes);

// Several connections can claim one name: a restarted node's old connection, the clones of a disk
// image, or a misconfigured device. Each is a separate route, so none displaces another.
class Routes {
 public:
  using Connection = std::uint64_t;  // chosen by the caller; unique until close()

  // Records that a message arrived on a connection. Returns false, and changes nothing, unless the
  // connection's key authorizes it to use the name.
  bool admit(Connection connection, const std::string& name, bool is_authorized,
             std::string_view bytes);
  void close(Connection connection);

  struct Route {
    bool try_outgoing = true;  // first try the connection that this node opened to the name
    std::optional<Connection> incoming = {};
  };
  // `outgoing_process` is the process at the far end of the outgoing connection, if it is known.
  Route find(const std::string& name, std::uint64_t process,
             std::uint64_t outgoing_process = any_process) const;

 private:
  struct Entry {
    Connection connection;
    std::uint64_t process;
  };
  struct Claim {
    std::string name;
    bool knows_process = false;
  };
  std::unordered_map<std::string, std::vector<Entry>> by_name_;  // the oldest first
  std::unordered_map<Connection, Claim> claims_;
};

}  // namespace rejoin::transport
