// `rejoin restore`: the store of a node out of a backup.
#include <fcntl.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "command.h"
#include "progress_line.h"
#include "rejoin/node/backup.h"
#include "rejoin/node/node.h"
#include "rejoin/node/time_text.h"
#include "text/units.h"

namespace rejoin::command {
namespace {

struct RestoreOptions {
  std::string config;
  std::string directory;
  std::string file;
  bool only_check = false;
  bool peers_are_gone = false;
};

std::string described(const node::Backup& backup) {
  return "backup of " + backup.node + " in cluster " + backup.cluster + ", " +
         node::time_text(backup.time_millis) + ", " + std::to_string(backup.spaces.size()) +
         (backup.spaces.size() == 1 ? " space, " : " spaces, ") + size_text(backup.bytes);
}

// Peers may have forgotten what tells them how an older state goes together with theirs.
Status check_age(const node::Backup& backup, const node::NodeOptions& options) {
  if (backup.can_rebase && options.overlay && options.overlay->leaf) return {};
  const bool may_be_dialled = !options.listen.empty() && !options.listen.ends_with('*');
  const bool peers_forget = options.members.empty()
                                ? options.overlay || !options.peers.empty() || may_be_dialled
                                : options.members.size() > 1;
  const auto made = std::chrono::milliseconds(backup.time_millis);
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  if (!peers_forget || now - made < options.forget_after) return {};
  return make_error(ErrorCode::expired,
                    "this backup is older than forget_after_ms. If another cluster member is still "
                    "running, start this node with an empty directory instead and it will sync "
                    "from its peers. Otherwise, add --peers-are-gone",
                    node::time_text(backup.time_millis));
}

int run_restore(const RestoreOptions& options) {
  std::optional<node::NodeOptions> config;
  std::string directory = options.directory;
  if (!options.config.empty()) {
    auto read = node::NodeOptions::from_toml_file(options.config);
    if (!read) return fail(read.error());
    directory = read->directory;
    config = *std::move(read);
  }
  if (directory.empty() && !options.only_check) {
    if (config) return fail(options.config + ": no data directory is configured; set `directory`");
    throw CLI::ValidationError("specify the destination with --config or --directory");
  }
  const bool from_input = options.file == "-";
  const int descriptor =
      from_input ? STDIN_FILENO : ::open(options.file.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return fail(options.file + ": cannot be read: " + std::strerror(errno));
  const std::string name = from_input ? "standard input" : options.file;

  if (options.only_check) {
    const auto backup = [&] {
      ProgressLine line("reading");
      return node::check_backup(descriptor, name, [&](std::uint64_t done, std::uint64_t total) {
        line.show(done, total);
        return Status();
      });
    }();
    if (!backup) return fail(backup.error());
    std::cout << "intact: " << described(*backup) << std::endl;
    return exit_done;
  }

  const auto accept = [&](const node::Backup& backup) {
    return config && !options.peers_are_gone ? check_age(backup, *config) : Status();
  };
  const auto restored = [&] {
    ProgressLine line("restoring");
    return node::restore_backup(descriptor, name, directory, config ? config->name : "", accept,
                                [&](std::uint64_t done, std::uint64_t total) {
                                  line.show(done, total);
                                  return Status();
                                });
  }();
  if (!restored) return fail(restored.error());
  for (const node::RestoredSpace& space : restored->spaces) {
    std::cout << space.name << ": " << space.writes
              << (space.writes == 1 ? " write, " : " writes, ") << space.cells
              << (space.cells == 1 ? " cell\n" : " cells\n");
  }
  std::cout << "restored to " << directory << " from a " << described(restored->backup)
            << "; you can now start the node" << std::endl;
  return exit_done;
}

}  // namespace

void add_restore_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("restore", "Restore a stopped node from a backup");
  auto options = std::make_shared<RestoreOptions>();
  command->add_option("file", options->file, "Backup file, or - for standard input")
      ->type_name("FILE")
      ->required();
  auto* config = command
                     ->add_option("--config,-c", options->config,
                                  "Restore the node that this config file describes")
                     ->type_name("FILE");
  command->add_option("--directory,-d", options->directory, "Restore into this data directory")
      ->type_name("DIR")
      ->excludes(config);
  command->add_flag("--check", options->only_check,
                    "Verify the backup and describe it without restoring");
  command->add_flag("--peers-are-gone", options->peers_are_gone,
                    "Accept a backup of any age; use only if no other member survives");
  command->footer(
      "The data directory must not contain a store. It is not modified until the whole backup has\n"
      "been verified. The restored node uses new replica IDs and fetches newer writes from its\n"
      "peers. See docs/how-to/deploying.md.\n\n"
      "Examples:\n"
      "  rejoin restore --config node.toml frankfurt.backup\n"
      "  ssh vault 'cat frankfurt.backup' | rejoin restore --config node.toml -\n"
      "  rejoin restore --check frankfurt.backup\n\n"
      "Exit codes: 0 success, 1 the backup is corrupt or a store already exists, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_restore(*options); });
}

}  // namespace rejoin::command
