#include "storage/cell_reader.h"

#include <xxhash.h>

#include <algorithm>
#include <thread>

#include "storage/sqlite/deferring_vfs.h"

namespace rejoin::node::sqlite {

namespace {

constexpr std::size_t cached_block_bytes_max = 1u << 20;

Error not_cached() { return make_error(ErrorCode::busy, "not cached"); }

}  // namespace

class CellReader::Source : public CellSource {
 public:
  Source(std::shared_ptr<CellReader> reader, std::string name, std::shared_ptr<Space> space)
      : reader_(std::move(reader)), name_(std::move(name)), space_(std::move(space)) {}

  Status scan(std::string_view from, const Visitor& visit) override {
    const auto lock = reader_->lock_to_read();
    const Status resolved = reader_->resolve(name_, *space_);
    return resolved ? reader_->scan(*space_, from, visit, true) : resolved;
  }

  Status scan_cached(std::string_view from, const Visitor& visit) override {
    const std::unique_lock lock(reader_->mutex_, std::try_to_lock);
    return lock && space_->is_resolved ? reader_->scan(*space_, from, visit, false) : not_cached();
  }

 private:
  const std::shared_ptr<CellReader> reader_;
  const std::string name_;  // a space is resolved before it moves to another name
  const std::shared_ptr<Space> space_;
};

CellReader::CellReader(sqlite3_vfs* vfs, std::string directory, std::string database)
    : vfs_(vfs), directory_(std::move(directory)), database_(std::move(database)) {}

CellReader::~CellReader() { disconnect(); }

std::unique_lock<std::mutex> CellReader::lock_to_read() {
  ++waiting_;
  std::unique_lock lock(mutex_);
  --waiting_;
  return lock;
}

void CellReader::yield_to_readers(std::unique_lock<std::mutex>& lock) {
  if (waiting_ == 0) return;
  lock.unlock();
  while (waiting_ > 0) std::this_thread::yield();
  lock = lock_to_read();
}

Status CellReader::connect(sqlite3_vfs* vfs) {
  if (is_closed_) return make_error(ErrorCode::closed, "the store is closed", database_);
  if (connection_) return {};
  auto opened = open_without_journal(vfs, database_);
  if (!opened) return std::move(opened).error();
  connection_ = *std::move(opened);
  return {};
}

Result<RowReader*> CellReader::row_reader() {
  if (auto status = connect(); !status) return std::move(status).error();
  if (rows_) return &*rows_;
  auto prepared = RowReader::prepare(*connection_);
  if (!prepared) return std::move(prepared).error();
  return &rows_.emplace(*std::move(prepared));
}

void CellReader::disconnect() {
  rows_.reset();
  select_.reset();
  connection_.reset();
}

void CellReader::close() {
  const auto lock = lock_to_read();
  is_closed_ = true;
  disconnect();
  files_ = {};
}

std::shared_ptr<CellSource> CellReader::cells_of(const std::string& space) {
  const auto lock = lock_to_read();
  return std::make_shared<Source>(shared_from_this(), space, space_named(space));
}

std::size_t CellReader::index_bytes() const { return index_bytes_; }

Status CellReader::with_database(const Use& use) {
  std::unique_lock lock(mutex_);
  disconnect();
  if (auto status = connect(); !status) return status;
  Status status = use(*connection_, [&](const std::function<void()>& work) {
    lock.unlock();
    work();
    while (waiting_ > 0) std::this_thread::yield();
    lock.lock();
  });
  disconnect();  // rolls back what `use` has left unfinished
  return status;
}

Status CellReader::with_deferred_writes(const Use& use) {
  DeferringVfs deferring(vfs_, database_);
  std::unique_lock lock(mutex_);
  disconnect();
  REJOIN_TRY(connect(deferring.get()));
  deferring.begin();
  Status flushed;
  const auto let_readers_in = [&](const std::function<void()>& work) {
    lock.unlock();
    flushed = deferring.flush();
    work();
    while (waiting_ > 0) std::this_thread::yield();
    lock.lock();
  };
  const Status status = use(*connection_, let_readers_in);
  let_readers_in([] {});
  deferring.abandon();
  disconnect();
  if (flushed && status) return {};
  (void)connect();  // rolls back now; a later read would try again
  return flushed ? status : flushed;
}

// ---- Reading ----

Status CellReader::scan(const Space& space, std::string_view from, const CellSource::Visitor& visit,
                        bool may_wait) {
  if (is_closed_ || space.is_dropped) {
    return make_error(ErrorCode::closed, "the stored space is closed", database_);
  }
  const Overlay::Cells& changed = space.overlay.cells();
  auto recent = changed.lower_bound(from);
  Status status;
  // Visits the recent cells before `limit`. Returns false to end the scan.
  const auto visit_recent = [&](std::optional<std::string_view> limit) {
    for (; recent != changed.end() && (!limit || recent->first < *limit); ++recent) {
      if (recent->second.size == 0) continue;
      const Result<std::string> bytes = read_recent(recent->second);
      status = bytes;
      if (!bytes || !visit(recent->first, *bytes)) return false;
    }
    return true;
  };

  for (std::string position(from); space.id != 0;) {
    const Result<const Block*> found = block_with(space.id, position, may_wait);
    if (!found) return found.error();
    const Block& block = **found;
    for (auto cell = std::ranges::lower_bound(block.cells, position, {},
                                              &std::pair<std::string, std::string>::first);
         cell != block.cells.end(); ++cell) {
      if (!visit_recent(cell->first)) return status;
      const bool is_replaced = recent != changed.end() && recent->first == cell->first;
      if (!is_replaced && !visit(cell->first, cell->second)) return {};
    }
    if (!block.end) break;
    if (!visit_recent(block.end)) return status;

    position = *block.end;
  }
  visit_recent(std::nullopt);
  return status;
}

Result<const CellReader::Block*> CellReader::block_with(std::int64_t space, std::string_view key,
                                                        bool may_wait) {
  const auto cached = std::ranges::find_if(
      blocks_, [&](const Block& block) { return block.space == space && block.covers(key); });
  if (cached != blocks_.end()) {
    blocks_.splice(blocks_.begin(), blocks_, cached);
    return &blocks_.front();
  }
  if (!may_wait) return not_cached();
  std::size_t bytes = 0;
  std::erase_if(
      blocks_, [&](const Block& block) { return (bytes += block.bytes) > cached_block_bytes_max; });
  Result<Block> block = read_covering_block(space, key);
  if (!block) return std::move(block).error();
  return &blocks_.emplace_front(*std::move(block));
}

Result<CellReader::Block> CellReader::read_covering_block(std::int64_t space,
                                                          std::string_view key) {
  if (auto status = connect(); !status) return std::move(status).error();
  if (!select_) {
    auto prepared = connection_->prepare((std::string(select_blocks) + covering_block).c_str());
    if (!prepared) return std::move(prepared).error();
    select_ = *std::move(prepared);
  }
  const Result<bool> found = select_->bind(1, space).bind_blob(2, key).step();
  if (!found) return found.error();
  if (!*found) return missing_block(*connection_, space, key);
  Block block{select_->integer(0), std::string(select_->bytes(1)), {}, {}, 16u << 10};
  Result<BlockEnd> end =
      read_block(*connection_, *select_, [&](std::string_view cell, std::string_view bytes) {
        block.cells.emplace_back(cell, bytes);
        block.bytes += sizeof(block.cells.back()) + cell.size() + bytes.size();
        return Status();
      });
  select_->reset();
  if (!end) return std::move(end).error();
  block.end = *std::move(end);
  if (block.space != space || !block.covers(key)) return missing_block(*connection_, space, key);
  return block;
}

Result<std::string> CellReader::read_recent(const LogLocation& location) {
  std::unique_ptr<File>& file = files_[location.file];
  const std::string path = commits_path(directory_, location.file);
  if (!file) {
    auto opened = File::open_to_read(vfs_, path);
    if (!opened) return std::move(opened).error();
    file = *std::move(opened);
  }
  Result<std::string> bytes = file ? file->read(location.offset, location.size) : std::string();
  if (!bytes || XXH3_64bits(bytes->data(), bytes->size()) == location.checksum) return bytes;
  return make_error(ErrorCode::corrupt,
                    "the store is damaged: a part of commit " + std::to_string(location.commit) +
                        " fails its checksum",
                    path);
}

}  // namespace rejoin::node::sqlite
