// `rejoin status`: what a running node holds, and how far its peers are.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "answer_fields.h"
#include "command.h"
#include "device_summary.h"
#include "running_node.h"
#include "text/table.h"
#include "text/units.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

struct StatusOptions {
  RunningNode node;
  bool as_json = false;
};

std::string writes(const json& object, const char* key) {
  return number_text(writes_of(object, key));
}

std::string heard(const json& peer) {
  const auto silent = integer_of(peer, "silent_ms");
  if (!silent) return "never seen";
  const std::string ago = duration_text(std::chrono::milliseconds(*silent)) + " ago";
  if (!flag_of(peer, "alive")) return "UNREACHABLE, last seen " + ago;
  return "alive, " + (flag_of(peer, "idle") ? "idle" : ago) +
         (flag_of(peer, "carries", true) ? "" : ", does not host this space");
}

void print_status(const json& status, std::ostream& out) {
  const std::string directory = text_of(status, "directory");
  out << text_of(status, "name") << " (cluster " << text_of(status, "cluster") << ", rejoin "
      << text_of(status, "version") << ", pid " << number(status, "pid") << ")\n"
      << "  listen      " << text_of(status, "listen") << "\n"
      << "  store       " << (directory.empty() ? "none" : directory) << "\n";
  if (const std::string metrics = text_of(status, "metrics"); !metrics.empty()) {
    out << "  metrics     http://" << metrics << "/metrics\n";
  }
  if (const std::string moved = line_of(status, "set_aside_store"); !moved.empty()) {
    out << "  CORRUPT     the previous store was quarantined at " << moved << "\n";
  }
  if (const std::string refusal = line_of(status, "storage_error"); !refusal.empty()) {
    out << "  DISK        commits are in memory only: " << refusal << "\n";
  }
  for (const char* kind : {"wrong_clocks", "repaired_clocks"}) {
    for (const std::string& clock : texts_of(status, kind)) {
      out << "  CLOCK       " << node::plain_text(clock) << "\n";
    }
  }
  for (const std::string& peer : texts_of(status, "links_down")) {
    out << "  LINK DOWN   " << peer << "\n";
  }
  if (const std::string reason = line_of(status, "keys_unchecked"); !reason.empty()) {
    out << "  KEYS        rejecting all incoming connections: " << reason << "\n";
  }
  for (const std::string& reason : texts_of(status, "refused")) {
    out << "  REFUSED     " << node::plain_text(reason) << "\n";
  }
  const std::string devices = device_summary_text(object_of(status, "devices"));
  if (!devices.empty()) out << "  fleet       " << devices << " (see `rejoin devices list`)\n";
  const json traffic = object_of(status, "traffic");
  const json counters = object_of(status, "counters");
  out << "  traffic     sent " << number(traffic, "bytes_sent") << " bytes in "
      << number(traffic, "messages_sent") << " messages, received "
      << number(traffic, "bytes_received") << " in " << number(traffic, "messages_received") << "\n"
      << "  events      " << number(counters, "events_committed") << " committed locally, "
      << number(counters, "events_applied") << " from peers; " << number(counters, "divergences")
      << " divergences, " << number(counters, "messages_malformed") << " malformed messages\n";

  // A hub has a space for each device.
  constexpr std::size_t hub_spaces_shown = 10;
  std::vector<json> spaces = objects_of(status, "spaces");
  const std::size_t all_spaces = spaces.size();
  if (!devices.empty()) spaces.resize(std::min(all_spaces, hub_spaces_shown));
  for (const json& space : spaces) {
    out << "\nspace " << text_of(space, "name")
        << (flag_of(space, "durable", true) ? ", durable" : ", ephemeral") << "\n"
        << "  replica " << text_of(space, "replica") << "\n"
        << "  hash    " << text_of(space, "hash") << "\n"
        << "  state   " << writes(space, "clock") << " writes from "
        << object_of(space, "clock").size() << " replicas (" << writes(space, "durable_clock")
        << " durable locally), " << number(space, "cells") << " cells, " << number(space, "touches")
        << " tombstones\n";
    const auto peers = objects_of(space, "peers");
    if (peers.empty()) continue;
    Table table({"peer", "state", "writes", "durable", "lag"});
    for (const json& peer : peers) {
      table.add({text_of(peer, "name"), heard(peer), writes(peer, "applied"),
                 writes(peer, "durable"), number(peer, "lag")});
    }
    table.print(out, "  ");
  }
  if (all_spaces > spaces.size()) {
    out << "\nand " << all_spaces - spaces.size() << " more spaces; --json shows all\n";
  }
  const json elsewhere = object_of(status, "spaces_elsewhere");
  if (!elsewhere.empty()) out << "\nspaces hosted only by peers\n";
  for (const auto& [space, peers] : elsewhere.items()) {
    std::string names;
    for (const std::string& peer : texts_of(elsewhere, space.c_str())) {
      names += (names.empty() ? "" : ", ") + peer;
    }
    out << "  " << space << ": " << names << "\n";
  }
  // The same in every space.
  const std::vector<std::string> clocks = texts_of(status, "wrong_clocks");
  std::map<std::string, std::string> troubles;
  for (const json& space : objects_of(status, "spaces")) {
    for (const json& peer : objects_of(space, "peers")) {
      const std::string trouble = text_of(peer, "trouble");
      if (trouble.empty() || std::ranges::count(clocks, trouble) > 0) continue;
      troubles[text_of(peer, "name")] = node::plain_text(trouble);
    }
  }
  for (const auto& [peer, trouble] : troubles) out << "\npeer " << peer << ": " << trouble << "\n";
}

int run_status(const StatusOptions& options) {
  auto status = options.node.call({{"command", "status"}});
  if (!status) return fail(status.error());
  if (options.as_json) {
    std::cout << status->dump(2) << std::endl;
  } else {
    print_status(*status, std::cout);
  }
  return exit_done;
}

}  // namespace

void add_status_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("status", "Show a node's spaces, peers and replication lag");
  auto options = std::make_shared<StatusOptions>();
  options->node.add_options(*command);
  command->add_flag("--json", options->as_json,
                    "Print the result as JSON (docs/reference/commands.md)");
  command->footer(
      "`lag` is the number of writes on this node that the peer has not confirmed. Nodes with the\n"
      "same hash have the same state.\n\n"
      "Examples:\n"
      "  rejoin status --config examples/node.toml\n"
      "  rejoin status --socket /var/lib/rejoin/admin.sock --json\n\n"
      "Exit codes: 0 success, 1 the node is unreachable, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_status(*options); });
}

}  // namespace rejoin::command
