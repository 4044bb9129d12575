// `rejoin keys`: makes a node's key pair, or shows the half of it that others need.
#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>

#include "command.h"
#include "rejoin/node/key_file.h"

namespace rejoin::command {
namespace {

int show_key(const std::string& path) {
  auto keys = node::read_key_file(path);
  if (!keys && keys.error().code == ErrorCode::not_found) {
    keys = node::make_key_file(path);
    if (keys)
      std::cerr << "rejoin: created " << path
                << "; copy it to every node, or add its public key to [keys] on its peers\n";
  }
  if (!keys) return fail(keys.error());
  std::cout << keys->public_key << std::endl;
  return exit_done;
}

}  // namespace

void add_keys_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("keys", "Create a node's key pair or print its public key");
  auto file = std::make_shared<std::string>();
  command->add_option("FILE", *file, "Key file; created if it does not exist")->required();
  command->footer(
      "A node needs a key file to listen or connect beyond loopback. Links are encrypted, and\n"
      "nodes without a valid key are rejected. Either share one key file among all nodes and omit\n"
      "[keys], or give each node its own key file, which never leaves its machine, and list all\n"
      "public keys in [keys] on every node.\n\n"
      "Examples:\n"
      "  rejoin keys /var/lib/rejoin/node.key       print the public key\n\n"
      "Then, in each node's config file:\n"
      "  key_file = \"/var/lib/rejoin/node.key\"\n"
      "  [keys]\n"
      "  frankfurt = \"PUBLIC KEY OF FRANKFURT\"\n"
      "  virginia = \"PUBLIC KEY OF VIRGINIA\"\n\n"
      "Exit codes: 0 success, 1 the key file cannot be created or used, 2 usage error.");
  command->callback([file, &exit_code] { exit_code = show_key(*file); });
}

}  // namespace rejoin::command
