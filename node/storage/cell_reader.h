// Reads the spaces and cells of a store while it takes commits and updates its database.
//
// A read merges the rows of the database with the newer changes in the commit logs, whose positions
// are indexed in memory. Those replace everything that an update is changing, so a read may see the
// database in the middle of one.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "platform/page_cache.h"
#include "storage/commits.h"
#include "storage/overlay.h"
#include "storage/reader_connections.h"
#include "storage/sealed_batch.h"
#include "storage/snapshot/blocks.h"
#include "store/storage.h"

namespace rejoin::node::sqlite {

using SpaceNames = std::set<std::string, std::less<>>;

struct SpaceWithLog {
  SpaceRow row;         // its id and the sum of its cells may be outdated
  std::string records;  // as in the table `log`
};

// Thread-safe. Nothing waits for a read from the disk, except the start and the end of an update.
class CellReader : public CellStore, public std::enable_shared_from_this<CellReader> {
 public:
  CellReader(sqlite3_vfs* vfs, std::string directory, std::string database);

  std::shared_ptr<CellSource> cells_of(const std::string& space) override;

  Result<std::optional<SpaceWithLog>> read_with_log(const std::string& name);
  // In byte order, without auxiliary names.
  Result<std::vector<std::string>> names_after(const std::string& after, std::size_t count);
  // Those of `names` that exist.
  Result<SpaceNames> existing(SpaceNames names) { return existing(std::move(names), 0); }

  // ---- Commits ----

  // Call it first, before other threads use this. `found` has all commits since the snapshot, and
  // earlier ones if a migration has written the snapshot meanwhile.
  Status open(const FoundCommits& found);
  // Returns those spaces of the next commit that exist. After that, adding it cannot fail.
  Result<SpaceNames> expect_commit(std::int64_t number, const PersistBatch& batch);
  // `batch` is at this offset of a commit log.
  Status add_commit(std::int64_t number, std::string_view batch, std::size_t file,
                    std::size_t offset);
  std::size_t changed_spaces() const { return changed_spaces_; }  // since the snapshot
  std::size_t index_bytes() const;                                // the memory that commits take
  std::size_t deleted_index_bytes() const { return deleted_index_bytes_; }  // a part of that

  // ---- Snapshots ----

  // A snapshot of all commits so far begins.
  void begin_snapshot();
  // The database has the commits up to `number`.
  Status end_snapshot(std::int64_t number);
  ReaderConnections& connections() { return connections_; }  // for the update

  void close();  // later reads fail

 private:
  // Every name that a commit since the snapshot mentions has a resolved entry. So a lookup in the
  // database never concerns a row that an update is changing.
  struct Space {
    bool is_resolved = false;  // `exists` and `id` are known
    bool exists = false;
    bool is_dropped = false;       // it has no name any more
    std::int64_t id = 0;           // 0: the database has no row for it
    std::int64_t last_commit = 0;  // that changed it; 0: the snapshot has all
    Overlay overlay;
  };
  struct Block {
    std::int64_t space = 0;
    std::string first;
    BlockEnd end;
    std::vector<std::pair<std::string, std::string>> cells;
    std::size_t bytes = 0;

    bool covers(std::string_view key) const { return first <= key && (!end || key < *end); }
  };
  class Source;
  class CommitIndexer;

  // These need `mutex_`.
  std::shared_ptr<Space>& space_named(std::string_view name);
  bool is_unused(const std::shared_ptr<Space>& space) const;
  void sweep();
  void mark_changed(Space& space, std::int64_t commit);
  void trim(Space& space, std::int64_t number);
  void publish_sizes();
  static void set_resolved(Space& space, const std::optional<SpaceRow>& row);

  Status number_new_spaces();
  Result<std::int64_t> read_snapshot(ReaderConnection& database);
  Status replay(const FoundCommits& found, std::int64_t snapshot_commits,
                ReaderConnection& database);
  // `database` may be null if all names are resolved.
  Status add_commit(std::string_view batch, const LogLocation& start, ReaderConnection* database);
  Result<std::shared_ptr<Space>> find_resolved(std::string_view name);
  bool is_resolved(const Space& space) const;
  Status resolve(std::string_view name, Space& space, ReaderConnection& database);
  // Also marks them as changed, unless `commit` is 0.
  Result<SpaceNames> existing(SpaceNames names, std::int64_t commit);
  Status read_stored(std::int64_t id, bool with_log, ReaderConnection& database, SpaceWithLog& out);

  // These need a Reading.
  class RecentCells;
  Status scan(const Space& space, std::string_view from, const CellSource::Visitor& visit,
              bool may_wait);
  Result<std::shared_ptr<const Block>> block_with(std::int64_t space, std::string_view key,
                                                  bool may_wait);
  Result<Block> read_covering_block(std::int64_t space, std::string_view key);
  Result<std::string> read_recent(const LogLocation& location);
  Result<std::string> read_recent_if_cached(const LogLocation& location);
  // Where a cell is in its commit log. This needs `mutex_`.
  struct StoredRange;
  StoredRange stored_range(const LogLocation& location) const;

  sqlite3_vfs* const vfs_;
  const Cipher* const cipher_;  // of `vfs_`, if any
  const std::string directory_;
  const std::string database_;
  ReaderConnections connections_;

  // Guards everything below and all Spaces. It is taken last, and not held during a read.
  mutable std::mutex mutex_;
  std::array<std::unique_ptr<File>, commit_files> files_;
  std::array<Descriptor, commit_files> descriptors_;  // of the same files, if they are real
  std::list<std::shared_ptr<const Block>> blocks_;    // the most recently used first
  // In encrypted logs: the offset and the plain size of each batch, in order. A LogLocation is then
  // the offset of the batch plus an offset in its plaintext.
  std::array<std::vector<SealedBatch::Range>, commit_files> batches_;

  using Spaces = std::map<std::string, std::shared_ptr<Space>, std::less<>>;
  Spaces spaces_;
  // Until the store has a catalog, all of its spaces are awake, and no commit waits for a lookup.
  std::atomic<bool> has_all_names_ = false;
  std::size_t sweep_at_ = 0;  // entries
  // By id: the part of a space's log that is in the database and not in its overlay, if any.
  std::map<std::int64_t, std::size_t> log_sizes_;
  Spaces unnumbered_;  // the spaces without rows, by their names in the snapshot that is under way
  OverlayBytes used_;
  std::atomic<std::size_t> changed_spaces_{0};
  std::atomic<std::size_t> index_bytes_{0};
  std::atomic<std::size_t> deleted_index_bytes_{0};
};

}  // namespace rejoin::node::sqlite
