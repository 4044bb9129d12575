// Reads the cells of a store while it takes commits and updates its database.
//
// A read merges the blocks of the database with the newer cells in the commit logs, whose positions
// are indexed in memory. Those replace everything that an update is changing, so a read may see the
// database in the middle of one.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "rejoin/node/storage.h"
#include "storage/commits.h"
#include "storage/snapshot/blocks.h"
#include "storage/snapshot/update.h"

namespace rejoin::node::sqlite {

// Thread-safe.
class CellReader : public CellStore, public std::enable_shared_from_this<CellReader> {
 public:
  CellReader(sqlite3_vfs* vfs, std::string directory, std::string database);
  ~CellReader() override;

  std::shared_ptr<CellSource> cells_of(const std::string& space) override;

  // Call it once, before any commit is added.
  Status open();
  // `batch` is at this offset of a commit log.
  void add_commit(std::int64_t number, std::string_view batch, std::size_t file,
                  std::size_t offset);
  std::size_t index_bytes() const;  // the memory that commits take
  std::size_t deleted_index_bytes() const { return deleted_index_bytes_; }  // a part of that

  // ---- Snapshots ----

  // A snapshot of all commits so far begins.
  void begin_snapshot();
  // The database has the commits up to `number`, and these rows.
  void end_snapshot(std::int64_t number, const std::vector<SpaceRow>& rows);
  // Runs `use` on a new connection to the database. Reads wait, except while `use` lets them in.
  using Use = std::function<Status(Connection&, const LetReadersIn&)>;
  Status with_database(const Use& use);

  void close();  // later reads fail

 private:
  struct Location {
    std::int64_t commit = 0;
    std::size_t file = 0;
    std::size_t offset = 0;
    std::size_t size = 0;  // 0: the cell is deleted
    std::uint64_t checksum = 0;
  };
  struct Space {
    std::int64_t id = 0;  // 0: the database has no row for it
    bool is_dropped = false;
    std::map<std::string, Location, std::less<>> recent;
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

  std::unique_lock<std::mutex> lock_to_read();
  const std::shared_ptr<Space>& space_named(std::string_view name);
  void drop(std::string_view name);
  // The cells of recent commits count as cached, because the kernel has just written them.
  Status scan(const Space& space, std::string_view from, const CellSource::Visitor& visit,
              bool may_wait);
  Result<const Block*> block_with(std::int64_t space, std::string_view key, bool may_wait);
  Result<Block> read_covering_block(std::int64_t space, std::string_view key);
  Result<std::string> read_recent(const Location& location);
  Status connect();
  void disconnect();

  sqlite3_vfs* const vfs_;
  const std::string directory_;
  const std::string database_;

  mutable std::mutex mutex_;
  std::atomic<int> waiting_{0};  // for the mutex, ahead of an update
  bool is_closed_ = false;
  std::unique_ptr<Connection> connection_;
  std::optional<Statement> select_;
  std::array<std::unique_ptr<File>, commit_files> files_;
  std::list<Block> blocks_;  // the most recently used first

  using Spaces = std::map<std::string, std::shared_ptr<Space>, std::less<>>;
  Spaces spaces_;
  Spaces unnumbered_;  // the spaces without rows, by their names in the snapshot that is under way
  std::atomic<std::size_t> index_bytes_{0};
  std::atomic<std::size_t> deleted_index_bytes_{0};
};

}  // namespace rejoin::node::sqlite
