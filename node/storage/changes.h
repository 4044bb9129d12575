// What commits since a snapshot change in it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "storage/commits.h"
#include "storage/snapshot/scan.h"
#include "store/storage.h"

namespace rejoin::node::sqlite {

// Appends the bytes of a batch (docs/internals/formats.md).
void append_changes(std::string& out, const PersistBatch& batch);

// Receives the parts of a batch in the order in which they apply.
class BatchVisitor {
 public:
  virtual ~BatchVisitor() = default;
  virtual void dropped(std::string_view space) = 0;
  virtual void moved(std::string_view from, std::string_view to) = 0;
  virtual void replica(std::string_view space, const ReplicaId& replica, HybridTime last_time) = 0;
  virtual void records(std::string_view /*space*/, std::string_view /*records*/) {}
  virtual void checkpoint(std::string_view /*space*/, HybridTime /*last_time*/,
                          const std::optional<StateHash>& /*hash*/, std::string_view /*header*/) {}
  virtual void cell(std::string_view space, std::string_view key, std::string_view bytes) = 0;
};

// False for bytes that are not a batch.
bool read_changes(std::string_view batch, BatchVisitor& visitor);

// What many batches come to.
class Changes : BatchVisitor {
 public:
  using Cells = std::map<std::string_view, std::string_view>;  // an empty value deletes the cell
  struct Space {
    std::size_t number = 0;             // in the order in which they came
    std::optional<std::string> origin;  // the name of the snapshot's row that it continues
    std::optional<ReplicaId> replica;
    std::optional<HybridTime> last_time;  // of the last checkpoint
    HybridTime last_time_min;
    bool has_checkpoint = false;  // then what follows is its, and the log before it is gone
    std::optional<StateHash> hash;
    std::string header;
    Cells cells;
    std::string records;  // as in the table `log`

    void apply_to(SpaceRow& row) const;
  };

  // False for bytes that are none of a batch. They must outlive this: cells are not copied.
  bool add(std::string_view batch) { return read_changes(batch, *this); }
  const std::map<std::string, Space, std::less<>>& spaces() const { return spaces_; }

  // The names of the snapshot's rows that these changes replace or drop, if they exist.
  std::set<std::string_view> affected_names() const;

 private:
  friend class ChangedRows;

  Space& at(std::string_view name);
  void dropped(std::string_view space) override;
  void moved(std::string_view from, std::string_view to) override;
  void replica(std::string_view space, const ReplicaId& replica, HybridTime last_time) override;
  void records(std::string_view space, std::string_view records) override;
  void checkpoint(std::string_view space, HybridTime last_time,
                  const std::optional<StateHash>& hash, std::string_view header) override;
  void cell(std::string_view space, std::string_view key, std::string_view bytes) override;

  std::map<std::string, Space, std::less<>> spaces_;
  std::set<std::string, std::less<>> vacated_;  // names that no longer mean the snapshot's rows
  std::size_t next_number_ = 0;
};

// Applies changes to the rows of a snapshot, one at a time. The sums of their cells are unchanged.
class ChangedRows {
 public:
  struct Row {
    SpaceRow row;
    const Changes::Space* changes = nullptr;  // null: none
    bool is_dropped = false;
  };

  explicit ChangedRows(const Changes& changes);
  Row apply_to(SpaceRow stored);
  // After all affected rows: the new ones, with the ids that follow `last_id`. `path` is for
  // errors.
  Result<std::vector<Row>> added(std::int64_t last_id, const std::string& path) const;

 private:
  using Named = const std::pair<const std::string, Changes::Space>*;
  static Row changed(SpaceRow row, Named named);

  const Changes& changes_;
  std::map<std::string_view, Named> by_origin_;
  std::map<std::size_t, Named> added_;  // in the order in which they were created
};

// A scan of a snapshot through it shows the snapshot with the changes in it.
class ChangedVisitor : public ScanVisitor {
 public:
  // `path`: of the snapshot, for errors.
  ChangedVisitor(const Changes& changes, ScanVisitor& to, std::string path)
      : rows_(changes), to_(to), path_(std::move(path)) {}

  Status space(const SpaceRow& row) override;
  Status cell(std::int64_t space, std::string_view key, std::string_view bytes) override;
  Status record(std::int64_t space, RecordKind kind, std::string_view bytes) override;
  Status end() override;

 private:
  struct ChangedSpace {
    std::int64_t id;
    const Changes::Space* changes;
    std::map<std::string_view, std::string_view>::const_iterator next_cell;
  };
  Status hand_out(const ChangedRows::Row& row);
  Status all_spaces();
  Status changed_cells(std::int64_t space, std::string_view key, bool* is_replaced);
  Status all_cells();

  ChangedRows rows_;
  ScanVisitor& to_;
  const std::string path_;
  std::vector<ChangedSpace> changed_;  // by id
  std::size_t at_ = 0;                 // the first whose cells are not all handed out
  std::int64_t last_id_ = 0;
  std::set<std::int64_t> dropped_;
  bool has_all_spaces_ = false;
  bool has_all_cells_ = false;
};

// `found` must outlive the result. `connection` is for error messages.
Result<Changes> changes_of(const Connection& connection, const FoundCommits& found);
// Reads a snapshot with the commits that were found beside it.
Status scan_changed(Connection& connection, const FoundCommits& found, ScanVisitor& visitor,
                    Scan what = Scan::everything);

}  // namespace rejoin::node::sqlite
