// `rejoin space`: closes, drops, deletes or repairs a space of a running node.
#include <CLI/CLI.hpp>
#include <chrono>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "command.h"
#include "duration_option.h"
#include "rejoin/node/plain_text.h"
#include "running_node.h"

namespace rejoin::command {
namespace {

struct SpaceAction {
  const char* name;
  const char* description;
  const char* done;  // follows the name of the space
  const char* peer_help = nullptr;
  bool waits = true;
  bool is_final = false;  // it needs --yes
  bool may_discard = false;
};

constexpr SpaceAction space_actions[] = {
    {.name = "close",
     .description = "Free the memory of a space until it is used again",
     .done = "is closed; it stays replicated",
     .waits = false},
    {.name = "drop",
     .description = "Remove this node's copy of a space that a peer stores",
     .done = "was dropped from this node",
     .peer_help = "Require this connected peer to store all of the space",
     .may_discard = true},
    {.name = "delete",
     .description = "Delete a space and its history on all members",
     .done = "was deleted; absent members delete it when they return",
     .is_final = true},
    {.name = "repair",
     .description = "Replace the stored data of a space by a peer's copy",
     .done = "was repaired",
     .peer_help = "Copy from this connected peer"},
};

struct SpaceActionOptions {
  RunningNode node;
  std::string space;
  std::string peer;
  double timeout_seconds = 60;
  bool yes = false;
  bool discard = false;
};

int run_space_action(const SpaceAction& action, const SpaceActionOptions& options) {
  if (action.is_final && !options.yes) {
    return fail(make_error(ErrorCode::invalid_argument,
                           "this deletes the space on all members, and its name can never be used "
                           "again; add --yes to confirm",
                           options.space));
  }
  const auto timeout = in_millis(options.timeout_seconds);
  nlohmann::json request{{"command", std::string(action.name) + "_space"},
                         {"space", options.space}};
  if (action.peer_help != nullptr) request["peer"] = options.peer;
  if (options.discard) request["discard"] = true;
  if (action.waits) request["timeout_ms"] = timeout.count();
  auto client = options.node.connect();
  if (!client) return fail(client.error());
  const auto answer = client->call(request, timeout + std::chrono::seconds(10));
  if (!answer) return fail(answer.error());
  std::cout << node::plain_text(options.space) << ' ' << action.done << '\n';
  return exit_done;
}

void add_space_action(CLI::App& parent, const SpaceAction& action, int& exit_code) {
  CLI::App* command = parent.add_subcommand(action.name, action.description);
  auto options = std::make_shared<SpaceActionOptions>();
  command->add_option("SPACE", options->space, "Name of the space")->required();
  options->node.add_options(*command);
  if (action.peer_help != nullptr) {
    command->add_option("--peer", options->peer, action.peer_help)->type_name("NAME")->required();
  }
  if (action.waits) {
    add_timeout_option(*command, options->timeout_seconds, "Wait at most this long");
  }
  if (action.may_discard) {
    command->add_flag("--discard", options->discard,
                      "Give up history, attachments and writes that the peer cannot take");
  }
  if (action.is_final) command->add_flag("--yes", options->yes, "Confirm the deletion");
  command->footer("Exit codes: 0 success, 1 it failed or the node is unreachable, 2 usage error.");
  command->callback(
      [&action, options, &exit_code] { exit_code = run_space_action(action, *options); });
}

}  // namespace

void add_space_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("space", "Close, drop, delete or repair a space");
  command->require_subcommand(1);
  for (const SpaceAction& action : space_actions) add_space_action(*command, action, exit_code);
  command->footer(
      "See docs/how-to/spaces.md.\n\n"
      "Examples:\n"
      "  rejoin space drop --config node.toml tenant-7 --peer hub\n"
      "  rejoin space delete --config node.toml tenant-7 --yes\n\n"
      "Exit codes: 0 success, 1 it failed or the node is unreachable, 2 usage error.");
}

}  // namespace rejoin::command
