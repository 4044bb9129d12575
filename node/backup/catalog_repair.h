// Keeps a store's catalog of dormant spaces valid while a restore changes some of its spaces.
#pragma once

#include <memory>
#include <string>

#include "storage/sqlite_storage.h"

namespace rejoin::node {

class Core;

// The catalog must not describe a changed space as dormant. A core wakes each one, so the next
// start loads these and no others. The core never ticks, and nothing that it writes to a space's
// log or cells is stored: without the node's configuration it must not collect garbage or expire
// entries.
class CatalogRepair {
 public:
  // The storage was loaded with `cache`, and has returned only system spaces.
  static Result<std::unique_ptr<CatalogRepair>> open(SqliteStorage& storage,
                                                     std::shared_ptr<CellCache> cache);
  // Call it before the first write to a space, which may be new.
  Status mark_awake(const std::string& space);
  Status finish();
  ~CatalogRepair();

 private:
  explicit CatalogRepair(SqliteStorage& storage);

  SqliteStorage& storage_;
  std::unique_ptr<Core> core_;
};

}  // namespace rejoin::node
