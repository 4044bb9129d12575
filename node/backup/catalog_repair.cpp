#include "backup/catalog_repair.h"

#include <random>
#include <utility>

#include "base/time_now.h"
#include "core/core.h"

namespace rejoin::node {
namespace {

CoreOptions offline_options() {
  CoreOptions options;
  options.name = "restore";
  std::random_device device;
  for (auto& word : options.random_seed) word = std::uint64_t{device()} << 32 | device();
  return options;
}

}  // namespace

CatalogRepair::CatalogRepair(SqliteStorage& storage)
    : storage_(storage), core_(std::make_unique<Core>(offline_options(), time_now())) {}

CatalogRepair::~CatalogRepair() = default;

Result<std::unique_ptr<CatalogRepair>> CatalogRepair::open(SqliteStorage& storage,
                                                           std::shared_ptr<CellCache> cache) {
  std::unique_ptr<CatalogRepair> repair(new CatalogRepair(storage));
  repair->core_->use_store({storage.cell_store(), std::move(cache)});
  // The node itself deals with the doubt that a restored store is in.
  REJOIN_TRY(repair->core_->open_catalog(false, time_now()));
  return repair;
}

Status CatalogRepair::mark_awake(const std::string& space) {
  REJOIN_TRY(core_->open_space(space, SpaceOptions{true}, time_now()));
  core_->checkpoint(space, false);  // so that there is a batch
  return {};
}

// A row can imply that its space needs a new replica id, so the ids are stored, too.
Status CatalogRepair::finish() {
  core_->sync_now();
  const std::shared_ptr<const PersistBatch> batch = core_->take_batch();
  if (!batch) return {};
  PersistBatch kept;
  kept.spaces = batch->spaces;
  for (const CellsRecord& record : batch->cells) {
    if (record.space == catalog_space) kept.cells.push_back(record);
  }
  return storage_.write(kept);
}

}  // namespace rejoin::node
