// `rejoin restore`: the store of a node out of a backup.
#include <fcntl.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <cstring>
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "command.h"
#include "encryption_flags.h"
#include "progress_line.h"
#include "rejoin/node/backup.h"
#include "rejoin/node/config_sources.h"
#include "rejoin/node/time_text.h"
#include "rejoin/node/utc_time.h"
#include "s3_transfer.h"
#include "stop_guard.h"
#include "text/units.h"

namespace rejoin::command {
namespace {

struct RestoreOptions {
  std::string config;
  std::string directory;
  std::string file;
  std::string at;
  bool only_check = false;
  EncryptionFlags encryption;
};

std::string described(const node::Backup& backup) {
  return "backup of " + backup.node + " in cluster " + backup.cluster + ", " +
         node::time_text(backup.time_millis) + ", " + std::to_string(backup.space_count()) +
         (backup.space_count() == 1 ? " space, " : " spaces, ") + size_text(backup.bytes);
}

void print_spaces(const node::Restored& restored) {
  for (const node::RestoredSpace& space : restored.spaces) {
    std::cout << space.name << ": " << space.writes
              << (space.writes == 1 ? " write, " : " writes, ") << space.cells
              << (space.cells == 1 ? " cell\n" : " cells\n");
  }
}

void print_advice(const std::optional<node::NodeOptions>& config) {
  if (!config || config->devices.empty()) return;
  std::cout << "This hub admits no device until it has the revocations that followed the backup.\n"
               "Another hub confirms them automatically. If there is none, start this hub, check\n"
               "`rejoin devices list`, revoke those devices again, and run\n"
               "`rejoin confirm-restore`.\n";
}

std::uint64_t point_in_time(const std::string& text) {
  const auto millis = node::parse_utc_time(text);
  // The parser would carry a 13th month into the next year.
  if (millis && node::time_text(*millis).starts_with(text.substr(0, text.find_first_of(".Z")))) {
    return *millis;
  }
  throw CLI::ValidationError("--at", "expected a time in UTC, such as 2026-11-28T12:00:00Z");
}

// `config` is that of the node to restore, if one is given.
int restore_url(const RestoreOptions& options, const node::BackupConfig& access,
                const std::string& directory, const std::optional<node::NodeOptions>& config,
                const node::EncryptionConfig& key) {
  node::RestoreRequest request{options.file, directory};
  request.encryption = key;
  if (!options.at.empty()) request.at_millis = point_in_time(options.at);
  if (config) request.node = config->name;
  if (config) request.cluster = config->cluster;
  if (options.only_check) {
    const auto stored = [&] {
      ProgressLine line("reading");
      return node::check_in_s3(access, request, hooks_for(line));
    }();
    if (!stored) return fail(stored.error());
    std::cout << "intact: " << described(stored->backup) << ", at " << stored->url << std::endl;
    return exit_done;
  }
  const auto result = [&] {
    ProgressLine line("restoring");
    return node::restore_from_s3(access, request, hooks_for(line));
  }();
  if (!result) return fail(result.error());
  const node::Restored& restored = result->restored;
  print_spaces(restored);
  for (const node::RestoredSpace& space : restored.spaces) {
    if (!request.at_millis) break;
    const bool is_replayed = std::ranges::count(result->replayed_spaces, space.name) > 0;
    std::cout << space.name << " is as of "
              << node::time_text(is_replayed ? *request.at_millis : restored.backup.time_millis)
              << (is_replayed ? "\n" : ", because no later backup has its history\n");
  }
  print_advice(config);
  std::cout << "restored to " << directory << " from a " << described(restored.backup) << ", at "
            << result->url << "; you can now start the node" << std::endl;
  return exit_done;
}

int run_restore(const RestoreOptions& options) {
  const bool from_s3 = is_s3_url(options.file);
  if (!from_s3 && !options.at.empty()) throw CLI::ValidationError("--at requires an s3:// URL");
  if (!from_s3 && !options.config.empty() && !options.directory.empty()) {
    throw CLI::ValidationError("--directory excludes --config");
  }
  const auto sources = node::ConfigSources::of_process(options.config);
  const bool restores_node =
      options.directory.empty() &&
      (!options.config.empty() || sources.environment.contains("REJOIN_CONFIG") ||
       sources.environment.contains("REJOIN_DIRECTORY"));
  std::optional<node::NodeOptions> config;
  node::BackupConfig access;
  node::EncryptionConfig key = options.encryption.key();
  if (restores_node || from_s3) {
    auto loaded = node::load_config(sources);
    if (!loaded) return fail(loaded.error());
    access = loaded->options.backup;
    key = options.encryption.key_or(loaded->options.encryption);
    if (restores_node) config = std::move(loaded->options);
  }
  const std::string directory = config ? config->directory : options.directory;
  if (directory.empty() && !options.only_check) {
    if (config) return fail(options.config + ": no data directory is configured; set `directory`");
    throw CLI::ValidationError("specify the destination with --config or --directory");
  }
  const StopGuard guard([&] { node::abandon_restore(options.only_check ? "" : directory); });
  if (from_s3) return restore_url(options, access, directory, config, key);

  const bool from_input = options.file == "-";
  const int descriptor =
      from_input ? STDIN_FILENO : ::open(options.file.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return fail(options.file + ": cannot be read: " + std::strerror(errno));
  const std::string name = from_input ? "standard input" : options.file;

  if (options.only_check) {
    const auto backup = [&] {
      ProgressLine line("reading");
      const auto progress = [&](std::uint64_t done, std::uint64_t total) {
        line.show(done, total);
        return Status();
      };
      return node::check_backup(descriptor, name, progress, key);
    }();
    if (!backup) return fail(backup.error());
    std::cout << "intact: " << described(*backup) << std::endl;
    return exit_done;
  }

  const auto restored = [&] {
    ProgressLine line("restoring");
    const auto progress = [&](std::uint64_t done, std::uint64_t total) {
      line.show(done, total);
      return Status();
    };
    return node::restore_backup(descriptor, name, directory, config ? config->name : "", progress,
                                key);
  }();
  if (!restored) return fail(restored.error());
  print_spaces(*restored);
  print_advice(config);
  std::cout << "restored to " << directory << " from a " << described(restored->backup)
            << "; you can now start the node" << std::endl;
  return exit_done;
}

}  // namespace

void add_restore_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("restore", "Restore a stopped node from a backup");
  auto options = std::make_shared<RestoreOptions>();
  command->add_option("file", options->file, "Backup file, s3:// URL, or - for standard input")
      ->type_name("FILE")
      ->required();
  command
      ->add_option("--config,-c", options->config,
                   "Restore the node that this config file describes")
      ->type_name("FILE");
  command->add_option("--directory,-d", options->directory, "Restore into this data directory")
      ->type_name("DIR");
  command->add_option("--at", options->at, "Restore the state at this time, from an s3:// URL")
      ->type_name("TIME");
  command->add_flag("--check", options->only_check,
                    "Try the restore in $TMPDIR or /var/tmp, and discard the result");
  options->encryption.add_options(*command);
  command->footer(
      "The data directory must not contain a store. It is not modified until the whole backup has\n"
      "been verified. The restored node uses new replica IDs and fetches newer writes from its\n"
      "peers. For a URL, the endpoint and credentials come from [backup] in the config, or from\n"
      "REJOIN_BACKUP_* variables. See docs/how-to/backups.md.\n\n"
      "Examples:\n"
      "  rejoin restore --config node.toml frankfurt.backup\n"
      "  ssh vault 'cat frankfurt.backup' | rejoin restore --config node.toml -\n"
      "  rejoin restore --check frankfurt.backup\n"
      "  rejoin restore --config node.toml s3://backups/prod\n"
      "  rejoin restore -c node.toml -d then --at 2026-11-28T12:00:00Z "
      "s3://backups/prod/frankfurt\n\n"
      "Exit codes: 0 success, 1 the backup is corrupt or a store already exists, 2 usage error.");
  command->callback([options, &exit_code] { exit_code = run_restore(*options); });
}

}  // namespace rejoin::command
