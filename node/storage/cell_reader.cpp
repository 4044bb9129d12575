#include "storage/cell_reader.h"

#include <xxhash.h>

#include <algorithm>
#include <thread>

#include "storage/changes.h"
#include "storage/snapshot/scan.h"

namespace rejoin::node::sqlite {

namespace {

constexpr std::size_t cached_block_bytes_max = 1u << 20;
constexpr std::size_t location_overhead_bytes = 128;

std::size_t entry_bytes(std::string_view key) { return location_overhead_bytes + key.size(); }

Error not_cached() { return make_error(ErrorCode::busy, "not cached"); }

}  // namespace

class CellReader::Source : public CellSource {
 public:
  Source(std::shared_ptr<CellReader> reader, std::shared_ptr<Space> space)
      : reader_(std::move(reader)), space_(std::move(space)) {}

  Status scan(std::string_view from, const Visitor& visit) override {
    const auto lock = reader_->lock_to_read();
    return reader_->scan(*space_, from, visit, true);
  }

  Status scan_cached(std::string_view from, const Visitor& visit) override {
    const std::unique_lock lock(reader_->mutex_, std::try_to_lock);
    return lock ? reader_->scan(*space_, from, visit, false) : not_cached();
  }

 private:
  const std::shared_ptr<CellReader> reader_;
  const std::shared_ptr<Space> space_;
};

class CellReader::CommitIndexer : public BatchVisitor {
 public:
  CommitIndexer(CellReader& reader, std::string_view batch, const Location& start)
      : reader_(reader), batch_(batch), start_(start) {}

  void dropped(std::string_view space) override { reader_.drop(space); }

  void moved(std::string_view from, std::string_view to) override {
    std::shared_ptr<Space> space = reader_.space_named(from);
    reader_.spaces_.erase(std::string(from));
    reader_.drop(to);
    reader_.spaces_.emplace(to, std::move(space));
  }

  void replica(std::string_view space, const ReplicaId& /*replica*/,
               HybridTime /*last_time*/) override {
    reader_.space_named(space);
  }

  void cell(std::string_view space, std::string_view key, std::string_view bytes) override {
    Location location = start_;
    location.offset += bytes.empty() ? 0 : static_cast<std::size_t>(bytes.data() - batch_.data());
    location.size = bytes.size();
    location.checksum = XXH3_64bits(bytes.data(), bytes.size());
    const auto [entry, is_new] = reader_.space_named(space)->recent.try_emplace(std::string(key));
    if (is_new) reader_.index_bytes_ += entry_bytes(key);
    if (!is_new && entry->second.size == 0) reader_.deleted_index_bytes_ -= entry_bytes(key);
    if (bytes.empty()) reader_.deleted_index_bytes_ += entry_bytes(key);
    entry->second = location;
  }

 private:
  CellReader& reader_;
  const std::string_view batch_;
  const Location start_;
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

Status CellReader::connect() {
  if (is_closed_) return make_error(ErrorCode::closed, "the store is closed", database_);
  if (connection_) return {};
  auto opened = open_without_journal(vfs_, database_);
  if (!opened) return std::move(opened).error();
  connection_ = *std::move(opened);
  return {};
}

void CellReader::disconnect() {
  select_.reset();
  connection_.reset();
}

void CellReader::close() {
  const auto lock = lock_to_read();
  is_closed_ = true;
  disconnect();
  files_ = {};
}

// ---- Spaces and commits ----

Status CellReader::open() {
  const auto lock = lock_to_read();
  if (auto status = connect(); !status) return status;
  const auto root = read_root(*connection_);
  if (!root) return root.error();
  const auto rows = read_spaces(*connection_, *root);
  if (!rows) return rows.error();
  for (const SpaceRow& row : *rows) space_named(row.name)->id = row.id;
  return {};
}

const std::shared_ptr<CellReader::Space>& CellReader::space_named(std::string_view name) {
  const auto found = spaces_.find(name);
  return (found != spaces_.end() ? found : spaces_.emplace(name, std::make_shared<Space>()).first)
      ->second;
}

void CellReader::drop(std::string_view name) {
  const auto found = spaces_.find(name);
  if (found == spaces_.end()) return;
  found->second->is_dropped = true;
  found->second->recent.clear();
  spaces_.erase(found);
}

std::shared_ptr<CellSource> CellReader::cells_of(const std::string& space) {
  const auto lock = lock_to_read();
  return std::make_shared<Source>(shared_from_this(), space_named(space));
}

void CellReader::add_commit(std::int64_t number, std::string_view batch, std::size_t file,
                            std::size_t offset) {
  const auto lock = lock_to_read();
  CommitIndexer indexer(*this, batch, {number, file, offset});
  const bool is_parsed = read_changes(batch, indexer);
  REJOIN_ASSERT(is_parsed);
}

std::size_t CellReader::index_bytes() const { return index_bytes_; }

// ---- Snapshots ----

void CellReader::begin_snapshot() {
  const auto lock = lock_to_read();
  unnumbered_.clear();
  for (const auto& [name, space] : spaces_) {
    if (space->id == 0) unnumbered_.emplace(name, space);
  }
}

void CellReader::end_snapshot(std::int64_t number, const std::vector<SpaceRow>& rows) {
  const auto lock = lock_to_read();
  for (const SpaceRow& row : rows) {
    if (const auto found = unnumbered_.find(row.name); found != unnumbered_.end()) {
      found->second->id = row.id;
    }
  }
  unnumbered_.clear();
  std::size_t bytes = 0;
  std::size_t deleted_bytes = 0;
  for (const auto& [name, space] : spaces_) {
    std::erase_if(space->recent, [&](const auto& cell) { return cell.second.commit <= number; });
    for (const auto& [key, location] : space->recent) {
      bytes += entry_bytes(key);
      if (location.size == 0) deleted_bytes += entry_bytes(key);
    }
  }
  deleted_index_bytes_ = deleted_bytes;
  index_bytes_ = bytes;
  blocks_.clear();
  disconnect();  // the file may have been replaced
}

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

// ---- Reading ----

Status CellReader::scan(const Space& space, std::string_view from, const CellSource::Visitor& visit,
                        bool may_wait) {
  if (is_closed_ || space.is_dropped) {
    return make_error(ErrorCode::closed, "the stored space is closed", database_);
  }
  auto recent = space.recent.lower_bound(from);
  Status status;
  // Visits the recent cells before `limit`. Returns false to end the scan.
  const auto visit_recent = [&](std::optional<std::string_view> limit) {
    for (; recent != space.recent.end() && (!limit || recent->first < *limit); ++recent) {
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
      const bool is_replaced = recent != space.recent.end() && recent->first == cell->first;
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

Result<std::string> CellReader::read_recent(const Location& location) {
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
                    "the store is damaged: a cell of commit " + std::to_string(location.commit) +
                        " fails its checksum",
                    path);
}

}  // namespace rejoin::node::sqlite
