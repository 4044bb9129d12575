// The steps of a restore that do not depend on where the backup comes from.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "backup/blocks.h"
#include "rejoin/node/backup.h"

namespace rejoin::node::backup {

// Takes the files of a backup, piece by piece.
struct Receiver {
  std::function<Status(std::string_view name)> begin_file;
  std::function<Status(std::string_view piece)> write;
  std::function<Status()> end_file;
};

// Writes a backup's files to the staging directory, directly or through `files`.
using FillStaging =
    std::function<Result<Backup>(const std::string& staging, const Receiver& files)>;

// A node's directory. Without one, the restore is a trial in a temporary directory.
using Destination = std::optional<std::string>;

// Calls `fill`, verifies the result, and moves it to `destination`. See restore_backup().
// The staging directory has `key`, and is unlocked.
Result<Restored> restore_store(const std::string& name, const Destination& destination,
                               const std::string& node, const FillStaging& fill,
                               const StoreKey& key);

// `busy` if the directory has a store, or a part of one.
Status check_is_free(const std::string& directory);
// Removes what a former store in this directory has recorded about its backups.
Status forget_backups(const std::string& directory);
// Completes a restore that was killed while it moved its verified files into the directory.
Status finish_interrupted_restore(const std::string& directory);

ReplicaId drawn_id();
Error not_written(const std::string& path, int reason);

}  // namespace rejoin::node::backup
