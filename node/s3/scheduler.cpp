#include "s3/scheduler.h"

#include <sys/stat.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "base/time_now.h"
#include "platform/spare_memory.h"
#include "rejoin/transport/blocked_signals.h"
#include "s3/folder.h"
#include "s3/format/index.h"
#include "s3/lineage.h"
#include "s3/upload.h"
#include "storage/backup_files.h"
#include "text/units.h"

namespace rejoin::node::s3 {
namespace {

using Millis = std::chrono::milliseconds;
using std::chrono::steady_clock;

// A new node first catches up with its peers, or the newest backup would be an empty one.
constexpr Millis first_delay_max = std::chrono::minutes(10);
constexpr Millis retry_delay_min = std::chrono::seconds(10);
constexpr Millis retry_delay_max = std::chrono::minutes(15);
constexpr Millis overdue_margin = std::chrono::minutes(1);

}  // namespace

Scheduler::Success Scheduler::Success::of(std::uint64_t wall_millis, std::uint64_t now_millis) {
  if (wall_millis == 0 || wall_millis > now_millis) return {};
  const Millis age(static_cast<std::int64_t>(now_millis - wall_millis));
  return {wall_millis, steady_clock::now() - age};
}

Scheduler::Scheduler(NodeHandle node, NodeOptions options, std::function<void(LogEntry)> log)
    : log_(std::move(log)), node_(std::move(node)), options_(std::move(options)) {
  configure(std::exchange(options_.backup, {}));
}

void Scheduler::configure(const BackupConfig& config) {
  const std::lock_guard guard(mutex_);
  if (!node_ || config == options_.backup) return;
  if (config.url != options_.backup.url || config.endpoint != options_.backup.endpoint) {
    enabled_at_ = steady_clock::now();
    stored_ = {};
    is_cancelled_ = true;
  }
  options_.backup = config;
  has_listed_ = false;
  not_before_ = Time::min();
  changed_.notify_one();
  if (config.url.empty() || thread_.joinable()) return;
  thread_ = transport::background_thread([this, node = *node_] { run(node); });
}

void Scheduler::stop() {
  {
    const std::lock_guard guard(mutex_);
    node_.reset();
    is_cancelled_ = true;
    changed_.notify_one();
  }
  if (thread_.joinable()) thread_.join();
}

std::optional<BackupStatus> Scheduler::status() const {
  const std::lock_guard guard(mutex_);
  if (options_.backup.url.empty()) return std::nullopt;
  BackupStatus status = status_;
  const Time now = steady_clock::now();
  const Success last = last_success();
  status.last_success_millis = last.wall_millis;
  status.age = std::chrono::floor<Millis>(now - (last.is_known() ? last.at : enabled_at_));
  status.interval = options_.backup.every;
  if (last.at > failed_at_) status.consecutive_failures = 0;
  const std::string newest = last.is_known()
                                 ? "the last backup is " + duration_text(status.age) + " old"
                                 : std::string("there is no backup yet");
  const Millis patience = 2 * status.interval + status.last_duration + overdue_margin;
  if (status.consecutive_failures > 0) {
    status.problem = "backups are failing, and " + newest + ": " + status_.problem;
  } else {
    const bool is_overdue = now - std::max(last.at, enabled_at_) > patience;
    status.problem = is_overdue ? "a backup is overdue: " + newest : "";
  }
  return status;
}

// `rejoin backup --upload` updates the index as well.
Scheduler::Success Scheduler::indexed() const {
  const std::string path = backup_index_path(options_.directory);
  struct stat file {};
  if (::stat(path.c_str(), &file) != 0) return {};
  const auto modified =
      std::chrono::seconds(file.st_mtim.tv_sec) + std::chrono::nanoseconds(file.st_mtim.tv_nsec);
  if (modified == index_modified_) return indexed_;
  const auto index = IndexReader::open(path);
  if (!index) return {};
  index_modified_ = modified;
  // Ids ascend, so once one lies in the future, all further ones do.
  const std::uint64_t now = time_now().wall_millis;
  indexed_ = Success::of(index->head().id.time_millis, now);
  if (!indexed_.is_known()) {
    indexed_ =
        Success::of(static_cast<std::uint64_t>(std::chrono::floor<Millis>(modified).count()), now);
  }
  return indexed_;
}

Scheduler::Success Scheduler::last_success() const {
  return std::ranges::max(stored_, indexed(), {}, &Success::at);
}

Scheduler::Time Scheduler::due() const {
  if (!has_listed_) return not_before_;
  const Millis every = options_.backup.every;
  const bool has_own_backup = stored_.is_known() && indexed().is_known();
  return std::max(not_before_, has_own_backup ? last_success().at + every
                                              : enabled_at_ + std::min(every, first_delay_max));
}

void Scheduler::run(const NodeHandle& node) {
  const auto warn = [this](const std::string& why) {
    log_({log_warn, "backup_credentials_kept", "keeping the previous S3 credentials: " + why});
  };
  BackupConfig configured;  // what `credentials_` was made of
  std::unique_lock lock(mutex_);
  while (node_) {
    if (options_.backup.url.empty() || !options_.backup.scheduled) {
      changed_.wait(lock);
      continue;
    }
    if (const Time due_at = due(); steady_clock::now() < due_at) {
      changed_.wait_until(lock, due_at);
      continue;
    }
    const NodeOptions options = options_;
    if (options.backup != configured) {
      configured = options.backup;
      credentials_ = CredentialSource::of(configured, warn);
    }
    const bool must_list = !std::exchange(has_listed_, true);
    is_cancelled_ = false;
    lock.unlock();
    const Status outcome = must_list ? find_newest(options) : upload(node, options);
    lock.lock();
    if (outcome || is_cancelled_) continue;
    if (must_list) has_listed_ = false;
    note_failure(outcome.error());
    if (options.backup != options_.backup) not_before_ = Time::min();
  }
}

void Scheduler::note_failure(const Error& error) {
  const Time now = steady_clock::now();
  if (last_success().at > failed_at_) status_.consecutive_failures = 0;
  const auto doublings = std::min<std::uint64_t>(status_.consecutive_failures, 10);
  const Millis delay =
      std::min({retry_delay_min * (1 << doublings), retry_delay_max, options_.backup.every});
  not_before_ = now + delay;
  if (error.code == ErrorCode::busy) return;  // an operator is making one
  failed_at_ = now;
  ++status_.failures;
  ++status_.consecutive_failures;
  status_.problem = error.to_string();
  log_({log_error, "backup_failed",
        "the backup failed; retrying in " + duration_text(delay) + ": " + status_.problem});
}

TransferHooks Scheduler::hooks() {
  TransferHooks hooks;
  hooks.keep_going = [this]() -> Status {
    if (!is_cancelled_) return {};
    return make_error(ErrorCode::closed, "the backup was cancelled");
  };
  hooks.on_retry = [this](const Error& error) {
    log_({log_debug, "backup_retry", "retrying: " + error.to_string()});
    const std::lock_guard guard(mutex_);
    ++status_.retries;
  };
  return hooks;
}

// This also reveals wrong credentials or another store's folder before the first backup is due.
Status Scheduler::find_newest(const NodeOptions& options) {
  const TransferHooks transfer = hooks();
  auto repository = Repository::open(options.backup, options.backup.url, transfer, credentials_);
  if (!repository) return std::move(repository).error();
  const Folder folder(*repository, repository->prefix_of_node(options.name));
  const auto listing = folder.list();
  if (!listing) return listing.error();
  REJOIN_TRY(Lineage::read(options.directory, *listing).check_may_upload(folder, *listing));
  const std::lock_guard guard(mutex_);
  const std::set<BackupId>& ids = listing->complete;
  stored_ = Success::of(ids.empty() ? 0 : listing->time_of(*ids.rbegin()),
                        repository->bucket.now_millis());
  status_.consecutive_failures = 0;  // if uploads were failing, the next one is due now
  return {};
}

Status Scheduler::upload(const NodeHandle& node, const NodeOptions& options) {
  const auto pin_files = [&]() -> Result<PinnedFiles> {
    auto held = node.hold_files();
    if (!held) return std::move(held).error();
    const std::shared_ptr<HeldFiles> files = *std::move(held);
    return PinnedFiles{files->files(), [files] { return files->check(); }};
  };
  const auto begun = steady_clock::now();
  const auto uploaded = upload_with(credentials_, options, pin_files, false, hooks());
  const auto took = std::chrono::ceil<Millis>(steady_clock::now() - begun);
  give_back_spare_memory();
  if (!uploaded) return uploaded.error();

  const StoredBackup& stored = uploaded->stored;
  log_({log_info, "backup_made",
        std::string("uploaded ") + (stored.is_incremental ? "an incremental" : "a full") +
            " backup of " + size_text(stored.uploaded_bytes) + " in " + duration_text(took) +
            " to " + stored.url});
  if (const std::optional<Error>& error = uploaded->retention_error; error && !is_cancelled_) {
    log_({log_warn, "backup_retention_failed",
          "cannot delete expired backups: " + error->to_string()});
  }
  const std::lock_guard guard(mutex_);
  stored_ = {stored.backup.time_millis, begun};
  if (!indexed().is_known()) indexed_ = stored_;  // the file system's clock may be ahead too
  status_.last_duration = took;
  status_.uploaded_bytes += stored.uploaded_bytes;
  status_.consecutive_failures = 0;
  ++status_.backups;
  // A backup suspends snapshots of the store, so the next one must not begin at once.
  not_before_ = steady_clock::now() + took;
  return {};
}

}  // namespace rejoin::node::s3
