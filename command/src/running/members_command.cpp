// `rejoin members`: who belongs to the cluster, and taking one out.
#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "answer_fields.h"
#include "command.h"
#include "device_summary.h"
#include "running_node.h"
#include "text/table.h"

namespace rejoin::command {
namespace {

using nlohmann::json;

struct MembersOptions {
  RunningNode node;
  std::string removed;
  std::string admitted;
  std::string merged;
  std::string author = "operator";
  bool as_json = false;
};

int run_members(const MembersOptions& options) {
  if (!options.removed.empty()) {
    const auto removed = options.node.call(
        {{"command", "remove_member"}, {"member", options.removed}, {"author", options.author}});
    if (!removed) return fail(removed.error());
    std::cout << options.removed
              << " was removed from the cluster; unless it has removed itself, it stays out until "
                 "you run `rejoin members --admit "
              << options.removed << "`\n";
    return exit_done;
  }
  if (!options.admitted.empty()) {
    const auto admitted = options.node.call(
        {{"command", "admit_member"}, {"member", options.admitted}, {"author", options.author}});
    if (!admitted) return fail(admitted.error());
    std::cout << options.admitted << " joins the cluster again when it connects\n";
    return exit_done;
  }
  if (!options.merged.empty()) {
    const auto merged = options.node.call(
        {{"command", "merge_cluster"}, {"peer", options.merged}, {"author", options.author}});
    if (!merged) return fail(merged.error());
    std::cout << "this cluster and that of " << options.merged
              << " merge their members and data at the next contact\n";
    return exit_done;
  }
  const auto answer = options.node.call({{"command", "members"}});
  if (!answer) return fail(answer.error());
  if (options.as_json) {
    std::cout << answer->dump(2) << std::endl;
    return exit_done;
  }
  if (const std::string devices = device_summary_text(object_of(*answer, "devices"));
      !devices.empty()) {
    std::cout << devices << " (see `rejoin devices list`)\n\n";
  }
  Table table({"member", "state", "", "region", "endpoint"});
  for (const json& member : objects_of(*answer, "all_members")) {
    table.add({text_of(member, "name"), text_of(member, "life"),
               flag_of(member, "neighbour") ? "neighbour" : "", text_of(member, "region"),
               flag_of(member, "leaf") ? "(leaf)" : text_of(member, "endpoint")});
  }
  table.print(std::cout, "");
  return exit_done;
}

}  // namespace

void add_members_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("members", "List or remove cluster members");
  auto options = std::make_shared<MembersOptions>();
  options->node.add_options(*command);
  command
      ->add_option("--remove", options->removed,
                   "Remove a lost member, or this node before you decommission it")
      ->type_name("NAME");
  command->add_option("--admit", options->admitted, "Let a removed member join again")
      ->type_name("NAME")
      ->excludes("--remove");
  command
      ->add_option("--merge", options->merged,
                   "Merge this cluster with that of a peer that it has refused")
      ->type_name("NAME")
      ->excludes("--remove", "--admit");
  command->add_option("--author", options->author, "Record this author for the change")
      ->type_name("NAME")
      ->capture_default_str();
  command->add_flag("--json", options->as_json,
                    "Print the result as JSON (docs/reference/commands.md)");
  command->footer(
      "A node is a member from its first contact until it is removed, and garbage collection\n"
      "waits for every member. All members refuse the name of a node that another one has\n"
      "removed, until you admit it again. Without [overlay], the state of members that are not\n"
      "direct peers is unknown.\n\n"
      "Examples:\n"
      "  rejoin members --config node.toml                  list members and their state\n"
      "  rejoin members --config node.toml --remove tokyo   remove a lost member\n"
      "  rejoin members --config node.toml --admit tokyo    let it, or its replacement, join\n\n"
      "Exit codes: 0 success, 1 the member is unknown or the node is unreachable, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_members(*options); });
}

}  // namespace rejoin::command
