#include "s3_backup_command.h"

#include <filesystem>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "answer_fields.h"
#include "command.h"
#include "rejoin/node/config_sources.h"
#include "rejoin/node/encryption.h"
#include "rejoin/node/time_text.h"
#include "s3_transfer.h"
#include "stop_guard.h"
#include "text/table.h"
#include "text/units.h"

namespace rejoin::command {
namespace {

constexpr const char* no_backup_url =
    "no bucket is configured; set backup.url (see docs/how-to/backups.md)";

// The files stay pinned for as long as the connection is open.
Result<node::PinnedFiles> pin_over_socket(const RunningNode& running,
                                          const node::NodeOptions& options) {
  const std::string& directory = options.directory;
  auto connected = running.connect();
  if (!connected) return std::move(connected).error();
  const auto hold = [client = std::make_shared<node::AdminClient>(*std::move(connected))] {
    return client->call({{"command", "hold_files"}});
  };
  const auto held = hold();
  if (!held) return held.error();
  std::error_code ignored;
  if (!std::filesystem::equivalent(text_of(*held, "directory"), directory, ignored)) {
    return make_error(ErrorCode::invalid_argument,
                      "the running node has another directory; pass its config file", directory);
  }
  if (flag_of(*held, "encrypts_backups") && options.backup.encryption_secret.empty()) {
    return make_error(ErrorCode::invalid_argument,
                      "the node encrypts its backups, but this command has no "
                      "backup.encryption_secret; run it with the node's REJOIN_BACKUP_* variables");
  }
  node::PinnedFiles pinned{{}, [hold] { return Status(hold()); }};
  for (const nlohmann::json& file : objects_of(*held, "files")) {
    pinned.files.push_back(
        {text_of(file, "name"), static_cast<std::uint64_t>(integer_of(file, "bytes").value_or(0))});
  }
  return pinned;
}

}  // namespace

int upload_to_s3(const RunningNode& running, bool full, bool takes_over,
                 const EncryptionFlags& encryption) {
  const auto config = node::load_config(node::ConfigSources::of_process(running.config));
  if (!config) return fail(config.error());
  const node::NodeOptions& options = config->options;
  if (options.backup.url.empty()) return fail(no_backup_url);
  const auto unlocked =
      node::unlock_directory(options.directory, encryption.key_or(options.encryption));
  if (!unlocked) return fail(unlocked.error());
  const StopGuard guard;
  if (const auto client = running.connect(); !client) return fail(client.error());
  const auto uploaded = [&] {
    ProgressLine line("backing up " + options.name);
    const auto pin_files = [&] { return pin_over_socket(running, options); };
    return node::upload_backup(options, pin_files, full, hooks_for(line), takes_over);
  }();
  if (!uploaded) return fail(uploaded.error());
  const node::StoredBackup& stored = uploaded->stored;
  std::cout << "uploaded " << (stored.is_incremental ? "an incremental" : "a full") << " backup of "
            << size_text(stored.uploaded_bytes) << " to " << stored.url << '\n';
  if (uploaded->deleted_backups > 0) {
    std::cout << "expired backups deleted: " << uploaded->deleted_backups << '\n';
  }
  if (const std::optional<Error>& error = uploaded->retention_error) {
    std::cerr << "warning: cannot delete expired backups: " << error->to_string() << '\n';
  }
  return exit_done;
}

int list_in_s3(const std::string& config_file, const std::string& url) {
  const auto config = node::load_config(node::ConfigSources::of_process(config_file));
  if (!config) return fail(config.error());
  const node::BackupConfig& access = config->options.backup;
  const std::string& listed = url.empty() ? access.url : url;
  if (listed.empty()) return fail(no_backup_url);
  const StopGuard guard;
  ProgressLine line("listing");
  const auto backups = node::list_backups(access, listed, hooks_for(line));
  if (!backups) return fail(backups.error());
  Table table({"time", "kind", "store", "uploaded", "url"}, {false, false, true, true, false});
  std::optional<Error> unreadable;
  for (const node::StoredBackup& stored : *backups) {
    const std::string time = node::time_text(stored.backup.time_millis);
    if (stored.unreadable) {
      unreadable = stored.unreadable;
      table.add({time, "unreadable", "", "", stored.url});
    } else {
      table.add({time, stored.is_incremental ? "incremental" : "full",
                 size_text(stored.backup.bytes), size_text(stored.uploaded_bytes), stored.url});
    }
  }
  table.print(std::cout, "");
  return unreadable ? fail(*unreadable) : exit_done;
}

}  // namespace rejoin::command
