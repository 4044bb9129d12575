#include "storage/sqlite_storage.h"

#include <utility>

#include "storage/disk_store.h"
#include "storage/loading.h"
#include "storage/space_opener.h"

namespace rejoin::node {
namespace {

// From here on it is worth a thread to read cells while others are built.
constexpr std::uint64_t large_bytes = 8u << 20;

}  // namespace

struct SqliteStorage::Impl {
  std::unique_ptr<sqlite::DiskStore> store;
  std::shared_ptr<sqlite::SpaceOpener> opener;  // of the store's current reader
};

SqliteStorage::SqliteStorage(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
SqliteStorage::~SqliteStorage() = default;

Result<std::unique_ptr<SqliteStorage>> SqliteStorage::open(SqliteOptions options) {
  auto store = sqlite::DiskStore::open(std::move(options));
  if (!store.ok()) return std::move(store).error();
  auto impl = std::make_unique<Impl>();
  impl->store = *std::move(store);
  return std::unique_ptr<SqliteStorage>(new SqliteStorage(std::move(impl)));
}

std::uint64_t SqliteStorage::file_bytes(const std::string& directory) {
  return sqlite::size_of(sqlite::database_path(directory)) + sqlite::commit_bytes(directory);
}

Result<std::vector<StoredSpace>> SqliteStorage::load() {
  impl_->opener.reset();
  sqlite::LoadingVisitor visitor(impl_->store->path());
  const auto scan = [&] { return impl_->store->load(visitor); };
  const bool large = sqlite::size_of(impl_->store->path()) >= large_bytes;
  auto status = large ? visitor.build_beside(scan) : scan();
  if (!status.ok()) return std::move(status).error();
  auto spaces = visitor.take();
  for (StoredSpace& space : spaces) space.last_writes_uncertain = impl_->store->uncertain();
  return spaces;
}

Result<std::vector<StoredSpace>> SqliteStorage::load_paged(
    const std::shared_ptr<CellCache>& cache) {
  sqlite::DiskStore& store = *impl_->store;
  const auto make_opener = [&] {
    impl_->opener = std::make_shared<sqlite::SpaceOpener>(store, cache);
  };
  const Result<bool> has_catalog = store.options().loads_on_demand ? store.load_on_demand() : false;
  if (!has_catalog) return has_catalog.error();
  if (*has_catalog) {
    make_opener();
    return impl_->opener->load_system_spaces();
  }
  sqlite::PagedLoader loader;
  if (auto status = store.load_lazily(loader); !status.ok()) return std::move(status).error();
  if (!store.cell_reader()) {
    REJOIN_TRY(store.take_maintenance_error());  // of the migration
    return make_error(ErrorCode::unsupported_version,
                      "the store has an earlier format; start its node once to migrate it",
                      store.path());
  }
  make_opener();
  const auto on_indexed = [&](std::size_t cells) {
    store.report_migration(SqliteOptions::MigrationStep::indexing, cells);
  };
  auto spaces = loader.open(
      {store.cell_reader(), cache, on_indexed},
      [&](const PersistBatch& batch) { return store.write(batch); }, store.is_small());
  if (!spaces.ok()) return sqlite::in_file(std::move(spaces).error(), store.path());
  for (StoredSpace& space : *spaces) space.last_writes_uncertain = store.uncertain();
  return spaces;
}

std::shared_ptr<CellStore> SqliteStorage::cell_store() const { return impl_->opener; }

Status SqliteStorage::write(const PersistBatch& batch) { return impl_->store->write(batch); }

Status SqliteStorage::scrub() { return impl_->store->scrub(); }

Result<std::vector<StoreFile>> SqliteStorage::hold_files() { return impl_->store->hold(); }
bool SqliteStorage::are_files_held() const { return impl_->store->is_held(); }
void SqliteStorage::release_files() { impl_->store->release(); }

const std::string& SqliteStorage::doubt() const { return impl_->store->doubt(); }

std::int64_t SqliteStorage::migrated_from() const { return impl_->store->migrated_from(); }

Status SqliteStorage::take_maintenance_error() { return impl_->store->take_maintenance_error(); }

Status SqliteStorage::close() { return impl_->store->close(); }

}  // namespace rejoin::node
