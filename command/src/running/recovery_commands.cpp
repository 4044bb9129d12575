// `rejoin confirm-restore` and `rejoin reclaim`: using escrow rights whose fate is not known.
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

constexpr char recovery_exit_codes[] =
    "Exit codes: 0 success, 1 it failed or the node is unreachable, 2 usage error.";

struct ReclaimOptions {
  RunningSpace place;
  std::string holder;
  std::string author = "operator";
  bool yes = false;
  bool ownership = false;
};

int run_reclaim_ownership(const ReclaimOptions& options) {
  if (!options.yes) {
    return fail(make_error(ErrorCode::invalid_argument,
                           "what the owner has granted since it last synced can be granted again; "
                           "add --yes to accept that"));
  }
  auto client = options.place.node.connect();
  if (!client) return fail(client.error());
  const auto request = options.place.request(*client, {{"command", "reclaim_ownership"}});
  if (!request) return fail(request.error());
  if (const auto answer = client->call(*request); !answer) return fail(answer.error());
  std::cout << "this node owns the space\n";
  return exit_done;
}

int run_reclaim(const ReclaimOptions& options) {
  if (options.ownership) return run_reclaim_ownership(options);
  if (!options.yes) {
    return fail(make_error(ErrorCode::invalid_argument,
                           "the counter is overspent if this holder has used rights since it last "
                           "synced, or ever returns; add --yes to accept that",
                           options.holder));
  }
  auto client = options.place.node.connect();
  if (!client) return fail(client.error());
  const auto request = options.place.request(*client, {{"command", "reclaim_rights"},
                                                       {"path", options.place.path},
                                                       {"holder", options.holder},
                                                       {"author", options.author},
                                                       {"wait", {{"durable", true}}}});
  if (!request) return fail(request.error());
  const auto answer = client->call(*request);
  if (!answer) return fail(answer.error());
  std::cout << "reclaimed rights: " << number(*answer, "reclaimed") << '\n';
  return exit_done;
}

}  // namespace

void add_confirm_restore_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("confirm-restore", "Confirm that a restored node has been checked");
  const auto node = std::make_shared<RunningNode>();
  node->add_options(*command);
  const auto releases_rights = std::make_shared<bool>(false);
  command->add_flag("--release-rights", *releases_rights,
                    "On a hub, also use escrow rights without waiting for absent nodes");
  command->footer(
      std::string(
          "A restored hub admits no device until another hub or this command confirms its\n"
          "revocations. First revoke the devices that were revoked after the backup.\n\n"
          "A restored node uses its escrow rights only after the nodes that may know of their\n"
          "spending have synced. This command ends that wait; a hub needs --release-rights.\n"
          "Rights that an absent node knows to be spent can then be spent again. See\n"
          "docs/how-to/backups.md.\n\n"
          "Examples:\n"
          "  rejoin confirm-restore --config node.toml\n\n") +
      recovery_exit_codes);
  command->callback([node, releases_rights, &exit_code] {
    const auto answer =
        node->call({{"command", "confirm_restore"}, {"release_rights", *releases_rights}});
    exit_code = answer ? exit_done : fail(answer.error());
    if (answer) std::cout << "the restore is confirmed\n";
  });
}

void add_reclaim_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("reclaim", "Take the rights or spaces of a node that is gone for good");
  const auto options = std::make_shared<ReclaimOptions>();
  CLI::Option* path = options->place.add_options(*command);
  CLI::Option* holder =
      command->add_option("HOLDER", options->holder, "Name or replica ID of the node that is gone");
  command->add_flag("--ownership", options->ownership, "Take the ownership of the space instead")
      ->excludes(path);
  command->add_option("--author", options->author, "Record this author for the change")
      ->type_name("NAME")
      ->capture_default_str();
  command->add_flag("--yes", options->yes, "Accept that something may be spent or granted twice");
  command->footer(
      std::string(
          "Moves all rights that the holder is known to have in one bounded counter to this node.\n"
          "Run it on one node only. See docs/how-to/backups.md.\n\n"
          "With --ownership, this node takes over the space's exclusive writes.\n\n"
          "Examples:\n"
          "  rejoin reclaim --config hub.toml --space shop-17 /budget shop-17 --yes\n"
          "  rejoin reclaim --config node.toml --space redis --ownership --yes\n\n") +
      recovery_exit_codes);
  command->callback([options, path, holder, &exit_code] {
    if (!options->ownership && holder->empty())
      throw CLI::RequiredError(path->empty() ? "PATH" : "HOLDER");
    exit_code = run_reclaim(*options);
  });
}

}  // namespace rejoin::command
