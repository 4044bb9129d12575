// `rejoin held`: lists, reapplies and discards the offline writes that could not be merged.
#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "answer_fields.h"
#include "command.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/time_text.h"
#include "running_node.h"
#include "space_pages.h"

namespace rejoin::command {
namespace {

constexpr char held_exit_codes[] =
    "Exit codes: 0 success, 1 it failed or the node is unreachable, 2 usage error.";

struct HeldOptions {
  RunningNode node;
  std::string spaces = "*";
  std::int64_t limit = 50;
  bool as_json = false;
  std::string space;
  std::string id;
  std::string author = "operator";
};

// Combines all pages into one response.
Result<nlohmann::json> find_held(const HeldOptions& options) {
  REJOIN_TRY_ASSIGN(node::AdminClient client, options.node.connect());
  nlohmann::json request{
      {"command", "held"}, {"spaces", options.spaces}, {"limit", options.limit}, {"after", ""}};
  std::vector<nlohmann::json> held;
  std::int64_t matching = 0;
  for (;;) {
    auto page = client.call(request);
    if (!page) return page;
    for (nlohmann::json& write : objects_of(*page, "held")) {
      if (std::ssize(held) < options.limit) held.push_back(std::move(write));
    }
    matching += integer_of(*page, "matching").value_or(0);
    const std::string next = text_of(*page, "next");
    if (next.empty()) {
      page->update({{"held", std::move(held)}, {"matching", matching}});
      return page;
    }
    request["after"] = next;
  }
}

int list_held(const HeldOptions& options) {
  const auto answer = find_held(options);
  if (!answer) return fail(answer.error());
  if (options.as_json) {
    std::cout << json_text(*answer, 2) << '\n';
    return exit_done;
  }
  const std::vector<nlohmann::json> held = objects_of(*answer, "held");
  if (held.empty()) std::cout << "no held writes\n";
  for (const nlohmann::json& write : held) {
    const auto time = static_cast<std::uint64_t>(integer_of(write, "time_ms").value_or(0));
    std::cout << line_of(write, "space") << ' ' << line_of(write, "id") << "\n  "
              << line_of(write, "path") << " = "
              << node::plain_text(json_text(write.value("value", nlohmann::json()))) << "\n  "
              << text_of(write, "reason") << "; held by " << line_of(write, "node") << " at "
              << node::time_text(time) << '\n';
  }
  const std::int64_t more = integer_of(*answer, "matching").value_or(0) - std::ssize(held);
  if (more > 0) std::cout << "and " << more << " more; use --spaces or --limit\n";
  return exit_done;
}

void add_held_action(CLI::App& parent, const std::string& name, const char* description,
                     const char* done, int& exit_code) {
  CLI::App* command = parent.add_subcommand(name, description);
  const auto options = std::make_shared<HeldOptions>();
  command->add_option("SPACE", options->space, "Name of the space")->required();
  command->add_option("ID", options->id, "ID of the held write")->required();
  options->node.add_options(*command);
  command->add_option("--author", options->author, "Record this author for the change")
      ->type_name("NAME")
      ->capture_default_str();
  command->footer(held_exit_codes);
  command->callback([name, done, options, &exit_code] {
    const auto answer = options->node.call({{"command", name + "_held"},
                                            {"space", options->space},
                                            {"write", options->id},
                                            {"author", options->author},
                                            {"wait", {{"durable", true}}}});
    exit_code = answer ? exit_done : fail(answer.error());
    if (answer) std::cout << node::plain_text(options->id) << ' ' << done << '\n';
  });
}

}  // namespace

void add_held_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("held", "List, reapply or discard offline writes that were not merged");
  command->require_subcommand(1);

  CLI::App* list = command->add_subcommand("list", "Show the held writes");
  const auto options = std::make_shared<HeldOptions>();
  options->node.add_options(*list);
  list->add_option("--spaces", options->spaces, "Look only in the spaces that match this pattern")
      ->type_name("PATTERN");
  list->add_option("--limit", options->limit, "Show at most this many writes")
      ->type_name("N")
      ->capture_default_str();
  list->add_flag("--json", options->as_json,
                 "Print the result as JSON (docs/reference/commands.md)");
  list->footer(
      std::string("This wakes the dormant spaces that it examines. On a node with many spaces, use "
                  "--spaces.\n\n") +
      held_exit_codes);
  list->callback([options, &exit_code] { exit_code = list_held(*options); });

  add_held_action(*command, "reapply", "Apply a held write at its path", "was reapplied",
                  exit_code);
  add_held_action(*command, "discard", "Delete a held write", "was discarded", exit_code);
  command->footer(
      std::string("A device that returns after a long absence holds the writes whose target has\n"
                  "expired meanwhile. See docs/how-to/fleets.md.\n\n"
                  "Examples:\n"
                  "  rejoin held list --config hub.toml\n"
                  "  rejoin held reapply --config hub.toml shop-17 ID\n\n") +
      held_exit_codes);
}

}  // namespace rejoin::command
