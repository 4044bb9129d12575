#include "storage/cell_reader.h"

#include <xxhash.h>

#include <algorithm>

#include "base/disk_waits.h"
#include "storage/sqlite/encrypting_vfs.h"

namespace rejoin::node::sqlite {

namespace {

constexpr std::size_t cached_block_bytes_max = 1u << 20;

}  // namespace

class CellReader::Source : public CellSource {
 public:
  Source(std::shared_ptr<CellReader> reader, std::string name, std::shared_ptr<Space> space)
      : reader_(std::move(reader)), name_(std::move(name)), space_(std::move(space)) {}

  Status scan(std::string_view from, const Visitor& visit) override {
    if (NoDiskWaits::is_active()) {
      Status scanned = scan_cached(from, visit);
      if (!scanned && scanned.error().code == ErrorCode::busy) NoDiskWaits::refuse();
      return scanned;
    }
    REJOIN_TRY_ASSIGN(const auto reading, reader_->connections_.begin_reading());
    if (!reader_->is_resolved(*space_)) {
      const ReaderConnections::Borrowed database(reader_->connections_);
      REJOIN_TRY(reader_->resolve(name_, *space_, *database));
    }
    return reader_->scan(*space_, from, visit, true);
  }

  Status scan_cached(std::string_view from, const Visitor& visit) override {
    const auto reading = reader_->connections_.try_reading();
    if (!reading || !reader_->is_resolved(*space_)) return not_cached();
    return reader_->scan(*space_, from, visit, false);
  }

 private:
  const std::shared_ptr<CellReader> reader_;
  const std::string name_;  // a space is resolved before it moves to another name
  const std::shared_ptr<Space> space_;
};

CellReader::CellReader(sqlite3_vfs* vfs, std::string directory, std::string database)
    : vfs_(vfs),
      cipher_(EncryptingVfs::cipher_in(vfs)),
      directory_(std::move(directory)),
      database_(std::move(database)),
      connections_(vfs_, database_) {}

void CellReader::close() {
  const auto exclusion = connections_.close();
  const std::lock_guard lock(mutex_);
  files_ = {};
  descriptors_ = {};
}

std::shared_ptr<CellSource> CellReader::cells_of(const std::string& space) {
  const std::lock_guard lock(mutex_);
  return std::make_shared<Source>(shared_from_this(), space, space_named(space));
}

std::size_t CellReader::index_bytes() const { return index_bytes_; }

// ---- Reading ----

// A cursor over a space's overlay, to which commits may add while it is used.
class CellReader::RecentCells {
 public:
  RecentCells(CellReader& reader, const Space& space, bool may_wait)
      : reader_(reader), space_(space), may_wait_(may_wait) {}

  // Returns the id of the space's row.
  Result<std::int64_t> seek(std::string_view from, bool is_inclusive) {
    const std::lock_guard lock(reader_.mutex_);
    if (space_.is_dropped)
      return make_error(ErrorCode::closed, "the stored space is closed", reader_.database_);
    const Overlay::Cells& cells = space_.overlay.cells();
    const auto next = is_inclusive ? cells.lower_bound(from) : cells.upper_bound(from);
    is_at_end_ = next == cells.end();
    if (!is_at_end_) std::tie(key_, location_) = *next;
    return space_.id;
  }
  bool is_at(std::string_view key) const { return !is_at_end_ && key_ == key; }

  // Visits the cells before `limit`. Returns false to end the scan.
  Result<bool> visit_before(std::optional<std::string_view> limit,
                            const CellSource::Visitor& visit) {
    while (!is_at_end_ && (!limit || key_ < *limit)) {
      if (location_.size != 0) {
        REJOIN_TRY_ASSIGN(const std::string bytes, may_wait_
                                                       ? reader_.read_recent(location_)
                                                       : reader_.read_recent_if_cached(location_));
        if (!visit(key_, bytes)) return false;
      }
      REJOIN_TRY(seek(key_, false));
    }
    return true;
  }

 private:
  CellReader& reader_;
  const Space& space_;
  const bool may_wait_;
  bool is_at_end_ = false;
  std::string key_;
  LogLocation location_;
};

Status CellReader::scan(const Space& space, std::string_view from, const CellSource::Visitor& visit,
                        bool may_wait) {
  RecentCells recent(*this, space, may_wait);
  REJOIN_TRY_ASSIGN(const std::int64_t id, recent.seek(from, true));
  for (std::string position(from); id != 0;) {
    REJOIN_TRY_ASSIGN(const auto block, block_with(id, position, may_wait));
    for (auto cell = std::ranges::lower_bound(block->cells, position, {},
                                              &std::pair<std::string, std::string>::first);
         cell != block->cells.end(); ++cell) {
      REJOIN_TRY_ASSIGN(const bool goes_on, recent.visit_before(cell->first, visit));
      if (!goes_on || (!recent.is_at(cell->first) && !visit(cell->first, cell->second))) return {};
    }
    const BlockEnd& end = block->end;
    if (!end) break;
    REJOIN_TRY_ASSIGN(const bool goes_on, recent.visit_before(end, visit));
    if (!goes_on) return {};
    position = *end;
  }
  return recent.visit_before(std::nullopt, visit);
}

Result<std::shared_ptr<const CellReader::Block>> CellReader::block_with(std::int64_t space,
                                                                        std::string_view key,
                                                                        bool may_wait) {
  std::unique_lock lock(mutex_);
  const auto cached = std::ranges::find_if(
      blocks_, [&](const auto& block) { return block->space == space && block->covers(key); });
  if (cached != blocks_.end()) {
    blocks_.splice(blocks_.begin(), blocks_, cached);
    return blocks_.front();
  }
  if (!may_wait) return not_cached();
  std::size_t bytes = 0;
  std::erase_if(
      blocks_, [&](const auto& block) { return (bytes += block->bytes) > cached_block_bytes_max; });
  lock.unlock();
  REJOIN_TRY_ASSIGN(Block block, read_covering_block(space, key));
  lock.lock();
  return blocks_.emplace_front(std::make_shared<const Block>(std::move(block)));
}

Result<CellReader::Block> CellReader::read_covering_block(std::int64_t space,
                                                          std::string_view key) {
  const ReaderConnections::Borrowed database(connections_);
  REJOIN_TRY_ASSIGN(Statement* const select, database->select_block());
  Connection& connection = database->connection();
  REJOIN_TRY_ASSIGN(const bool is_found, select->bind(1, space).bind_blob(2, key).step());
  if (!is_found) return missing_block(connection, space, key);
  Block block{select->integer(0), std::string(select->bytes(1)), {}, {}, 16u << 10};
  Result<BlockEnd> end =
      read_block(connection, *select, [&](std::string_view cell, std::string_view bytes) {
        block.cells.emplace_back(cell, bytes);
        block.bytes += sizeof(block.cells.back()) + cell.size() + bytes.size();
        return Status();
      });
  select->reset();
  if (!end) return std::move(end).error();
  block.end = *std::move(end);
  if (block.space != space || !block.covers(key)) return missing_block(connection, space, key);
  return block;
}

struct CellReader::StoredRange {
  SealedBatch::Range stored;
  std::uint64_t checksum = 0;
  std::optional<SealedBatch> batch = {};
  SealedBatch::Range in_batch = {};

  // Nothing if the stored bytes are damaged.
  std::optional<std::string> cell_in(std::string bytes) const {
    std::optional<std::string> cell = batch ? batch->open(in_batch, bytes) : std::move(bytes);
    if (cell && XXH3_64bits(cell->data(), cell->size()) != checksum) cell.reset();
    return cell;
  }
};

CellReader::StoredRange CellReader::stored_range(const LogLocation& location) const {
  const auto& batches = batches_[location.file];
  const auto next =
      std::ranges::upper_bound(batches, location.offset, {}, &SealedBatch::Range::offset);
  if (next == batches.begin()) return {{location.offset, location.size}, location.checksum};
  const auto [start, plain_bytes] = *std::prev(next);
  const SealedBatch batch(*cipher_, location.commit, plain_bytes);
  const SealedBatch::Range in_batch{location.offset - start, location.size};
  const SealedBatch::Range chunks = batch.chunks_of(in_batch);
  return {{start + chunks.offset, chunks.size}, location.checksum, batch, in_batch};
}

Result<std::string> CellReader::read_recent(const LogLocation& location) {
  const auto path = [&] { return commits_path(directory_, location.file); };
  std::unique_lock lock(mutex_);
  std::unique_ptr<File>& opened = files_[location.file];
  if (!opened) {
    REJOIN_TRY_ASSIGN(opened, File::open_to_read(vfs_, path()));
  }
  File* const file = opened.get();
  const StoredRange range = stored_range(location);
  lock.unlock();
  REJOIN_TRY_ASSIGN(std::string bytes,
                    file ? file->read(range.stored.offset, range.stored.size) : std::string());
  if (auto cell = range.cell_in(std::move(bytes))) return *std::move(cell);
  return make_error(ErrorCode::corrupt,
                    "the store is damaged: a part of commit " + std::to_string(location.commit) +
                        " fails its checksum",
                    path());
}

// A cell that fails its checksum counts as not cached, and read_recent() then reports it.
Result<std::string> CellReader::read_recent_if_cached(const LogLocation& location) {
  if (!has_real_files(vfs_)) return read_recent(location);
  std::unique_lock lock(mutex_);
  Descriptor& file = descriptors_[location.file];
  if (file.get() < 0) file = platform::open_to_read(commits_path(directory_, location.file));
  if (file.get() < 0) return not_cached();
  const StoredRange range = stored_range(location);
  lock.unlock();
  std::optional<std::string> bytes =
      platform::read_if_cached(file, range.stored.offset, range.stored.size);
  if (bytes) bytes = range.cell_in(*std::move(bytes));
  if (!bytes) return not_cached();
  return *std::move(bytes);
}

}  // namespace rejoin::node::sqlite
