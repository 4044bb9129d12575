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
#include "text/units.h"

namespace rejoin::node::s3 {
namespace {

using Millis = std::chrono::milliseconds;

// A new node first catches up with its peers, or the newest backup would be an empty one.
constexpr Millis first_delay_max = std::chrono::minutes(10);
constexpr Millis retry_delay_min = std::chrono::seconds(10);
constexpr Millis retry_delay_max = std::chrono::minutes(15);
constexpr Millis overdue_margin = std::chrono::minutes(1);

std::uint64_t plus(std::uint64_t millis, Millis time) {
  return millis + static_cast<std::uint64_t>(time.count());
}

Millis since(std::uint64_t millis) {
  const std::uint64_t now = time_now().wall_millis;
  return Millis(now - std::min(now, millis));
}

// A time from a clock that was ahead counts as unknown, or it would hold up backups until then.
std::uint64_t unless_future(std::uint64_t millis) {
  return millis <= time_now().wall_millis ? millis : 0;
}

// `rejoin backup --upload` updates the index as well.
std::uint64_t indexed_millis(const std::string& directory) {
  const std::string path = index_path(directory);
  const auto index = IndexReader::open(path);
  if (!index) return 0;
  if (const std::uint64_t millis = unless_future(index->head().id.time_millis)) return millis;
  // Ids ascend, so once one lies in the future, all further ones do.
  struct stat file {};
  if (::stat(path.c_str(), &file) != 0) return 0;
  return unless_future(
      static_cast<std::uint64_t>(file.st_mtim.tv_sec * 1000 + file.st_mtim.tv_nsec / 1'000'000));
}

}  // namespace

Scheduler::Scheduler(NodeHandle node, NodeOptions options, std::function<void(LogEntry)> log)
    : log_(std::move(log)), node_(std::move(node)), options_(std::move(options)) {
  configure(std::exchange(options_.backup, {}));
}

void Scheduler::configure(const BackupConfig& config) {
  const std::lock_guard guard(mutex_);
  if (!node_ || config == options_.backup) return;
  if (config.url != options_.backup.url || config.endpoint != options_.backup.endpoint) {
    enabled_millis_ = time_now().wall_millis;
    status_.last_success_millis = 0;
    is_cancelled_ = true;
  }
  options_.backup = config;
  has_listed_ = false;
  not_before_millis_ = 0;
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
  const std::uint64_t last = status.last_success_millis = last_success_millis();
  status.age = since(last > 0 ? last : enabled_millis_);
  status.interval = options_.backup.every;
  if (last > failed_millis_) status.consecutive_failures = 0;
  const std::string newest = last > 0 ? "the last backup is " + duration_text(status.age) + " old"
                                      : std::string("there is no backup yet");
  const Millis patience = 2 * status.interval + status.last_duration + overdue_margin;
  if (status.consecutive_failures > 0) {
    status.problem = "backups are failing, and " + newest + ": " + status_.problem;
  } else {
    const bool is_overdue = since(std::max(last, enabled_millis_)) > patience;
    status.problem = is_overdue ? "a backup is overdue: " + newest : "";
  }
  return status;
}

std::uint64_t Scheduler::last_success_millis() const {
  return std::max(unless_future(status_.last_success_millis), indexed_millis(options_.directory));
}

std::uint64_t Scheduler::due_millis() const {
  if (!has_listed_) return not_before_millis_;
  const Millis every = options_.backup.every;
  const std::uint64_t indexed = indexed_millis(options_.directory);
  const bool has_own_backup = indexed > 0 && status_.last_success_millis > 0;
  return std::max(not_before_millis_,
                  has_own_backup ? plus(indexed, every)
                                 : plus(enabled_millis_, std::min(every, first_delay_max)));
}

void Scheduler::run(const NodeHandle& node) {
  std::unique_lock lock(mutex_);
  std::uint64_t now = 0;
  while (node_) {
    if (options_.backup.url.empty() || !options_.backup.scheduled) {
      changed_.wait(lock);
      continue;
    }
    if (const std::uint64_t before = std::exchange(now, time_now().wall_millis); now < before) {
      // The clock was set back.
      enabled_millis_ = std::min(enabled_millis_, now);
      not_before_millis_ = 0;
    }
    if (const std::uint64_t due = due_millis(); now < due) {
      changed_.wait_for(lock, std::min(Millis(due - now), options_.backup.every));
      continue;
    }
    const NodeOptions options = options_;
    const bool must_list = !std::exchange(has_listed_, true);
    is_cancelled_ = false;
    lock.unlock();
    const Status outcome = must_list ? find_newest(options) : upload(node, options);
    lock.lock();
    if (outcome || is_cancelled_) continue;
    if (must_list) has_listed_ = false;
    note_failure(outcome.error());
    if (options.backup != options_.backup) not_before_millis_ = 0;
  }
}

void Scheduler::note_failure(const Error& error) {
  const std::uint64_t now = time_now().wall_millis;
  if (last_success_millis() > failed_millis_) status_.consecutive_failures = 0;
  const auto doublings = std::min<std::uint64_t>(status_.consecutive_failures, 10);
  const Millis delay =
      std::min({retry_delay_min * (1 << doublings), retry_delay_max, options_.backup.every});
  not_before_millis_ = plus(now, delay);
  if (error.code == ErrorCode::busy) return;  // an operator is making one
  failed_millis_ = now;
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

// This also reveals wrong credentials at once, and not only when the first backup is due.
Status Scheduler::find_newest(const NodeOptions& options) {
  const TransferHooks transfer = hooks();
  auto repository = Repository::open(options.backup, options.backup.url, transfer);
  if (!repository) return std::move(repository).error();
  const auto listing = Folder(*repository, repository->prefix_of_node(options.name)).list();
  if (!listing) return listing.error();
  const std::lock_guard guard(mutex_);
  const std::set<BackupId>& ids = listing->complete;
  status_.last_success_millis = ids.empty() ? 0 : ids.rbegin()->time_millis;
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
  const auto begun = std::chrono::steady_clock::now();
  const auto uploaded = upload_backup(options, pin_files, false, hooks());
  const auto took = std::chrono::ceil<Millis>(std::chrono::steady_clock::now() - begun);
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
  status_.last_success_millis = stored.backup.time_millis;
  status_.last_duration = took;
  status_.uploaded_bytes += stored.uploaded_bytes;
  status_.consecutive_failures = 0;
  ++status_.backups;
  // A backup suspends snapshots of the store, so the next one must not begin at once.
  not_before_millis_ = plus(time_now().wall_millis, took);
  return {};
}

}  // namespace rejoin::node::s3
