// Backups in S3-compatible storage. A Node schedules them itself if NodeOptions::backup has a URL;
// these functions are for tools. See docs/how-to/backups.md.
//
// They block, and may run on any thread. Besides the errors of rejoin/node/backup.h, they return
// `invalid_argument` for a wrong option, credential or secret, `not_found` for a missing bucket or
// backup, `timeout` if the service kept failing, and `unsupported_version` in a build without
// REJOIN_S3.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "rejoin/api/options.h"
#include "rejoin/node/backup.h"

namespace rejoin::node {

struct TransferHooks {
  // Called about once a second or more often, also while waiting. An error cancels the transfer.
  std::function<Status()> keep_going = [] { return Status(); };
  std::function<void(const Error&)> on_retry = [](const Error&) {};
  std::function<void(std::uint64_t done, std::uint64_t total)> on_progress = [](std::uint64_t,
                                                                                std::uint64_t) {};
};

struct StoredBackup {
  std::string url;
  Backup backup;
  bool is_incremental = false;
  std::uint64_t uploaded_bytes = 0;  // without the backups that it builds on
  // Why its manifest cannot be read. Only `url` and `backup.time_millis` are then known.
  std::optional<Error> unreadable = {};
};

// The files of a running node, which stay unchanged for as long as `check` exists and succeeds.
struct PinnedFiles {
  std::vector<StoreFile> files;
  std::function<Status()> check;
};

struct Uploaded {
  StoredBackup stored;
  std::uint64_t deleted_backups = 0;
  std::optional<Error> retention_error = {};  // the backup itself is complete
};

// Uploads a backup of the node that `options` describe, and then deletes expired ones. It is
// incremental if possible, unless `full`. `busy` while another upload of this node runs. If the
// node's folder has only backups of other stores, it fails unless `takes_over`.
Result<Uploaded> upload_backup(const NodeOptions& options,
                               const std::function<Result<PinnedFiles>()>& pin_files, bool full,
                               const TransferHooks& hooks = {}, bool takes_over = false);

// In the functions below, `url` names a prefix that nodes share, one node's folder, or one backup.
// `config` supplies the endpoint, the credentials and the secret.

// Oldest first.
Result<std::vector<StoredBackup>> list_backups(const BackupConfig& config, const std::string& url,
                                               const TransferHooks& hooks = {});

struct RestoreRequest {
  std::string url;
  std::string directory = {};
  // The name of the restored node. Below a shared prefix, its own backups are preferred.
  std::string node = {};
  std::string cluster = {};                     // if set, backups of other clusters are refused
  std::optional<std::uint64_t> at_millis = {};  // a point in time; otherwise the newest backup
  EncryptionConfig encryption = {};             // of the restored store
};

struct RestoredFromS3 {
  std::string url;
  Restored restored;
  // The spaces that were brought from the time of the backup to `at_millis`, using their history.
  std::vector<std::string> replayed_spaces = {};
};

// Like restore_backup(), in memory that does not depend on the size of the store.
Result<RestoredFromS3> restore_from_s3(const BackupConfig& config, const RestoreRequest& request,
                                       const TransferHooks& hooks = {});

// A trial of restore_from_s3(), as in check_backup(). It ignores `directory` and `encryption`, and
// returns the backup that the restore starts from.
Result<StoredBackup> check_in_s3(const BackupConfig& config, const RestoreRequest& request,
                                 const TransferHooks& hooks = {});

}  // namespace rejoin::node
