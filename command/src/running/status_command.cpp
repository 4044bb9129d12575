// `rejoin status`: what a running node holds, and how far its peers are.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "answer_fields.h"
#include "command.h"
#include "device_summary.h"
#include "running_node.h"
#include "space_pages.h"
#include "text/table.h"
#include "text/units.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

constexpr std::size_t spaces_shown = 10;

struct StatusOptions {
  RunningNode node;
  std::string space;
  SpacePage page{.limit = spaces_shown};
  bool has_limit = false;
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
  const json hubs = object_of(status, "hubs");
  for (const auto& [name, hub] : hubs.items()) {
    out << "  hub         " << node::plain_text(name) << ' ' << line_of(hub, "endpoint") << '\n';
  }
  const json traffic = object_of(status, "traffic");
  const json counters = object_of(status, "counters");
  out << "  traffic     sent " << number(traffic, "bytes_sent") << " bytes in "
      << number(traffic, "messages_sent") << " messages, received "
      << number(traffic, "bytes_received") << " in " << number(traffic, "messages_received") << "\n"
      << "  events      " << number(counters, "events_committed") << " committed locally, "
      << number(counters, "events_applied") << " from peers; " << number(counters, "divergences")
      << " divergences, " << number(counters, "messages_malformed") << " malformed messages\n";

  if (const json totals = object_of(status, "totals"); !totals.empty()) {
    out << "  spaces      " << number(totals, "awake") << " awake, " << number(totals, "dormant")
        << " dormant\n";
  }

  for (const json& space : objects_of(status, "spaces")) {
    out << "\nspace " << text_of(space, "name")
        << (flag_of(space, "durable", true) ? ", durable" : ", ephemeral")
        << (flag_of(space, "dormant") ? ", dormant" : "") << "\n"
        << "  replica " << text_of(space, "replica") << "\n"
        << "  hash    " << text_of(space, "hash") << "\n"
        << "  state   " << writes(space, "clock") << " writes from "
        << object_of(space, "clock").size() << " replicas (" << writes(space, "durable_clock")
        << " durable locally), " << number(space, "cells") << " cells, " << number(space, "touches")
        << " tombstones\n";
    if (const json catch_up = object_of(space, "catch_up"); !catch_up.empty()) {
      const std::string peer = line_of(catch_up, "peer");
      out << "  sync    " << line_of(catch_up, "text") << (peer.empty() ? "" : " (" + peer + ")")
          << "\n";
    }
    const auto peers = objects_of(space, "peers");
    if (peers.empty()) continue;
    Table table({"peer", "state", "writes", "durable", "lag"});
    for (const json& peer : peers) {
      table.add({text_of(peer, "name"), heard(peer), writes(peer, "applied"),
                 writes(peer, "durable"), number(peer, "lag")});
    }
    table.print(out, "  ");
  }
  if (const std::string next = line_of(status, "next"); !next.empty()) {
    out << "\nmore spaces follow; continue with --after " << next
        << ", or use --space or --prefix\n";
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
  if (const std::string next = line_of(status, "next_elsewhere"); !next.empty()) {
    out << "  more follow; continue with --after " << next << "\n";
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

Result<json> status_of_space(node::AdminClient& client, const std::string& name) {
  REJOIN_TRY_ASSIGN(json status, ask_page(client, "status", {.prefix = name, .limit = 1}));
  std::vector<json> spaces = objects_of(status, "spaces");
  std::erase_if(spaces, [&](const json& space) { return text_of(space, "name") != name; });
  const json elsewhere = object_of(status, "spaces_elsewhere");
  if (spaces.empty() && !elsewhere.contains(name)) {
    return make_error(ErrorCode::not_found, "no space with this name is open on the node", name);
  }
  status["spaces"] = std::move(spaces);
  status["spaces_elsewhere"] = json::object();
  if (elsewhere.contains(name)) status["spaces_elsewhere"][name] = elsewhere[name];
  status["next"] = status["next_elsewhere"] = nullptr;
  return status;
}

// Prints all pages as one JSON object, and holds only one of them in memory.
Status print_all_pages(node::AdminClient& client, SpacePage page) {
  page.limit = SpacePage().limit;
  REJOIN_TRY_ASSIGN(json current, ask_page(client, "status", page));
  json head = current;
  while (!(page.after = text_of(head, "next_elsewhere")).empty()) {
    REJOIN_TRY_ASSIGN(const json more, ask_page(client, "status", page));
    head["spaces_elsewhere"].update(object_of(more, "spaces_elsewhere"));
    head["next_elsewhere"] = more.value("next_elsewhere", json());
  }
  head["next"] = nullptr;
  head["spaces"] = json::array();
  const std::string text = head.dump(2);
  constexpr std::string_view spaces_begin = "\n  \"spaces\": [";
  const std::size_t split = text.find(spaces_begin) + spaces_begin.size();
  std::cout << text.substr(0, split);
  bool is_first = true;
  for (;;) {
    for (const json& space : objects_of(current, "spaces")) {
      std::string indented = std::exchange(is_first, false) ? "\n    " : ",\n    ";
      for (const char byte : space.dump(2)) (indented += byte) += byte == '\n' ? "    " : "";
      std::cout << indented;
    }
    page.after = text_of(current, "next");
    if (page.after.empty()) break;
    REJOIN_TRY_ASSIGN(json following, ask_page(client, "status", page));
    current = std::move(following);
  }
  std::cout << (is_first ? "" : "\n  ") << text.substr(split) << std::endl;
  return {};
}

int run_status(const StatusOptions& options) {
  auto client = options.node.connect();
  if (!client) return fail(client.error());
  if (options.as_json && !options.has_limit && options.space.empty()) {
    const Status printed = print_all_pages(*client, options.page);
    return printed ? exit_done : fail(printed.error());
  }
  auto status = options.space.empty() ? ask_page(*client, "status", options.page)
                                      : status_of_space(*client, options.space);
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
  CLI::Option* space =
      command->add_option("--space", options->space, "Show only this space")->type_name("NAME");
  CLI::Option* prefix = command
                            ->add_option("--prefix", options->page.prefix,
                                         "Show only the spaces whose names start with this")
                            ->type_name("TEXT");
  CLI::Option* after =
      command->add_option("--after", options->page.after, "Start after the space with this name")
          ->type_name("NAME");
  CLI::Option* awake =
      command->add_flag("--awake", options->page.is_awake_only, "Omit dormant spaces");
  CLI::Option* limit = command
                           ->add_option("--limit", options->page.limit,
                                        "Show at most N spaces (default: 10; with --json, all)")
                           ->type_name("N")
                           ->check(CLI::Range(1, 10'000).description(""));
  space->excludes(prefix, after, awake, limit);
  command->add_flag("--json", options->as_json,
                    "Print the result as JSON (docs/reference/commands.md)");
  command->footer(
      "`lag` is the number of writes on this node that the peer has not confirmed. Nodes with the\n"
      "same hash have the same state. Spaces are sorted by name, and dormant ones stay dormant.\n\n"
      "Examples:\n"
      "  rejoin status --config examples/node.toml\n"
      "  rejoin status --config examples/node.toml --space sessions\n"
      "  rejoin status --socket /var/lib/rejoin/admin.sock --json\n\n"
      "Exit codes: 0 success, 1 the node is unreachable or has no such space, 2 usage error.");
  command->callback([options, limit, &exit_code] {
    options->has_limit = limit->count() > 0;
    exit_code = run_status(*options);
  });
}

}  // namespace rejoin::command
