// An open store at the level of rows: what SqliteStorage and `rejoin inspect` are built on.
//
// A snapshot in SQLite, and the commits since. When these are many, a background thread applies
// them to the snapshot. A small snapshot is replaced by a new file, which costs no more than the
// commits did and keeps it safe to copy at any time. A large one is updated in place.
#pragma once

#include <cstddef>
#include <future>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "storage/cell_reader.h"
#include "storage/commits.h"
#include "storage/snapshot/scan.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/encrypting_vfs.h"
#include "storage/sqlite/lock.h"
#include "storage/sqlite_storage.h"
#include "storage/tail.h"

namespace rejoin::node::sqlite {

// The files of a store in `directory`, beside those of its commits.
std::string database_path(const std::string& directory);
std::string write_ahead_path(const std::string& directory);  // of stores up to format 2
std::string acknowledged_path(const std::string& directory);
std::uint64_t size_of(const std::string& path);  // 0 where there is no such file
std::uint64_t commit_bytes(const std::string& directory);

// Used from one thread at a time.
class DiskStore {
 public:
  static Result<std::unique_ptr<DiskStore>> open(SqliteOptions options);
  ~DiskStore();  // closes it
  DiskStore(const DiskStore&) = delete;
  DiskStore& operator=(const DiskStore&) = delete;

  // Verifies everything and hands it to the visitor; afterwards the store can be written.
  Status load(ScanVisitor& visitor);
  Status load();  // hands it to nobody
  // Like load(), but a large store's cells are neither verified nor all handed to the visitor,
  // unless the store may be an inconsistent copy. Then cell_reader() reads them.
  Status load_lazily(ScanVisitor& visitor, bool always_verifies = false);
  // Like load_lazily(), but it hands out no space, and reads no more rows than it must verify.
  // False if the store has no catalog; it must then be loaded in another way.
  Result<bool> load_on_demand(bool always_verifies = false);
  // Null before those two, and if the store could not be migrated.
  const std::shared_ptr<CellReader>& cell_reader() const { return reader_; }
  bool is_small() const { return size_of(path_) <= options_.vacuum_bytes_min; }
  Status write(const PersistBatch& batch);
  // Leaves nothing of what was deleted in its files: writes all of them anew.
  Status scrub();
  // Leaves a store that was loaded as one file, unless its commit logs are very large.
  Status close();
  Status take_maintenance_error() { return std::exchange(maintenance_error_, {}); }

  // The files, and how much of them, that have all that was written until now. Leaves them as they
  // are, so that another process can copy them: until release(), or earlier where commits since
  // take too much room. `busy` while a snapshot is on its way.
  Result<std::vector<StoreFile>> hold();
  bool is_held() const { return is_held_; }
  void release() { is_held_ = false; }

  void report_migration(SqliteOptions::MigrationStep step, std::size_t cells) const {
    if (options_.on_migration) options_.on_migration(step, cells);
  }

  const SqliteOptions& options() const { return options_; }
  bool is_on_real_disk() const { return has_real_files(vfs_); }
  const std::string& path() const { return path_; }
  std::int64_t format() const { return format_; }
  std::int64_t commits() const { return last_.commits; }  // as of the last load() or write
  std::int64_t migrated_from() const { return migrated_from_; }
  // True when it is not certain that every acknowledged write is here: see tail.h.
  bool uncertain() const { return !doubted_.empty(); }
  // Why, and what is missing, as of the first load(); empty when it was certain.
  const std::string& doubt() const { return doubt_; }
  std::uint64_t free_bytes();  // in the snapshot, of one that is read only

 private:
  explicit DiskStore(SqliteOptions options)
      : options_(std::move(options)), path_(database_path(options_.directory)) {}
  Status prepare_directory();
  Status prepare_encryption();
  Status connect();
  Status configure();
  Status recognize();
  Status create();
  Status ensure_loaded();
  Result<FoundCommits> begin_loading();
  Status end_loading(const FoundCommits& found);
  Result<FoundCommits> read(ScanVisitor& visitor, Scan what);
  Result<std::shared_ptr<CellReader>> open_reader(const FoundCommits& found) const;
  // Whether the reader knows which spaces exist, instead of `spaces_`.
  bool looks_up_names() const { return reader_ && format_ >= first_indexed_version; }
  bool may_be_inconsistent_copy() const;
  Status append(const PersistBatch& batch);
  Status judge(const FoundCommits& found);
  std::string doubt_of(const std::optional<Acknowledged>& acknowledged,
                       const FoundCommits& found) const;
  bool is_spoiled(const Acknowledged& acknowledged) const;
  Status go_on(const FoundCommits& found);
  Status end_write_ahead_log();
  Status migrate();
  Status drop_unused_catalog(const PersistBatch& next);
  Error explain_damage(Error damage) const;
  Status acknowledge(bool sync, bool closed = false);
  Status check(const PersistBatch& batch) const;
  // The other file of commits is only there for those who copy the files: a snapshot has them.
  bool is_other_copied() const { return log_->file_begins_at() <= snapshot_commits_; }
  Status keep_unused(const FoundCommits& found) const;
  void note(Status outcome);  // of a step whose failure loses no commit

  // ---- Snapshots ----
  struct SnapshotJob {
    Position until;
    Layout layout;
    std::uint64_t replaced_bytes_max = 0;
    std::size_t unread_file = commit_files;  // of commits; the snapshot has all of them
    std::shared_ptr<CellReader> reader = {};
    std::function<void()> on_cell = {};  // that is written to a new file

    bool is_in_place(std::int64_t format, std::uint64_t bytes) const {
      return format >= first_paged_version && bytes > replaced_bytes_max;
    }
  };
  SnapshotJob next_snapshot() const;
  // Uses nothing of the store but its files, so it can run on another thread. Returns the bytes
  // that it has updated in place.
  static Result<std::uint64_t> write_snapshot(const std::string& directory, sqlite3_vfs* vfs,
                                              const SnapshotJob& job);
  static Status apply_commits(const std::string& directory, sqlite3_vfs* vfs,
                              const SnapshotJob& job, Connection& connection,
                              const LetReadersIn& let_readers_in, std::uint64_t& updated_bytes);
  bool is_snapshot_overdue() const;
  bool is_index_large() const;
  void begin_snapshot(bool is_urgent);
  void end_snapshot(bool wait);
  Status write_snapshot_now(const SnapshotJob& job);
  Status check_room(const SnapshotJob& job) const;

  SqliteOptions options_;
  const std::string path_;
  std::unique_ptr<EncryptingVfs> encryption_;
  sqlite3_vfs* vfs_ = nullptr;
  Lock lock_;
  std::unique_ptr<Connection> connection_;  // until it is loaded
  std::unique_ptr<File> acknowledged_;
  std::unique_ptr<CommitLog> log_;
  std::shared_ptr<CellReader> reader_;

  std::int64_t format_ = 0;
  std::int64_t migrated_from_ = 0;
  bool had_write_ahead_log_ = false;
  bool loaded_ = false;
  bool judged_ = false;
  Position last_;
  std::uint64_t boot_ = 0;
  std::uint64_t place_ = 0;  // of the file that says what was acknowledged
  std::string doubt_;
  SpaceNames spaces_;  // empty if looks_up_names()
  // Those that have not taken a new replica id since. After load_on_demand(), the catalog stands
  // for all but the system spaces.
  SpaceNames doubted_;
  // It was loaded whole, so its host may not know about the catalog.
  bool has_unused_catalog_ = false;

  std::int64_t snapshot_commits_ = 0;            // that the present one holds
  std::size_t wait_until_bytes_ = 0;             // of commits, after a snapshot that failed
  std::uint64_t updated_bytes_ = 0;              // in place, by the last snapshot
  std::future<Result<std::uint64_t>> snapshot_;  // on its way
  Position snapshot_until_;
  bool is_held_ = false;
  Status maintenance_error_;
  std::optional<Error> damage_;  // found by one: nothing more is acknowledged
};

}  // namespace rejoin::node::sqlite
