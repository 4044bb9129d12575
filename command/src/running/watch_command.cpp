// `rejoin watch`: what changes in a running node, as it changes.
#include <CLI/CLI.hpp>
#include <cstdint>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "command.h"
#include "rejoin/crdt/json.h"
#include "running_space.h"

namespace rejoin::command {
namespace {

struct WatchOptions {
  RunningSpace place;
  std::uint64_t count = 0;  // 0: no end
  bool paths_only = false;
  std::string position;  // empty: report whole values
};

int run_watch(const WatchOptions& options) {
  auto client = options.place.node.connect();
  if (!client) return fail(client.error());
  auto request = options.place.request(
      *client,
      {{"command", "watch"}, {"path", options.place.path}, {"values", !options.paths_only}});
  if (!request) return fail(request.error());
  if (!options.position.empty()) (*request)["position"] = options.position;
  if (const auto begun = client->call(*request); !begun) return fail(begun.error());
  for (std::uint64_t told = 0; options.count == 0 || told < options.count; ++told) {
    const auto change = client->next();
    if (!change) return fail(change.error());
    std::cout << json_text(*change) << std::endl;
    if (!std::cout) return fail("cannot write to standard output");
  }
  return exit_done;
}

}  // namespace

void add_watch_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("watch", "Print changes to a path as they happen");
  auto options = std::make_shared<WatchOptions>();
  options->place.add_options(*command);
  command
      ->add_option("--count,-n", options->count,
                   "Exit after N lines (default: run until interrupted)")
      ->type_name("N")
      ->check(CLI::PositiveNumber);
  CLI::Option* paths =
      command->add_flag("--paths", options->paths_only, "Print paths without values");
  command
      ->add_option("--position", options->position,
                   "Print only what is appended to a log or text after POSITION (0: the start)")
      ->type_name("POSITION")
      ->excludes(paths);
  command->footer(
      "Prints one JSON line per change at or below the path: {\"path\": ..., \"value\": ...}, or\n"
      "\"removed\": true for a removal. Lists, sets, texts and similar types are printed in full.\n"
      "Rapid changes to one path are coalesced, and the latest value is always printed.\n\n"
      "With --position, a line is {\"append\": ..., \"position\": ...}. If it has \"keep\": N, "
      "the\n"
      "content has changed after its first N elements, and \"append\" replaces the rest.\n\n"
      "Examples:\n"
      "  rejoin watch --config node.toml /sessions/s1\n"
      "  rejoin watch --config node.toml --position 0 /answers/text:a1\n"
      "  rejoin watch --config node.toml --paths -n 1 /jobs && start_jobs\n\n"
      "Exit codes: 0 printed N lines, 1 the node is unreachable or disconnected, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_watch(*options); });
}

}  // namespace rejoin::command
