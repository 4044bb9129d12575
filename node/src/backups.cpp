#include "backups.h"

#include "config/config.h"
#include "config/spellings.h"
#include "engine/monitoring/log.h"
#include "rejoin/node/s3_backup.h"
#ifdef REJOIN_S3
#include "s3/download.h"
#include "s3/scheduler.h"
#endif

namespace rejoin::node {

#ifdef REJOIN_S3

Status seed_from_backup(NodeOptions options) {
  if (options.backup.seed_url.empty()) return {};
  canonicalize(options);
  if (auto valid = validate(options); !valid) return valid;
  return s3::seed_directory(options,
                            OperatorLog(options.name, options.log_level, options.log_format));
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
  return options.backup.url.empty() && options.backup.seed_url.empty() ? Status() : without_s3();
}

void schedule_backups(const NodeHandle&, Runtime&) {}

Result<Uploaded> upload_backup(const NodeOptions&, const std::function<Result<PinnedFiles>()>&,
                               bool, const TransferHooks&) {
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
