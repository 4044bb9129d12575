#include "disks/disk.h"

#include <algorithm>
#include <utility>

#include "core/core.h"
#include "store/patch.h"

namespace rejoin::simulation {

class ModelDisk::Cells : public node::CellStore {
 public:
  Cells(ModelDisk& disk, std::shared_ptr<CellCache> cache)
      : disk_(disk), cache_(std::move(cache)) {}

  std::shared_ptr<CellSource> cells_of(const std::string& space) override {
    auto& source = sources_[space];
    if (!source) source = std::make_shared<Source>(disk_, space);
    return source;
  }

  // A disk that was full stays nearly so for some time.
  node::SpareDisk spare_disk() const override {
    if (disk_.tight_measurements_ == 0) return {};
    return {-1, --disk_.tight_measurements_ == 1};
  }

  bool loads_on_demand() const override { return true; }

  Result<std::optional<node::StoredSpace>> load_space(const std::string& name) override {
    return read_space(name, cache_);
  }

  Result<std::optional<node::StoredSpace>> read_space(
      const std::string& name, const std::shared_ptr<CellCache>& cache) override {
    REJOIN_TRY(disk_.count_read());
    const auto kept = disk_.spaces_.find(name);
    if (kept == disk_.spaces_.end() || node::is_auxiliary_name(name)) {
      return std::optional<node::StoredSpace>();
    }
    const node::UnlimitedLoads replay(*cache);
    auto space = disk_.open_space(name, kept->second, cache, node::SpaceLoader::refuse_to_index);
    if (!space) return std::move(space).error();
    space->last_writes_uncertain = disk_.uncertain_;
    return std::optional(*std::move(space));
  }

  Result<std::vector<std::string>> space_names(const std::string& after,
                                               std::size_t count) override {
    REJOIN_TRY(disk_.count_read());
    std::vector<std::string> names;
    for (auto kept = disk_.spaces_.upper_bound(after);
         kept != disk_.spaces_.end() && names.size() < count; ++kept) {
      if (!node::is_auxiliary_name(kept->first)) names.push_back(kept->first);
    }
    return names;
  }

  void move(const node::MoveRecord& move) {
    sources_.erase(move.to);
    if (auto moved = sources_.extract(move.from)) {
      moved.key() = moved.mapped()->name = move.to;
      sources_.insert(std::move(moved));
    }
  }

 private:
  struct Source : CellSource {
    Source(ModelDisk& owner, std::string space) : disk(owner), name(std::move(space)) {}

    Status scan(std::string_view from, const Visitor& visit) override {
      REJOIN_TRY(disk.count_read());
      const auto kept = disk.spaces_.find(name);
      if (kept == disk.spaces_.end()) return {};
      const auto& cells = kept->second.cells;
      for (auto cell = cells.lower_bound(from);
           cell != cells.end() && visit(cell->first, cell->second);) {
        ++cell;
      }
      return {};
    }

    ModelDisk& disk;
    std::string name;
  };

  ModelDisk& disk_;
  const std::shared_ptr<CellCache> cache_;
  std::map<std::string, std::shared_ptr<Source>> sources_;
};

Status ModelDisk::count_read() {
  if (!reads_left_ || (*reads_left_)-- != 0) return {};
  return make_error(ErrorCode::io, "the simulated disk failed a read");
}

std::shared_ptr<node::CellStore> ModelDisk::cell_store() { return cells_; }

Result<std::vector<node::StoredSpace>> ModelDisk::load() { return load_paged(nullptr); }

Result<std::vector<node::StoredSpace>> ModelDisk::load_paged(
    const std::shared_ptr<CellCache>& cache) {
  if (has(DiskFault::unreadable)) {
    return make_error(ErrorCode::io, "the simulated disk cannot be read");
  }
  cells_ = cache ? std::make_shared<Cells>(*this, cache) : nullptr;
  has_unused_catalog_ = (!cache || !loads_on_demand_) && spaces_.contains(node::catalog_space);
  auto stored = open(cache);
  uncertain_ = stored.ok() && crashed_ && luck_().chance(options_.uncertain_after_crash);
  if (!stored.ok()) return stored;
  for (auto& space : *stored) space.last_writes_uncertain = uncertain_;
  return stored;
}

Result<std::vector<node::StoredSpace>> ModelDisk::look() { return open(nullptr); }

Result<std::vector<node::StoredSpace>> ModelDisk::open(const std::shared_ptr<CellCache>& cache) {
  if (damaged_) return make_error(ErrorCode::corrupt, "the simulated store has a flipped bit");
  const bool is_on_demand = cache && loads_on_demand_ && spaces_.contains(node::catalog_space);
  const auto write_index = [this](const node::PersistBatch& batch) { return write(batch); };
  std::vector<node::StoredSpace> loaded;
  for (const auto& [name, kept] : spaces_) {
    if (node::is_auxiliary_name(name) || (is_on_demand && !node::is_system_space(name))) continue;
    REJOIN_TRY_ASSIGN(auto space, open_space(name, kept, cache, write_index));
    loaded.push_back(std::move(space));
  }
  return loaded;
}

Result<node::StoredSpace> ModelDisk::open_space(const std::string& name, const Kept& kept,
                                                const std::shared_ptr<CellCache>& cache,
                                                const node::SpaceLoader::WriteBatch& write_index) {
  node::SpaceLoader loader(name, kept.replica, kept.last_time);
  if (kept.hash) loader.expect_hash(*kept.hash);
  if (cache) {
    // A real store of this size is loaded in full, and a story shows only the values in memory.
    const bool verifies = cache->bytes_max == CellCache().bytes_max || luck_().coin();
    REJOIN_TRY(loader.open_paged(kept.header, {cells_, cache}, write_index, verifies));
  } else if (kept.checkpointed) {
    REJOIN_TRY(loader.header(kept.header));
    const bool is_patched = kept.cells.contains(node::patch::mark_key);
    const Kept none;
    const auto& patch = (is_patched ? spaces_.at(node::patch::name_for(name)) : none).cells;
    for (const auto& [key, bytes] : kept.cells) {
      if (!patch.contains(key)) REJOIN_TRY(loader.cell(key, bytes));
    }
    for (const auto& [key, stored] : patch) {
      const std::string_view bytes = node::patch::decode(stored);
      if (!bytes.empty()) REJOIN_TRY(loader.cell(key, bytes));
    }
  }
  for (const auto& record : kept.log) REJOIN_TRY(loader.record(record.kind, record.bytes));
  return loader.finish();
}

Status ModelDisk::write(const node::PersistBatch& batch) {
  if (has(DiskFault::refuses_writes)) {
    if (!luck_().coin()) return make_error(ErrorCode::io, "the simulated disk rejected the write");
    tight_measurements_ = 4;
    return make_error(ErrorCode::disk_full, "the simulated disk is full");
  }
  if (std::exchange(has_unused_catalog_, false)) {  // it would go stale
    REJOIN_TRY(write({.spaces = {},
                      .log = {},
                      .checkpoints = {},
                      .superseded = {},
                      .dropped = {node::catalog_space}}));
  }
  if (auto status = keep(batch); !status.ok()) return status;
  if (unsynced_) unsynced_->since.push_back(batch);
  return {};
}

// The power went away in the middle of a write: all of it is there afterwards, or nothing.
Disk::Left ModelDisk::crash(const node::PersistBatch* under_way) {
  crashed_ = true;
  const bool arrived = under_way != nullptr && luck_().chance(options_.torn_batch_kept) &&
                       !has(DiskFault::refuses_writes);
  bool lost = false;
  if (unsynced_) {
    Random luck = luck_();
    if (luck.chance(options_.power_loss)) {
      Unsynced written = *std::exchange(unsynced_, std::nullopt);
      written.since.resize(luck.below(written.since.size() + 1));
      spaces_ = std::move(written.durable);
      for (const auto& batch : written.since) (void)keep(batch);
      unsynced_ = Unsynced{spaces_, {}};
      lost = true;
    }
  }
  if (lost || damaged_) return Left::to_be_found_out;
  if (!arrived || !write(*under_way).ok()) return Left::acknowledged;
  return Left::and_under_way;
}

std::optional<std::size_t> ModelDisk::bytes_of(const std::string& space) const {
  const auto found = spaces_.find(space);
  if (found == spaces_.end()) return 0;
  std::size_t bytes = found->second.header.size();
  for (const auto& [key, cell] : found->second.cells) {
    if (!is_index_key(key)) bytes += key.size() + cell.size();
  }
  for (const StoredRecord& record : found->second.log) bytes += record.bytes.size();
  return bytes;
}

std::size_t ModelDisk::bytes() const {
  std::size_t all = 0;
  for (const auto& [name, kept] : spaces_) all += bytes_of(name).value_or(0);
  return all;
}

void ModelDisk::wipe() {
  Disk::wipe();
  spaces_.clear();
  if (unsynced_) unsynced_ = Unsynced{};
}

void ModelDisk::copy(const Disk& other) {
  if (const auto* model = dynamic_cast<const ModelDisk*>(&other)) spaces_ = model->spaces_;
}

void ModelDisk::lie(bool lying) {
  if (lying) {
    unsynced_ = Unsynced{spaces_, {}};
  } else {
    unsynced_.reset();
  }
}

Status ModelDisk::keep(const node::PersistBatch& batch) {
  const auto put = [](Kept& kept, const StoredCells& cells) {
    for (const auto& [key, bytes] : cells) {
      if (bytes.empty()) {
        kept.cells.erase(key);
      } else {
        kept.cells[key] = bytes;
      }
    }
  };
  for (const std::string& space : batch.dropped) spaces_.erase(space);
  for (const node::MoveRecord& move : batch.moved) {
    spaces_[move.to] = std::move(spaces_.at(move.from));
    spaces_.erase(move.from);
    if (cells_) cells_->move(move);
  }
  for (const auto& record : batch.spaces) {
    Kept& kept = spaces_[record.space];
    kept.replica = record.replica;
    if (record.last_time != HybridTime{}) kept.last_time = record.last_time;
  }
  for (const auto& record : batch.log) {
    const auto found = spaces_.find(record.space);
    if (found == spaces_.end()) {
      return make_error(ErrorCode::invalid_argument,
                        "log record for a space that was never written", record.space);
    }
    found->second.log.push_back({record.kind, record.bytes});
  }
  for (const auto& checkpoint : batch.checkpoints) {
    const auto found = spaces_.find(checkpoint.space);
    if (found == spaces_.end()) {
      return make_error(ErrorCode::invalid_argument,
                        "checkpoint for a space that was never written", checkpoint.space);
    }
    Kept& kept = found->second;
    kept.checkpointed = true;
    kept.header = checkpoint.header;
    kept.last_time = checkpoint.last_time;
    kept.hash = checkpoint.hash;
    put(kept, checkpoint.dirty_cells);
    kept.log.clear();
  }
  for (const node::CellsRecord& record : batch.cells) put(spaces_.at(record.space), record.cells);
  return {};
}

}  // namespace rejoin::simulation
