#include "backups.h"

#include "backup/restore.h"
#include "config/config.h"
#include "config/spellings.h"
#include "engine/monitoring/log.h"
#include "rejoin/node/s3_backup.h"
#ifdef REJOIN_S3
#include "s3/download.h"
#include "s3/scheduler.h"
#endif

namespace rejoin::node {
namespace {

Status forget_backups_of_former_store(const std::string& directory) {
  if (directory.empty() || !backup::check_is_free(directory)) return {};
  return backup::forget_backups(directory);
}

}  // namespace

#ifdef REJOIN_S3

Status seed_from_backup(NodeOptions options) {
  if (options.backup.url.empty() && options.backup.seed_url.empty()) {
    return forget_backups_of_former_store(options.directory);
  }
  canonicalize(options);
  REJOIN_TRY(validate(options));
  REJOIN_TRY(backup::finish_interrupted_restore(options.directory));
  if (!backup::check_is_free(options.directory)) return {};
  REJOIN_TRY(backup::forget_backups(options.directory));
  Status seeded =
      s3::seed_directory(options, OperatorLog(options.name, options.log_level, options.log_format));
  if (!seeded) {
    seeded.error().message +=
        ". The node has no store, and starts empty only if it finds no backup to restore. Fix "
        "this, restore another backup, or change [backup]";
  }
  return seeded;
}

void schedule_backups(const NodeHandle& node, Runtime& runtime) {
  runtime.set_backups(std::make_unique<s3::Scheduler>(node, runtime.options(),
                                                      std::bind_front(&Runtime::log, &runtime)));
}

#else

namespace {

Error without_s3() {
  return make_error(ErrorCode::unsupported_version,
                    "this build has no backups in S3; build it with REJOIN_S3 and libcurl");
}

}  // namespace

Status seed_from_backup(NodeOptions options) {
  if (!options.backup.url.empty() || !options.backup.seed_url.empty()) return without_s3();
  return forget_backups_of_former_store(options.directory);
}

void schedule_backups(const NodeHandle&, Runtime&) {}

Result<Uploaded> upload_backup(const NodeOptions&, const std::function<Result<PinnedFiles>()>&,
                               bool, const TransferHooks&, bool) {
  return without_s3();
}

Result<std::vector<StoredBackup> > list_backups(const BackupConfig&, const std::string&,
                                                const TransferHooks&) {
  return without_s3();
}

Result<RestoredFromS3> restore_from_s3(const BackupConfig&, const RestoreRequest&,
                                       const TransferHooks&) {
  return without_s3();
}

Result<StoredBackup> check_in_s3(const BackupConfig&, const RestoreRequest&, const TransferHooks&) {
  return without_s3();
}

#endif

}  // namespace rejoin::node
