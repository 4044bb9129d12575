// `rejoin revert`, `undo` and `redo`: undo events of a space whose history a running node keeps.
#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "answer_fields.h"
#include "command.h"
#include "running_space.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

struct RevertOptions {
  std::string command = "revert";  // of the admin socket
  RunningSpace place;
  std::string event;
  std::string path = "/";
  std::string author = "operator";
  std::string note;
  bool as_json = false;
};

int run_revert(const RevertOptions& options) {
  auto client = options.place.node.connect();
  if (!client) return fail(client.error());
  const bool steps = options.command != "revert";
  const auto request = options.place.write_request(
      *client, {{"command", options.command},
                {steps ? "path" : "event", steps ? options.path : options.event},
                {"author", options.author},
                {"note", options.note},
                {"wait", {{"durable", true}}}});
  if (!request) return fail(request.error());
  const auto answer = client->call(*request);
  if (!answer) return fail(answer.error());
  if (options.as_json) {
    std::cout << answer->dump(2) << std::endl;
    return exit_done;
  }
  const auto cells = integer_of(*answer, "cells");
  if (steps) std::cout << "event " << text_of(*answer, "event") << "\n";
  std::cout << number_text(cells) << (cells == 1 ? " cell" : " cells")
            << (answer->value("redone", false) ? " reapplied\n" : " reverted\n");
  for (const json& kept : objects_of(*answer, "kept")) {
    std::cout << "kept: " << text_of(kept, "path") << ": " << line_of(kept, "reason") << "\n";
  }
  return exit_done;
}

void add_common_options(CLI::App& command, RevertOptions& options, const char* author) {
  options.place.add_space_options(command);
  command.add_option("--author", options.author, author)->type_name("NAME")->capture_default_str();
  command.add_option("--note", options.note, "Record this reason (default: \"reverts EVENT\")")
      ->type_name("TEXT");
  command.add_flag("--json", options.as_json,
                   "Print the result as JSON (docs/reference/commands.md)");
}

void add_step_command(CLI::App& app, int& exit_code, const std::string& name,
                      const char* description, const char* footer) {
  CLI::App* command = app.add_subcommand(name, description);
  auto options = std::make_shared<RevertOptions>();
  options->command = name;
  command
      ->add_option("path", options->path,
                   "Consider only this path and its subtree (default: the whole space)")
      ->type_name("PATH");
  add_common_options(*command, *options, "Act on this author's writes");
  command->footer(
      std::string(footer) +
      "\n\n"
      "Exit codes: 0 success, 1 no matching write or the node is unreachable, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_revert(*options); });
}

}  // namespace

void add_undo_commands(CLI::App& app, int& exit_code) {
  add_step_command(
      app, exit_code, "undo", "Undo an author's latest write",
      "Works like undo in an editor: each call reverts the author's latest write that has not\n"
      "been undone yet. Other authors' writes are kept. Requires a space with history (see\n"
      "docs/concepts/history.md).\n\n"
      "Examples:\n"
      "  rejoin undo --config node.toml --author ann /sessions/s1");
  add_step_command(
      app, exit_code, "redo", "Redo an author's latest undone write",
      "Reapplies the write that the author undid most recently, unless the author has written\n"
      "since. See docs/concepts/history.md.\n\n"
      "Examples:\n"
      "  rejoin redo --config node.toml --author ann /sessions/s1");
}

void add_revert_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("revert", "Revert an event and keep later writes");
  auto options = std::make_shared<RevertOptions>();
  command->add_option("event", options->event, "Event ID, as printed by `rejoin history`")
      ->type_name("EVENT")
      ->required();
  add_common_options(*command, *options, "Record this author in the history");
  command->footer(
      "Writes a compensating event and waits until it is durable. Values that later writes\n"
      "overwrote or depend on are kept, and are listed with the reason. Reverting a revert\n"
      "reapplies the original event. Requires a space with history (see\n"
      "docs/concepts/history.md).\n\n"
      "Examples:\n"
      "  rejoin revert --config node.toml 0123456789abcdef0123456789abcdef:17\n\n"
      "Exit codes: 0 success, 1 nothing was written or the node is unreachable, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_revert(*options); });
}

}  // namespace rejoin::command
