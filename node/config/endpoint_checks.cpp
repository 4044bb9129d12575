#include "config/endpoint_checks.h"

#include <filesystem>
#include <map>
#include <memory>
#include <utility>

#include "platform/tcp_socket.h"
#include "rejoin/transport/endpoint.h"
#include "rejoin/transport/zmq_transport.h"

namespace rejoin::node {
namespace {

Error unusable_endpoint(const std::string& option, const std::string& value,
                        const std::string& reason) {
  return make_error(ErrorCode::invalid_argument, '"' + value + "\": " + reason, option);
}

// Holds a node's listeners open on substitute ports. Equal ports get equal substitutes, so the
// kernel decides whether two listeners collide.
class TrialListeners {
 public:
  Status open_transport(const std::string& endpoint) {
    if (endpoint.empty()) return {};
    if (Status valid = transport::check_listen(endpoint); !valid) {
      return unusable_endpoint("listen", endpoint, valid.error().message);
    }
    transport::ZmqOptions options;
    options.name = "check";
    options.listen = with_port(endpoint, 0);
    auto opened = transport::ZmqTransport::open(std::move(options));
    if (!opened) return unusable_endpoint("listen", endpoint, opened.error().message);
    transport_ = *std::move(opened);
    note_substitute("listen", endpoint, transport_->listen_endpoint());
    return {};
  }

  Status open_server(const std::string& option, const std::string& address) {
    if (address.empty()) return {};
    Result<Descriptor> socket = listen_tcp(with_port(address, 0));
    if (!socket) {
      return unusable_endpoint(option, address,
                               "cannot listen on this address: " + socket.error().message);
    }
    if (const auto shared = substitutes_.find(port_in(address)); shared != substitutes_.end()) {
      socket = listen_tcp(with_port(address, shared->second.port));
      if (!socket) {
        return unusable_endpoint(option, address,
                                 shared->second.option + " has the same port; choose another one");
      }
    }
    note_substitute(option, address, own_address(socket->get()));
    sockets_.push_back(*std::move(socket));
    return {};
  }

 private:
  struct Substitute {
    int port;
    std::string option;  // the first that uses it
  };

  static int port_in(const std::string& address) {
    return address.ends_with('*') ? 0 : std::stoi(address.substr(address.rfind(':') + 1));
  }
  static std::string with_port(const std::string& address, int port) {
    return address.substr(0, address.rfind(':') + 1) + std::to_string(port);
  }
  void note_substitute(const std::string& option, const std::string& configured,
                       const std::string& bound) {
    if (const int port = port_in(configured); port != 0) {
      substitutes_.try_emplace(port, Substitute{port_in(bound), option});
    }
  }

  std::map<int, Substitute> substitutes_;  // by configured port
  std::unique_ptr<transport::ZmqTransport> transport_;
  std::vector<Descriptor> sockets_;
};

// Whether `inner` is `outer` or lies below it.
bool is_path_within(const std::filesystem::path& inner, const std::filesystem::path& outer) {
  std::error_code unknown;
  const auto resolved = [&](const std::filesystem::path& path) {
    return (weakly_canonical(absolute(path, unknown), unknown) / "").string();
  };
  return resolved(inner).starts_with(resolved(outer));
}

Status check_admin_socket(const NodeOptions& options, std::vector<std::string>& warnings) {
  const std::string path = options.admin_socket_path();
  if (path.empty()) return {};
  const std::string option = options.admin_socket.empty() ? "directory" : "admin_socket";
  if (Status usable = check_unix_path(path); !usable) {
    return unusable_endpoint(option, path, usable.error().message);
  }
  // The node creates the data directory and its parents before the socket.
  const auto will_be_created = [&](const std::filesystem::path& directory) {
    return !options.directory.empty() && is_path_within(options.directory, directory);
  };
  if (will_be_created(path)) {
    return unusable_endpoint(option, path, "is a directory; add a file name, such as admin.sock");
  }
  std::error_code unknown;
  const std::filesystem::path parent = std::filesystem::absolute(path, unknown).parent_path();
  const std::filesystem::file_status found = status(parent, unknown);
  // The type is unknown if this user, who need not be the node's, may not look.
  if (!status_known(found) || is_directory(found) || will_be_created(parent)) return {};
  const std::string missing = "the directory " + parent.string() + " does not exist";
  if (!is_path_within(parent, "/run")) return unusable_endpoint(option, path, missing);
  warnings.push_back(option + ": " + missing + "; the service manager must create it");
  return {};
}

}  // namespace

Status check_endpoints(const NodeOptions& options, std::vector<std::string>& warnings) {
  for (const auto& [name, endpoint] : options.peers) {
    if (Status valid = transport::check_peer_endpoint(endpoint); !valid) {
      return unusable_endpoint("peers." + name, endpoint, valid.error().message);
    }
  }
  if (Status valid = transport::check_ca_file(options.wss.ca_file); !valid) {
    return make_error(ErrorCode::invalid_argument, valid.error().message, "wss.ca_file");
  }
  TrialListeners listeners;
  if (Status opened = listeners.open_transport(options.listen); !opened) return opened;
  for (const auto& [option, address] : {std::pair{"http.listen", options.http.listen},
                                        std::pair{"metrics.listen", options.metrics_listen},
                                        std::pair{"redis.listen", options.redis.listen}}) {
    if (Status opened = listeners.open_server(option, address); !opened) return opened;
  }
  return check_admin_socket(options, warnings);
}

void warn_of_unusable_advertise(const NodeOptions& options, std::vector<std::string>& warnings) {
  if (!options.overlay || options.overlay->advertise.empty()) return;
  if (const Status valid = transport::check_peer_endpoint(options.overlay->advertise); !valid) {
    warnings.push_back("other nodes cannot connect to overlay.advertise: " + valid.error().message);
  }
}

}  // namespace rejoin::node
