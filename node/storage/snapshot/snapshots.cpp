// How a store's commits become a part of its snapshot.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <utility>

#include "platform/spare_memory.h"
#include "storage/changes.h"
#include "storage/disk_store.h"
#include "storage/snapshot/snapshot.h"

namespace rejoin::node::sqlite {
namespace {

// While the files are held, commits may take so much more than the snapshot that they follow.
constexpr std::uint64_t commits_bytes_max = 256u << 20;
// A store up to this size is made one file when it is closed.
constexpr std::uint64_t quickly_written_bytes = 64u << 20;

}  // namespace

Status DiskStore::write_snapshot(const SqliteOptions& options, sqlite3_vfs* vfs, Position until,
                                 std::size_t unread_file) {
  const std::string path = database_path(options.directory);
  const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE;
  auto connection = Connection::open(path, flags, options.vfs);
  if (!connection.ok()) return std::move(connection).error();
  auto configured = (*connection)->execute("PRAGMA mmap_size=0;PRAGMA cell_size_check=ON");
  if (!configured.ok()) return configured;
  auto root = read_root(**connection);
  if (!root.ok()) return std::move(root).error();
  auto files = read_commit_files(vfs, options.directory, unread_file);
  if (!files.ok()) return std::move(files).error();
  const FoundCommits found =
      find_commits(*std::move(files), {root->commits, root->link}, until.commits);
  if (found.last != until) {
    return (*connection)->corrupt("commits that were written cannot be read back");
  }
  auto writer = SnapshotWriter::open(vfs, path, until, options.log_row_bytes_max);
  if (!writer.ok()) return std::move(writer).error();
  if (auto scanned = scan_changed(**connection, found, **writer); !scanned.ok()) return scanned;
  connection->reset();
  return (*writer)->finish();
}

Result<std::vector<StoreFile>> DiskStore::hold() {
  if (!loaded_) {
    if (auto status = load(); !status.ok()) return std::move(status).error();
  }
  end_snapshot(false);
  if (snapshot_.valid()) {
    return make_error(ErrorCode::busy, "the database is being rewritten; try again", path_);
  }
  is_held_ = true;
  std::vector<StoreFile> files;
  const auto add = [&](const std::string& path, std::uint64_t bytes) {
    if (bytes > 0) files.push_back({std::filesystem::path(path).filename(), bytes});
  };
  add(path_, size_of(path_));
  const std::string other = commits_path(options_.directory, log_->other_file());
  if (!is_other_copied()) add(other, size_of(other));
  add(commits_path(options_.directory, log_->file()), log_->bytes());
  return files;
}

void DiskStore::begin_snapshot() {
  if (is_held_) {
    if (log_->bytes() <= size_of(path_) + commits_bytes_max) return;
    release();
  }
  if (snapshot_.valid() || log_->bytes() < options_.vacuum_bytes_min) return;
  const std::size_t due =
      std::max<std::size_t>(options_.vacuum_bytes_min,
                            std::min<std::size_t>(size_of(path_) / 2, options_.vacuum_bytes_max));
  if (log_->bytes() < std::max(due, wait_until_bytes_)) return;
  if (!check_room().ok()) {
    wait_until_bytes_ = log_->bytes() + due / 4;
    return;
  }
  snapshot_until_ = last_;
  const std::size_t unread = is_other_copied() ? log_->other_file() : commit_files;
  // What is in the other file stays until now for those who copy the files one after the other.
  if (log_->file_begins_at() <= snapshot_commits_) log_->turn();
  const bool beside = has_real_files(vfs_);
  const auto write = [options = options_, vfs = vfs_, until = last_, beside, unread] {
    Status written = write_snapshot(options, vfs, until, unread);
    if (!beside) return written;
    give_back_memory_of_thread(4 * commit_bytes(options.directory));
    give_back_spare_memory();
    return written;
  };
  snapshot_ = std::async(
      beside ? std::launch::async | std::launch::deferred : std::launch::deferred, write);
  if (!beside) end_snapshot(true);
}

void DiskStore::end_snapshot(bool wait) {
  if (!snapshot_.valid()) return;
  if (!wait && snapshot_.wait_for(std::chrono::seconds(0)) == std::future_status::timeout) return;
  const Status outcome = snapshot_.get();
  note(outcome);
  wait_until_bytes_ = 0;
  if (outcome.ok()) {
    snapshot_commits_ = snapshot_until_.commits;
  } else if (outcome.error().code == ErrorCode::corrupt) {
    damage_ = outcome.error();
  } else {
    wait_until_bytes_ = log_->bytes() + options_.vacuum_bytes_min / 4;
  }
}

Status DiskStore::write_snapshot_now() {
  end_snapshot(true);
  if (damage_) return *damage_;
  if (auto room = check_room(); !room.ok()) return room;
  auto status = write_snapshot(options_, vfs_, last_);
  if (status.ok()) snapshot_commits_ = last_.commits;
  return status;
}

Status DiskStore::check_room() const {
  return sqlite::check_room(vfs_, path_, size_of(path_) + commit_bytes(options_.directory));
}

bool DiskStore::is_quickly_written() const {
  return size_of(path_) + commit_bytes(options_.directory) <= quickly_written_bytes;
}

Status DiskStore::scrub() {
  release();
  if (!loaded_) {
    if (auto status = load(); !status.ok()) return status;
  }
  if (auto status = write_snapshot_now(); !status.ok()) return status;
  for (std::size_t i = 0; i < commit_files; ++i) {
    auto status = remove_file(vfs_, unused_path(options_.directory, i));
    if (!status.ok()) return status;
  }
  return log_->clear();
}

std::uint64_t DiskStore::free_bytes() {
  if (connection_ == nullptr) return 0;
  auto pages = connection_->query_integer("PRAGMA freelist_count");
  auto page_bytes = connection_->query_integer("PRAGMA page_size");
  const bool known = pages.ok() && page_bytes.ok();
  return known ? static_cast<std::uint64_t>(*pages * *page_bytes) : 0;
}

}  // namespace rejoin::node::sqlite
