#include "disks/make_disk.h"

#include <utility>

#include "disks/sqlite_disk.h"

namespace rejoin::simulation {

std::unique_ptr<Disk> make_disk(DiskStore store, const DiskOptions& options, DiskLuck luck) {
  const bool real = store == DiskStore::sqlite || (store == DiskStore::either && luck().coin());
  if (real) return std::make_unique<SqliteDisk>(options, std::move(luck));
  return std::make_unique<ModelDisk>(options, std::move(luck));
}

}  // namespace rejoin::simulation
