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
      std::cerr << "rejoin: made " << path << "; its public key is for [keys] of all nodes\n";
  }
  if (!keys) return fail(keys.error());
  std::cout << keys->public_key << std::endl;
  return exit_done;
}

}  // namespace

void add_keys_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("keys", "Make a node's key pair, or show its public key");
  auto file = std::make_shared<std::string>();
  command->add_option("FILE", *file, "the key file; made when there is none")->required();
  command->footer(
      "With keys all links between nodes are encrypted, and nobody takes part without one.\n"
      "Either all nodes have a copy of one key file, and no [keys]. Or each has a key file of its\n"
      "own, which never leaves its machine, and all have the same [keys], by name:\n\n"
      "  rejoin keys /var/lib/rejoin/node.key        prints the public key\n\n"
      "  key_file = \"/var/lib/rejoin/node.key\"      in each node's config file\n"
      "  [keys]\n"
      "  frankfurt = \"(what it printed there)\"\n"
      "  virginia = \"(what it printed there)\"\n\n"
      "Exit codes: 0 done, 1 the file cannot be made or used, 2 wrong usage.");
  command->callback([file, &exit_code] { exit_code = show_key(*file); });
}

}  // namespace rejoin::command
