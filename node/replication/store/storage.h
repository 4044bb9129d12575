// What a node keeps, and the interface of whatever keeps it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "host/paging.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/event.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/hybrid_time.h"
#include "rejoin/crdt/id.h"
#include "rejoin/crdt/result.h"
#include "rejoin/node/history_policy.h"

namespace rejoin::node {

// The encoded clock of `retired` are the ids that Document::clock() leaves out from here on, that
// of `restored` those that it names again.
enum class RecordKind : std::uint8_t { event = 1, delta = 2, retired = 3, restored = 4 };

// One step of a space's log: an encoded Event, an encoded Delta that was joined, or ids. In the
// order in which they were applied here.
struct LogRecord {
  std::string space;
  RecordKind kind = RecordKind::event;
  std::string bytes;
  bool archived = false;  // the space keeps its history
};

// A durable space comes to be, or writes under another replica id from now on.
struct SpaceRecord {
  std::string space;
  ReplicaId replica;
  // No later local write may take an earlier time. The events of the former id do not say so: a
  // store does not know which ids were its own.
  HybridTime last_time = {};
};

// The space as it is after every record before this point; its log up to here may go.
struct CheckpointRecord {
  std::string space;
  std::string header;                             // Document::header
  std::vector<Document::StoredCell> dirty_cells;  // empty bytes: delete
  HybridTime last_time;                           // no later local write may take an earlier time
  // Document::hash() at this point. Where it is given, a store whose cells do not give this hash
  // when they are loaded is `corrupt`.
  std::optional<StateHash> hash = std::nullopt;
  bool whole = false;     // `dirty_cells` are all cells
  bool archived = false;  // the space keeps its history
};

// Cells that are written outside a checkpoint: a part of an index, or of a copy.
struct CellsRecord {
  std::string space;
  StoredCells cells;  // empty bytes: delete
};

// Replaces the space `to`, with its cells and its log, by the space `from`.
struct MoveRecord {
  std::string from;
  std::string to;
};

// A peer's copy of a space is stored under a name that no real space can have.
std::string staging_name(const std::string& space);
bool is_staging_name(std::string_view name);

// The core's catalog of dormant spaces is stored as the cells of this name, which no real space and
// no staged copy can have. A storage does not parse them, and loses no data if they are dropped.
inline constexpr char catalog_space[] = "\2catalog";
// Staged copies and the catalog are never returned as a StoredSpace.
inline bool is_auxiliary_name(std::string_view name) {
  return is_staging_name(name) || name == catalog_space;
}

// Written atomically, in this order: dropped, moved, spaces, log, checkpoints, cells.
struct PersistBatch {
  std::uint64_t ticket = 0;
  std::vector<SpaceRecord> spaces;
  std::vector<LogRecord> log;
  std::vector<CheckpointRecord> checkpoints;
  // Records that are in no log, because a checkpoint of this batch holds what they brought, of
  // spaces that keep their history.
  std::vector<LogRecord> superseded;
  std::vector<std::string> dropped = {};
  std::vector<MoveRecord> moved = {};
  std::vector<CellsRecord> cells = {};

  bool empty() const {
    return spaces.empty() && log.empty() && checkpoints.empty() && dropped.empty() &&
           moved.empty() && cells.empty();
  }
  std::uint64_t bytes() const;  // of records, headers and cells
};

struct StoredSpace {
  std::string name;
  ReplicaId replica;
  HybridTime last_time;
  Document document{ReplicaId{}};
  std::vector<EventPtr> recent;  // the events of the log, in order
  std::size_t log_bytes = 0;     // in the log since the last checkpoint
  StateHash header;              // the hash of that of the last checkpoint; zero: there was none
  // The storage cannot tell whether the last acknowledged writes are all here (a power loss, or a
  // file brought back from elsewhere). The state is a whole one, but to go on under this replica id
  // might use a dot twice: take a new one, and write a SpaceRecord that says so.
  bool last_writes_uncertain = false;
  // What the node keeps beside the storage.
  HistoryPolicy history = HistoryPolicy::none();
  std::shared_ptr<CellSource> cells = {};  // from which a paged document reads
};

// The free disk space beyond what local writes and the store's maintenance need.
struct SpareDisk {
  std::int64_t bytes = INT64_MAX;
  bool is_overdrawn = false;  // they are about to fail
};

// Reads the cells that a storage holds, so that durable spaces need not fit into memory.
class CellStore {
 public:
  virtual ~CellStore() = default;
  // The source follows the cells when they move to another name. It is empty if the space has not
  // been written yet.
  virtual std::shared_ptr<CellSource> cells_of(const std::string& space) = 0;
  virtual SpareDisk spare_disk() const { return {}; }

  // Whether load_space() and space_names() are implemented. Both reflect every batch whose write
  // has returned, and any thread may call them while other batches are being written.
  virtual bool loads_on_demand() const { return false; }
  // Opens a stored space as a paged document, and replays its log; nothing if there is no such
  // space. It never writes. The caller must have exclusive access to the CellCache, and no batch
  // that changes this space may be in progress.
  virtual Result<std::optional<StoredSpace>> load_space(const std::string& /*name*/) {
    return make_error(ErrorCode::unsupported_version, "this storage cannot load a single space");
  }
  // load_space() in two steps. The first counts in `cache` instead, and may run while batches
  // change the space, which makes its result meaningless. The second is for a result that is used.
  virtual Result<std::optional<StoredSpace>> read_space(
      const std::string& /*name*/, const std::shared_ptr<CellCache>& /*cache*/) {
    return make_error(ErrorCode::unsupported_version, "this storage cannot read a space ahead");
  }
  virtual Status accept_space(StoredSpace& /*space*/) { return {}; }
  // The first `count` names of stored spaces that are greater than `after`, in byte order.
  virtual Result<std::vector<std::string>> space_names(const std::string& /*after*/,
                                                       std::size_t /*count*/) {
    return make_error(ErrorCode::unsupported_version, "this storage cannot list its spaces");
  }
};

// What a core needs to page its durable spaces. A storage and its core share one cache.
struct PagedStorage {
  std::shared_ptr<CellStore> store;
  std::shared_ptr<CellCache> cache;
  std::function<void(std::size_t cells)> on_indexed = {};  // while a missing index is built
};

// While it exists, loading is neither limited nor counted: a log must be replayed, however much it
// loads.
class UnlimitedLoads {
 public:
  explicit UnlimitedLoads(CellCache& cache)
      : cache_(cache), limit_(cache.load_bytes_max), loaded_(cache.loaded_bytes) {
    cache.load_bytes_max = SIZE_MAX;
  }
  ~UnlimitedLoads() {
    cache_.load_bytes_max = limit_;
    cache_.loaded_bytes = loaded_;
  }
  UnlimitedLoads(const UnlimitedLoads&) = delete;
  UnlimitedLoads& operator=(const UnlimitedLoads&) = delete;

 private:
  CellCache& cache_;
  const std::size_t limit_;
  const std::size_t loaded_;
};

// Puts a StoredSpace together from what a storage holds, the same way for every engine: header,
// cells in any order, then log records in order. The first error is final.
class SpaceLoader {
 public:
  SpaceLoader(std::string name, ReplicaId replica, HybridTime last_time);
  Status header(std::string_view bytes);
  Status cell(std::string_view key, std::string_view bytes);
  Status record(RecordKind kind, std::string bytes);
  // What header and cells must amount to before the first record: call before that one.
  void expect_hash(const StateHash& hash) { expected_ = hash; }
  // Replaces header() and cell(): opens the space as a paged document. `header` is empty if there
  // is no checkpoint. If the cells have no index, it is built and stored through `storage`.
  // `verifies` loads and verifies all cells, provided that the cache has room.
  using WriteBatch = std::function<Status(const PersistBatch&)>;
  static Status refuse_to_index(const PersistBatch& batch);  // for a space that must have an index
  Status open_paged(std::string_view header, const PagedStorage& paged, const WriteBatch& storage,
                    bool verifies);
  Result<StoredSpace> finish();  // also checks the kernel's invariants that loading could break

 private:
  Status begin_log();
  StoredSpace space_;
  std::optional<StateHash> expected_;
  bool loaded_ = false;
};

// One store of one node. One thread at a time.
class Storage {
 public:
  virtual ~Storage() = default;
  // Everything that is durable. `corrupt` names the file and what is wrong; `unsupported_version` a
  // newer format.
  virtual Result<std::vector<StoredSpace>> load() = 0;
  // Atomic and, when it returns success, durable. On failure nothing of the batch is kept:
  // `disk_full` or `io`.
  virtual Status write(const PersistBatch& batch) = 0;
  // Leaves nothing of what was deleted where others might read it: on disks, overwritten and free
  // parts of files still have it. May take as long as writing everything anew.
  virtual Status scrub() { return {}; }
};

}  // namespace rejoin::node
