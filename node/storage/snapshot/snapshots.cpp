// How a store's commits become a part of its snapshot.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <limits>
#include <utility>

#include "platform/spare_memory.h"
#include "platform/transient_memory.h"
#include "rejoin/transport/blocked_signals.h"
#include "storage/changes.h"
#include "storage/disk_store.h"
#include "storage/snapshot/snapshot.h"
#include "storage/snapshot/update.h"

namespace rejoin::node::sqlite {
namespace {

// While the files are held, commits may take so much more than the snapshot that they follow.
constexpr std::uint64_t commits_bytes_max = 256u << 20;
// On a node with little memory, they may take so many times the size of a full log instead.
constexpr std::uint64_t held_logs_max = 4;
constexpr std::size_t deleted_index_bytes_min = 256u << 10;  // that justify a snapshot
// With a catalog, commits to so many spaces justify a snapshot. This bounds the memory of their
// index, and the lookups at the next start.
constexpr std::size_t changed_spaces_max = 16u << 10;
// Larger blocks compress better, but each changed cell rewrites its whole block.
constexpr std::size_t block_bytes_max = 16u << 10;
constexpr std::size_t block_bytes_min = 256;
constexpr std::size_t blocks_per_snapshot_min = 64;  // that its commits would fill

Status replace_snapshot(sqlite3_vfs* vfs, const std::string& path, const FoundCommits& found,
                        const Layout& layout, const std::function<void()>& on_cell) {
  auto connection = open_without_journal(vfs, path);
  if (!connection.ok()) return std::move(connection).error();
  if (Status set = (*connection)->execute(use_sequential_cache); !set) return set;
  auto writer = SnapshotWriter::open(vfs, path, found.last, layout);
  if (!writer.ok()) return std::move(writer).error();
  (*writer)->on_cell = on_cell;
  const Status status = scan_changed(**connection, found, **writer);
  connection->reset();
  return status.ok() ? (*writer)->finish() : status;
}

}  // namespace

DiskStore::SnapshotJob DiskStore::next_snapshot() const {
  const std::size_t block_bytes = std::clamp(options_.vacuum_bytes_min / blocks_per_snapshot_min,
                                             block_bytes_min, block_bytes_max);
  return {.until = last_,
          .layout = {options_.log_row_bytes_max, block_bytes},
          .replaced_bytes_max = options_.vacuum_bytes_min,
          .reader = reader_};
}

Result<std::uint64_t> DiskStore::write_snapshot(const std::string& directory, sqlite3_vfs* vfs,
                                                const SnapshotJob& job) {
  const std::string path = database_path(directory);
  const auto reader = job.reader ? job.reader : std::make_shared<CellReader>(vfs, directory, path);
  std::uint64_t updated_bytes = 0;
  const auto apply = [&](Connection& connection, const LetReadersIn& let_in) {
    return apply_commits(directory, vfs, job, connection, let_in, updated_bytes);
  };
  // Spaces are loaded under the node's lock, which must not wait for an fsync.
  Status status = reader->connections().with_deferred_writes(apply);
  if (status && job.reader) status = reader->end_snapshot(job.until.commits);
  if (!status) return std::move(status).error();
  return updated_bytes;
}

Status DiskStore::apply_commits(const std::string& directory, sqlite3_vfs* vfs,
                                const SnapshotJob& job, Connection& connection,
                                const LetReadersIn& let_readers_in, std::uint64_t& updated_bytes) {
  const auto root = read_root(connection);
  if (!root.ok()) return root.error();
  const auto format = connection.query_integer("PRAGMA user_version");
  if (!format.ok()) return format.error();
  const auto bytes = connection.query_integer(
      "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size");
  if (!bytes.ok()) return bytes.error();
  const bool is_in_place = job.is_in_place(*format, static_cast<std::uint64_t>(*bytes));

  FoundCommits found;
  Changes changes;
  const auto read_commits = [&]() -> Status {
    auto files = read_commit_files(vfs, directory, job.unread_file);
    if (!files.ok()) return std::move(files).error();
    found = find_commits(*std::move(files), {root->commits, root->link}, job.until.commits,
                         EncryptingVfs::cipher_in(vfs));
    if (found.last != job.until) {
      return connection.corrupt("commits that were written cannot be read back");
    }
    auto read = is_in_place ? changes_of(connection, found) : Changes();
    if (read.ok()) changes = std::move(*read);
    return read;
  };
  Status status;
  let_readers_in([&] {
    status = read_commits();
    if (status && !is_in_place)
      status = replace_snapshot(vfs, connection.path(), found, job.layout, job.on_cell);
  });
  if (!status || !is_in_place) return status;
  const auto updated =
      update_snapshot(vfs, connection, changes, job.until, job.layout, let_readers_in);
  if (updated) updated_bytes = *updated;
  let_readers_in([&] { changes = {}, found = {}; });
  return updated;
}

Result<std::vector<StoreFile>> DiskStore::hold() {
  if (auto status = ensure_loaded(); !status.ok()) return std::move(status).error();
  end_snapshot(false);
  if (snapshot_.valid()) {
    return make_error(ErrorCode::busy, "the database is being rewritten; try again", path_);
  }
  // A failed update may have left the file half written.
  const auto nothing = [](Connection&, const LetReadersIn&) { return Status(); };
  const Status opened = reader_ ? reader_->connections().with_database(nothing)
                                : Status(open_without_journal(vfs_, path_));
  if (!opened.ok()) return opened.error();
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

// The next snapshot reads all commits into memory, so writing must not get too far ahead.
bool DiskStore::is_snapshot_overdue() const {
  const std::size_t bytes_max = std::max(options_.vacuum_bytes_min, options_.vacuum_bytes_max);
  return snapshot_.valid() && log_->file_begins_at() > snapshot_commits_ &&
         (log_->bytes() > bytes_max * 3 / 2 || (reader_ && reader_->index_bytes() > bytes_max) ||
          (looks_up_names() && reader_->changed_spaces() > 2 * changed_spaces_max));
}

bool DiskStore::is_index_large() const {
  if (!reader_ || wait_until_bytes_ != 0) return false;
  if (looks_up_names() && reader_->changed_spaces() > changed_spaces_max) return true;
  // Small cells take several times more memory in an index than in a commit.
  if (reader_->index_bytes() > options_.vacuum_bytes_max / 2) return true;
  // Short-lived keys fill the index of a small store with deleted cells, which scans must skip.
  // Rewriting the database costs fewer bytes than it frees.
  const std::size_t deleted = reader_->deleted_index_bytes();
  return deleted > deleted_index_bytes_min && deleted > size_of(path_);
}

void DiskStore::begin_snapshot(bool is_urgent) {
  if (is_held_) {
    // The next snapshot, or the next start, reads all of these commits into memory.
    const bool fits_memory = options_.vacuum_bytes_max >= commits_bytes_max ||
                             log_->bytes() <= held_logs_max * options_.vacuum_bytes_max;
    if (fits_memory && log_->bytes() <= size_of(path_) + commits_bytes_max) return;
    release();
  }
  if (snapshot_.valid()) return;
  // An update also writes its pages to the journal. Waiting for as many bytes of commits as the
  // last one changed limits both to twice the commits, however scattered the changes are.
  const std::size_t due = std::max<std::size_t>(
      options_.vacuum_bytes_min, std::min<std::size_t>(updated_bytes_, options_.vacuum_bytes_max));
  if (!is_urgent && !is_index_large() && log_->bytes() < std::max(due, wait_until_bytes_)) return;
  SnapshotJob job = next_snapshot();
  if (!check_room(job).ok()) {
    wait_until_bytes_ = log_->bytes() + due / 4;
    return;
  }
  snapshot_until_ = last_;
  if (reader_) reader_->begin_snapshot();
  if (is_other_copied()) job.unread_file = log_->other_file();
  // What is in the other file stays until now for those who copy the files one after the other.
  if (log_->file_begins_at() <= snapshot_commits_) log_->turn();
  const bool beside = has_real_files(vfs_);
  const auto write = [directory = options_.directory, vfs = vfs_, job, beside] {
    const TransientMemory buffers;
    auto written = write_snapshot(directory, vfs, job);
    if (!beside) return written;
    give_back_memory_of_thread(4 * commit_bytes(directory));
    give_back_spare_memory();
    return written;
  };
  {
    const transport::BlockedSignals blocked;  // the new thread inherits the mask
    snapshot_ = std::async(
        beside ? std::launch::async | std::launch::deferred : std::launch::deferred, write);
  }
  if (!beside) end_snapshot(true);
}

void DiskStore::end_snapshot(bool wait) {
  if (!snapshot_.valid()) return;
  if (!wait && snapshot_.wait_for(std::chrono::seconds(0)) == std::future_status::timeout) return;
  const Result<std::uint64_t> outcome = snapshot_.get();
  wait_until_bytes_ = 0;
  if (!outcome.ok()) note(outcome.error());
  if (outcome.ok()) {
    snapshot_commits_ = snapshot_until_.commits;
    format_ = format_version;
    updated_bytes_ = *outcome;
  } else if (outcome.error().code == ErrorCode::corrupt) {
    damage_ = outcome.error();
  } else {
    wait_until_bytes_ = log_->bytes() + options_.vacuum_bytes_min / 4;
  }
}

Status DiskStore::write_snapshot_now(const SnapshotJob& job) {
  end_snapshot(true);
  if (damage_) return *damage_;
  if (auto room = check_room(job); !room.ok()) return room;

  if (reader_) reader_->begin_snapshot();
  const auto written = write_snapshot(options_.directory, vfs_, job);
  if (!written.ok()) return written.error();
  snapshot_commits_ = last_.commits;
  format_ = format_version;
  return {};
}

Status DiskStore::check_room(const SnapshotJob& job) const {
  const std::uint64_t bytes = size_of(path_);
  const std::uint64_t copied = job.is_in_place(format_, bytes) ? updated_bytes_ : bytes;
  return sqlite::check_room(vfs_, path_, copied + commit_bytes(options_.directory));
}

Status DiskStore::scrub() {
  release();
  if (auto status = ensure_loaded(); !status.ok()) return status;
  SnapshotJob job = next_snapshot();
  // An update in place leaves old bytes in the gaps of pages.
  job.replaced_bytes_max = std::numeric_limits<std::uint64_t>::max();
  if (auto status = write_snapshot_now(job); !status.ok()) return status;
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
