// The real store on a disk of the simulator's own.
#pragma once

#include <memory>

#include "disks/disk.h"
#include "disks/sqlite_vfs.h"
#include "storage/sqlite_storage.h"

namespace rejoin::simulation {

// A crash ends the store in the middle of whatever it was doing to its files. Some crashes are
// power losses, after which the machine runs anew and what was not synced is lost, kept, torn and
// reordered.
class SqliteDisk : public Disk {
 public:
  SqliteDisk(const DiskOptions& options, DiskLuck luck)
      : Disk(options, std::move(luck)), vfs_(luck_()) {}

  Result<std::vector<node::StoredSpace>> load() override;
  Status write(const node::PersistBatch& batch) override;
  Left crash(const node::PersistBatch* under_way) override;
  Result<std::vector<node::StoredSpace>> look() override;
  Result<std::vector<node::StoredSpace>> load_paged(
      const std::shared_ptr<CellCache>& cache) override;
  std::shared_ptr<node::CellStore> cell_store() override { return storage_->cell_store(); }
  void wipe() override;
  std::size_t bytes() const override { return vfs_.used(); }
  void flip_bit() override;

 private:
  void fail_read_after(std::optional<std::uint64_t> reads) override {
    vfs_.read_errors = reads ? percent(50) : Share();
  }
  void lie(bool lying) override { vfs_.lie(lying); }
  // A process that opens the store and reads it.
  Result<std::vector<node::StoredSpace>> open(const std::shared_ptr<CellCache>& cache = nullptr);
  // The faults of this time, for one use of the store.
  void spoil_operations();
  void end_spoiling();
  std::uint64_t expected_write_operations(Random& luck) const;
  // That process is gone.
  void kill();
  void lose_power(Random& random);

  SqliteVfs vfs_;
  std::shared_ptr<const node::Cipher> cipher_;
  std::unique_ptr<node::SqliteStorage> storage_;
  std::uint64_t boots_ = 0;             // of the machine
  std::uint64_t write_operations_ = 8;  // of the last write, or about
  std::uint64_t write_operations_max_ = 0;
};

}  // namespace rejoin::simulation
