#include "running_node.h"

#include <unistd.h>

#include <CLI/CLI.hpp>

#include "rejoin/node/config_sources.h"

namespace rejoin::command {
namespace {

constexpr const char* service_config = "/etc/rejoin/node.toml";  // of the package and the image

}  // namespace

void RunningNode::add_options(CLI::App& command) {
  auto* from = command.add_option_group("from", "Node to connect to (default: the local node)");
  from->add_option("--socket,-s", socket, "Connect to this admin socket")->type_name("PATH");
  from->add_option("--config,-c", config, "Connect to the node that this config file describes")
      ->type_name("FILE");
  from->require_option(0, 1);
}

Result<std::string> RunningNode::socket_path() const {
  if (!socket.empty()) return socket;
  const auto sources = node::ConfigSources::of_process(config);
  const auto loaded = node::load_config(sources);
  if (!loaded) return loaded.error();
  std::string path = loaded->options.admin_socket_path();
  const bool is_chosen = !loaded->file.empty() ||
                         sources.environment.contains("REJOIN_DIRECTORY") ||
                         sources.environment.contains("REJOIN_ADMIN_SOCKET");
  if (!is_chosen && ::access(path.c_str(), F_OK) != 0) {
    if (::access(service_config, R_OK) == 0) return RunningNode{"", service_config}.socket_path();
    return make_error(ErrorCode::not_found,
                      "no local node is running; start one with `rejoin node`, or pass --config "
                      "or --socket",
                      path);
  }
  if (path.empty()) {
    return make_error(ErrorCode::invalid_argument,
                      "no admin socket is configured; set admin_socket or directory", loaded->file);
  }
  return path;
}

Result<node::AdminClient> RunningNode::connect() const {
  const auto path = socket_path();
  if (!path) return path.error();
  return node::AdminClient::connect(*path);
}

Result<nlohmann::json> RunningNode::call(const nlohmann::json& request) const {
  auto client = connect();
  if (!client) return client.error();
  return client->call(request);
}

}  // namespace rejoin::command
