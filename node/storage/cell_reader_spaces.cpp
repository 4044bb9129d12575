// The part of CellReader that tracks which spaces exist, and what commits have changed in them.
#include <xxhash.h>

#include <algorithm>
#include <utility>

#include "storage/cell_reader.h"
#include "storage/changes.h"
#include "storage/snapshot/scan.h"

namespace rejoin::node::sqlite {
namespace {

constexpr std::size_t unused_spaces_min = 64;  // that justify a sweep
constexpr std::size_t trimmed_spaces_per_pause = 256;

// Outside a transaction, SQLite locks the file and checks it for changes at each statement.
class ReadTransaction {
 public:
  explicit ReadTransaction(Connection& connection) {
    if (!connection.in_transaction() && connection.execute("BEGIN")) connection_ = &connection;
  }
  ~ReadTransaction() {
    if (connection_ != nullptr) (void)connection_->execute("ROLLBACK");
  }
  ReadTransaction(const ReadTransaction&) = delete;
  ReadTransaction& operator=(const ReadTransaction&) = delete;

 private:
  Connection* connection_ = nullptr;
};

SpaceNames names_in(const PersistBatch& batch) {
  SpaceNames names(batch.dropped.begin(), batch.dropped.end());
  for (const MoveRecord& move : batch.moved) names.insert({move.from, move.to});
  for (const SpaceRecord& record : batch.spaces) names.insert(record.space);
  const std::string* previous = nullptr;  // most records follow one of the same space
  for (const LogRecord& record : batch.log) {
    if (previous == nullptr || *previous != record.space) names.insert(record.space);
    previous = &record.space;
  }
  for (const CheckpointRecord& record : batch.checkpoints) names.insert(record.space);
  for (const CellsRecord& record : batch.cells) names.insert(record.space);
  return names;
}

Result<std::optional<SpaceRow>> row_named(std::string_view name, ReaderConnection& database) {
  REJOIN_TRY_ASSIGN(RowReader* const rows, database.rows());
  return rows->space_named(name);
}

}  // namespace

class CellReader::CommitIndexer : public BatchVisitor {
 public:
  CommitIndexer(CellReader& reader, std::string_view batch, const LogLocation& start,
                ReaderConnection* database)
      : reader_(reader), batch_(batch), start_(start), database_(database) {}

  const Status& status() const { return status_; }

  void dropped(std::string_view name) override { discard(*vacate(name)); }

  void moved(std::string_view from, std::string_view to) override {
    std::shared_ptr<Space> space = vacate(from);
    space->exists = true;
    note_catalog(to);
    discard(*std::exchange(changed(to), std::move(space)));
  }

  void replica(std::string_view name, const ReplicaId& replica, HybridTime last_time) override {
    Space& space = *changed(name);
    space.exists = true;
    note_catalog(name);
    space.overlay.put_replica(start_.commit, replica, last_time);
  }

  void records(std::string_view name, std::string_view records) override {
    changed(name)->overlay.add_records(location_of(records), reader_.used_);
  }

  void checkpoint(std::string_view name, HybridTime last_time, const std::optional<StateHash>& hash,
                  std::string_view header) override {
    changed(name)->overlay.put_checkpoint(location_of(header), last_time, hash, reader_.used_);
  }

  void cell(std::string_view name, std::string_view key, std::string_view bytes) override {
    changed(name)->overlay.put_cell(key, location_of(bytes), reader_.used_);
  }

 private:
  LogLocation location_of(std::string_view bytes) const {
    LogLocation location = start_;
    location.offset += bytes.empty() ? 0 : static_cast<std::size_t>(bytes.data() - batch_.data());
    location.size = bytes.size();
    location.checksum = XXH3_64bits(bytes.data(), bytes.size());
    return location;
  }

  std::shared_ptr<Space>& changed(std::string_view name) {
    std::shared_ptr<Space>& space = reader_.space_named(name);
    if (status_ && !space->is_resolved) {
      REJOIN_ASSERT(database_ != nullptr);
      const auto row = row_named(name, *database_);
      status_ = row;
      if (row) set_resolved(*space, *row);
    }
    reader_.mark_changed(*space, start_.commit);
    return space;
  }

  void note_catalog(std::string_view name) {
    if (name == catalog_space) reader_.has_all_names_ = false;
  }

  // Leaves a tombstone, which hides the row until a snapshot has removed or renamed it.
  std::shared_ptr<Space> vacate(std::string_view name) {
    auto tombstone = std::make_shared<Space>();
    tombstone->is_resolved = true;
    reader_.mark_changed(*tombstone, start_.commit);
    return std::exchange(changed(name), std::move(tombstone));
  }

  void discard(Space& space) {
    space.is_dropped = true;
    space.overlay.trim(INT64_MAX, 0, reader_.used_);
    reader_.log_sizes_.erase(space.id);
    --reader_.changed_spaces_;
  }

  CellReader& reader_;
  const std::string_view batch_;
  const LogLocation start_;
  ReaderConnection* const database_;
  Status status_;
};

// ---- Names ----

Status CellReader::open(const FoundCommits& found) {
  const auto exclusion = connections_.exclude_readers();
  const ReaderConnections::Borrowed database(connections_);
  REJOIN_TRY_ASSIGN(const std::int64_t snapshot_commits, read_snapshot(*database));
  return replay(found, snapshot_commits, *database);
}

// Returns the number of its last commit.
Result<std::int64_t> CellReader::read_snapshot(ReaderConnection& database) {
  const std::lock_guard lock(mutex_);
  const auto rows = database.rows();
  if (!rows) return rows.error();
  const auto root = read_root(database.connection());
  if (!root) return root.error();
  auto sizes = (*rows)->log_sizes(*root);
  if (!sizes) return std::move(sizes).error();
  log_sizes_ = *std::move(sizes);
  has_all_names_ = true;
  if ((*rows)->has_indexes()) {
    REJOIN_TRY_ASSIGN(const auto catalog, (*rows)->space_named(catalog_space));
    has_all_names_ = !catalog;
  }
  const auto add = [&](const SpaceRow& row) {
    Space& space = *space_named(row.name);
    space.id = row.id;
    space.exists = true;
    return Status();
  };
  if (has_all_names_) REJOIN_TRY((*rows)->for_each_space(*root, add));
  return root->commits;
}

std::shared_ptr<CellReader::Space>& CellReader::space_named(std::string_view name) {
  if (const auto found = spaces_.find(name); found != spaces_.end()) return found->second;
  if (spaces_.size() >= sweep_at_) sweep();
  auto space = std::make_shared<Space>();
  space->is_resolved = has_all_names_;
  return spaces_.emplace(name, std::move(space)).first->second;
}

bool CellReader::is_unused(const std::shared_ptr<Space>& space) const {
  return space.use_count() == 1 && space->last_commit == 0 && !(has_all_names_ && space->exists);
}

// A source does not remove its entry, because its destructor would have to wait for the lock.
void CellReader::sweep() {
  std::erase_if(spaces_, [&](const Spaces::value_type& entry) { return is_unused(entry.second); });
  sweep_at_ = spaces_.size() + spaces_.size() / 4 + unused_spaces_min;
}

void CellReader::set_resolved(Space& space, const std::optional<SpaceRow>& row) {
  space.id = row ? row->id : 0;
  space.exists = row.has_value();
  space.is_resolved = true;
}

bool CellReader::is_resolved(const Space& space) const {
  const std::lock_guard lock(mutex_);
  return space.is_resolved;
}

// Another thread may resolve it meanwhile, and a commit may then change it.
Status CellReader::resolve(std::string_view name, Space& space, ReaderConnection& database) {
  if (is_resolved(space)) return {};
  REJOIN_TRY_ASSIGN(const std::optional<SpaceRow> row, row_named(name, database));
  const std::lock_guard lock(mutex_);
  if (!space.is_resolved) set_resolved(space, row);
  return {};
}

Result<std::shared_ptr<CellReader::Space>> CellReader::find_resolved(std::string_view name) {
  std::unique_lock lock(mutex_);
  std::shared_ptr<Space> space = space_named(name);
  if (space->is_resolved) return space;
  lock.unlock();
  REJOIN_TRY_ASSIGN(const auto reading, connections_.begin_reading());
  const ReaderConnections::Borrowed database(connections_);
  REJOIN_TRY(resolve(name, *space, *database));
  return space;
}

Result<SpaceNames> CellReader::existing(SpaceNames names, std::int64_t commit) {
  for (auto name = names.begin(); name != names.end();) {
    REJOIN_TRY_ASSIGN(const std::shared_ptr<Space> space, find_resolved(*name));
    const std::lock_guard lock(mutex_);
    if (commit != 0) mark_changed(*space, commit);
    name = space->exists ? std::next(name) : names.erase(name);
  }
  return names;
}

Result<std::vector<std::string>> CellReader::names_after(const std::string& after,
                                                         std::size_t count) {
  REJOIN_TRY_ASSIGN(const auto reading, connections_.begin_reading());
  const ReaderConnections::Borrowed database(connections_);
  REJOIN_TRY_ASSIGN(RowReader* const rows, database->rows());
  const ReadTransaction transaction(database->connection());
  std::vector<std::string> names;
  auto stored = has_all_names_ ? std::optional<SpaceRow>() : rows->space_after(after);
  for (std::string name = after; stored && names.size() < count;) {
    const std::optional<SpaceRow>& row = *stored;
    std::unique_lock lock(mutex_);
    const auto entry = spaces_.upper_bound(name);
    if (!row && entry == spaces_.end()) break;
    const bool has_entry = entry != spaces_.end() && (!row || entry->first <= row->name);
    name = row && !has_entry ? row->name : entry->first;
    const bool has_row = row && row->name == name;
    const bool exists = has_entry && entry->second->is_resolved ? entry->second->exists : has_row;
    lock.unlock();
    if (exists && !is_auxiliary_name(name)) names.push_back(name);
    if (has_row) stored = rows->space_after(name);
  }
  if (!stored) return std::move(stored).error();
  return names;
}

// ---- Rows ----

// No commit changes the space meanwhile (CellStore::load_space).
Result<std::optional<SpaceWithLog>> CellReader::read_with_log(const std::string& name) {
  REJOIN_TRY_ASSIGN(const auto reading, connections_.begin_reading());
  const ReaderConnections::Borrowed database(connections_);
  REJOIN_TRY_ASSIGN(Connection* const connection, database->open());
  const ReadTransaction transaction(*connection);
  std::unique_lock lock(mutex_);
  const std::shared_ptr<Space> space = space_named(name);
  lock.unlock();
  REJOIN_TRY(resolve(name, *space, *database));

  lock.lock();
  if (!space->exists) return std::optional<SpaceWithLog>();
  const std::int64_t id = space->id;
  std::optional<LogLocation> recent_header;
  if (const LogLocation* header = space->overlay.header()) recent_header = *header;
  const std::vector<LogLocation> recent_records = space->overlay.records();
  lock.unlock();

  SpaceWithLog out;
  if (id != 0) REJOIN_TRY(read_stored(id, !recent_header, *database, out));
  if (recent_header) {
    REJOIN_TRY_ASSIGN(out.row.header, read_recent(*recent_header));
  }
  for (const LogLocation& location : recent_records) {
    REJOIN_TRY_ASSIGN(const std::string records, read_recent(location));
    out.records += records;
  }
  out.row.name = name;
  lock.lock();
  space->overlay.apply_to(out.row);
  return std::optional(std::move(out));
}

Status CellReader::read_stored(std::int64_t id, bool with_log, ReaderConnection& database,
                               SpaceWithLog& out) {
  REJOIN_TRY_ASSIGN(RowReader* const rows, database.rows());
  REJOIN_TRY_ASSIGN(std::optional<SpaceRow> row, rows->space_from(id));
  const Connection& connection = database.connection();
  if (!row || row->id != id) {
    return connection.corrupt("row " + std::to_string(id) + " of its spaces table is missing");
  }
  out.row = *std::move(row);
  std::unique_lock lock(mutex_);
  const auto known = log_sizes_.find(id);
  if (!with_log || known == log_sizes_.end()) return {};
  const std::size_t size = known->second;
  lock.unlock();
  REJOIN_TRY_ASSIGN(out.records, rows->log_of(id));
  if (out.records.size() < size)
    return connection.corrupt("log rows of space " + out.row.name + " are missing");
  // An update may already have appended records that the overlay still has.
  out.records.resize(size);
  return {};
}

// ---- Commits ----

void CellReader::mark_changed(Space& space, std::int64_t commit) {
  if (std::exchange(space.last_commit, commit) == 0) ++changed_spaces_;
}

void CellReader::publish_sizes() {
  index_bytes_ = used_.all;
  deleted_index_bytes_ = used_.deleted;
}

Result<SpaceNames> CellReader::expect_commit(std::int64_t number, const PersistBatch& batch) {
  return existing(names_in(batch), number);
}

Status CellReader::add_commit(std::int64_t number, std::string_view batch, std::size_t file,
                              std::size_t offset) {
  return add_commit(batch, {number, file, offset}, nullptr);
}

Status CellReader::add_commit(std::string_view batch, const LogLocation& start,
                              ReaderConnection* database) {
  const std::lock_guard lock(mutex_);
  if (cipher_ != nullptr) {
    auto& batches = batches_[start.file];
    while (!batches.empty() && batches.back().offset >= start.offset) batches.pop_back();
    batches.push_back({start.offset, batch.size()});
  }
  CommitIndexer indexer(*this, batch, start, database);
  const bool is_parsed = read_changes(batch, indexer);
  publish_sizes();
  if (is_parsed) return indexer.status();
  return make_error(
      ErrorCode::corrupt,
      "the store is damaged: commit " + std::to_string(start.commit) + " cannot be parsed",
      database_);
}

Status CellReader::replay(const FoundCommits& found, std::int64_t snapshot_commits,
                          ReaderConnection& database) {
  const ReadTransaction transaction(database.connection());
  for (const auto& [position, batch] : found.commits) {
    if (position.commits <= snapshot_commits) continue;
    const auto offset_in = [data = batch.data()](const std::string& file) {
      return reinterpret_cast<std::uintptr_t>(data) - reinterpret_cast<std::uintptr_t>(file.data());
    };
    const std::size_t file = offset_in(found.contents[0]) < found.contents[0].size() ? 0 : 1;
    REJOIN_TRY(
        add_commit(batch, {position.commits, file, offset_in(found.contents[file])}, &database));
  }
  return {};
}

// ---- Snapshots ----

void CellReader::begin_snapshot() {
  const std::lock_guard lock(mutex_);
  unnumbered_.clear();
  for (const auto& [name, space] : spaces_) {
    if (space->exists && space->id == 0) unnumbered_.emplace_hint(unnumbered_.end(), name, space);
  }
}

// Readers go on meanwhile, because the overlay has all changes until it is trimmed.
Status CellReader::number_new_spaces() {
  REJOIN_TRY_ASSIGN(const auto reading, connections_.begin_reading());
  const ReaderConnections::Borrowed database(connections_);
  REJOIN_TRY_ASSIGN(RowReader* const rows, database->rows());
  REJOIN_TRY_ASSIGN(const auto root, read_root(database->connection()));
  std::set<std::string_view> names;
  for (const auto& [name, space] : unnumbered_) names.insert(names.end(), name);
  REJOIN_TRY_ASSIGN(const auto added, rows->spaces_named(names, root, [] {}));
  if (added.size() != names.size()) return database->connection().corrupt("a new space has no row");
  const std::lock_guard lock(mutex_);
  for (const SpaceRow& row : added) unnumbered_.at(row.name)->id = row.id;
  unnumbered_.clear();
  return {};
}

Status CellReader::end_snapshot(std::int64_t number) {
  std::vector<std::shared_ptr<Space>> changed;
  {
    const auto exclusion = connections_.exclude_readers();  // the file may have been replaced
    const std::lock_guard lock(mutex_);
    blocks_.clear();
    for (const auto& [name, space] : spaces_) {
      if (space->last_commit != 0) changed.push_back(space);
    }
  }
  REJOIN_TRY(number_new_spaces());
  // Commits can move and drop spaces at any time.
  do {
    const auto exclusion = connections_.exclude_readers();
    const std::lock_guard lock(mutex_);
    for (std::size_t i = 0; i < trimmed_spaces_per_pause && !changed.empty(); ++i) {
      if (!changed.back()->is_dropped) trim(*changed.back(), number);
      changed.pop_back();
    }
    publish_sizes();
    if (changed.empty()) sweep();
  } while (!changed.empty());
  return {};
}

void CellReader::trim(Space& space, std::int64_t number) {
  const auto known = log_sizes_.extract(space.id);
  const std::size_t size = space.overlay.trim(number, known ? known.mapped() : 0, used_);
  if (size != 0) log_sizes_.emplace(space.id, size);
  if (space.last_commit > number) return;
  space.last_commit = 0;
  --changed_spaces_;
}

}  // namespace rejoin::node::sqlite
