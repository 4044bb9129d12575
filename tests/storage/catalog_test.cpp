// A store with a catalog: its format, loading on demand, and the tools that read it.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "../node/store_contents.h"
#include "core/core.h"
#include "disks/make_disk.h"
#include "disks/sqlite_vfs.h"
#include "older_formats.h"
#include "rejoin/node/backup.h"
#include "small_spaces.h"
#include "storage/inspect.h"

namespace rejoin::node::catalog_test {

using simulation::SqliteVfs;
using small_spaces::name_of;
using Hashes = std::map<std::string, StateHash>;
using Names = std::vector<std::string>;

Hashes hashes_of(const std::vector<StoredSpace>& spaces) {
  Hashes hashes;
  for (const StoredSpace& space : spaces) hashes[space.name] = space.document.hash();
  return hashes;
}

// Writes a system space and `count` others.
Hashes write_spaces(Storage& storage, CellStore& cells, std::uint64_t count) {
  Hashes hashes;
  PersistBatch batch;
  for (std::uint64_t i = 0; i <= count; ++i) {
    const std::string name = i == count ? local_space : name_of(i);
    hashes[name] = small_spaces::add_space(batch, cells, name, i);
  }
  storage.write(batch).value();
  return hashes;
}

Status write_catalog(Storage& storage) {
  PersistBatch batch;
  small_spaces::add_catalog(batch);
  return storage.write(batch);
}

// ---- The simulator's disks: the model, and the real store ----

class OnDemand : public testing::TestWithParam<simulation::DiskStore> {
 protected:
  Hashes restart(bool loads_on_demand) {
    if (cells_) disk_->crash(nullptr);
    disk_->set_loads_on_demand(loads_on_demand);
    const auto spaces = disk_->load_paged(cache_).value();
    cells_ = disk_->cell_store();
    return hashes_of(spaces);
  }

  simulation::Random random_{1};
  const std::unique_ptr<simulation::Disk> disk_ =
      simulation::make_disk(GetParam(), {}, [this] { return simulation::Random(random_.next()); });
  const std::shared_ptr<CellCache> cache_ = std::make_shared<CellCache>();
  std::shared_ptr<CellStore> cells_;
};

TEST_P(OnDemand, needs_both_the_request_and_a_catalog) {
  restart(true);
  const Hashes all = write_spaces(*disk_, *cells_, 3);
  EXPECT_EQ(restart(true), all);
  ASSERT_TRUE(write_catalog(*disk_));
  EXPECT_EQ(restart(false), all);
  disk_->crash(nullptr);
  EXPECT_EQ(hashes_of(disk_->look().value()), all);
  EXPECT_EQ(restart(true), (Hashes{{local_space, all.at(local_space)}}));
  EXPECT_EQ(cells_->space_names("", 3).value(), (Names{local_space, "user-0", "user-1"}));
  EXPECT_EQ(cells_->space_names("user-1", 3).value(), Names{"user-2"});
  EXPECT_FALSE(cells_->load_space(catalog_space).value());
  EXPECT_FALSE(cells_->load_space("absent").value());
  std::string row;
  ASSERT_TRUE(cells_->cells_of(catalog_space)->scan("", [&](auto, std::string_view bytes) {
    row = bytes;
    return true;
  }));
  EXPECT_EQ(row, "not a cell");

  PersistBatch batch;
  batch.dropped.emplace_back(catalog_space);
  ASSERT_TRUE(disk_->write(batch));
  EXPECT_EQ(restart(true), all);
}

TEST_P(OnDemand, a_space_can_be_loaded_changed_and_released_many_times) {
  constexpr std::uint64_t spaces = 100;
  restart(true);
  Hashes all = write_spaces(*disk_, *cells_, spaces);
  ASSERT_TRUE(write_catalog(*disk_) && cells_->loads_on_demand());
  for (std::uint64_t round = 0; round < 2000; ++round) {
    if (round % 300 == 0) restart(true);
    const std::string name = name_of(random_.below(spaces));
    cache_->load_bytes_max = 1;  // does not apply to a log
    auto space = cells_->load_space(name).value();
    ASSERT_EQ(std::exchange(cache_->load_bytes_max, SIZE_MAX), 1u);
    if (!space) FAIL() << name << " is lost";
    ASSERT_EQ(space->document.hash(), all.at(name));
    PersistBatch batch;
    const EventPtr event = small_spaces::set_value(space->document, 1000 + round);
    batch.log.push_back({name, RecordKind::event, event->encoded()});
    if (random_.coin()) small_spaces::add_checkpoint(batch, name, space->document);
    ASSERT_TRUE(disk_->write(batch));
    all[name] = space->document.hash();
  }
  EXPECT_EQ(cache_->bytes, 0u);
  EXPECT_EQ(restart(false), all);
}

INSTANTIATE_TEST_SUITE_P(Disks, OnDemand,
                         testing::Values(simulation::DiskStore::model,
                                         simulation::DiskStore::sqlite));

// ---- The indexes ----

struct OpenStore {
  explicit OpenStore(SqliteOptions options) {
    options.loads_on_demand = true;
    storage = SqliteStorage::open(std::move(options)).value();
    loaded = storage->load_paged(std::make_shared<CellCache>()).value();
  }
  Hashes fill(std::uint64_t count) const {
    return write_spaces(*storage, *storage->cell_store(), count);
  }

  std::unique_ptr<SqliteStorage> storage;
  std::vector<StoredSpace> loaded;
};

SqliteOptions on(const SqliteVfs& disk, std::size_t commit_bytes = 4u << 10) {
  return {.directory = "/store",
          .vfs = disk.name(),
          .boot_id = "boot",
          .vacuum_bytes_min = commit_bytes};
}

std::int64_t format_of(SqliteOptions options) {
  options.read_only = true;
  return sqlite::DiskStore::open(options).value()->format();
}

// Stops `change` at each operation, with each kind of power loss. Returns the formats left behind.
std::set<std::int64_t> formats_after_crashes(SqliteVfs& disk, const SqliteOptions& options,
                                             const Hashes& all,
                                             const std::function<void()>& change) {
  const auto files = disk.contents();
  simulation::Random random(2);
  std::set<std::int64_t> formats;
  bool was_stopped = true;
  for (std::uint64_t operation = 1; was_stopped; ++operation) {
    SCOPED_TRACE("operation " + std::to_string(operation));
    disk.replace_contents(files);
    disk.stop_at = disk.operations + operation;
    change();
    was_stopped = disk.operations >= std::exchange(disk.stop_at, 0);
    const auto policy = operation % simulation::unsynced_writes_policies;
    disk.lose_power(static_cast<simulation::UnsyncedWrites>(policy), random);
    const std::int64_t format = format_of(options);
    formats.insert(format);
    SqliteOptions rebooted = options;
    rebooted.boot_id = "second boot";
    const OpenStore store(rebooted);
    EXPECT_TRUE(format == 7 || store.loaded.size() == all.size()) << "a catalog in format 5";
    EXPECT_EQ(hashes_of(store.storage->load().value()), all);
  }
  return formats;
}

// The size of a log decides whether the file is updated in place or replaced.
class CatalogFormat : public testing::TestWithParam<std::size_t> {};

TEST_P(CatalogFormat, no_crash_leaves_a_catalog_in_format_5) {
  SqliteVfs disk;
  const SqliteOptions options = on(disk, GetParam());
  const Hashes all = OpenStore(options).fill(20);
  sqlite::rewrite_in_format_5("/store/rejoin.db", disk.name());
  ASSERT_EQ(format_of(options), 5);
  const auto upgrade = [&] {
    const auto storage = SqliteStorage::open(options);
    if (storage && (*storage)->load_paged(std::make_shared<CellCache>())) {
      (void)write_catalog(**storage);
    }
  };
  EXPECT_EQ(formats_after_crashes(disk, options, all, upgrade), (std::set<std::int64_t>{5, 7}));
  ASSERT_EQ(OpenStore(options).loaded.size(), 1u);
}

INSTANTIATE_TEST_SUITE_P(Snapshots, CatalogFormat, testing::Values(4u << 10, 1u << 20));

TEST(Catalog, a_snapshot_that_was_copied_before_the_first_catalog_is_converted) {
  SqliteVfs disk;
  OpenStore(on(disk)).fill(3);
  sqlite::rewrite_in_format_5("/store/rejoin.db", disk.name());
  const std::string snapshot = disk.contents().at("/store/rejoin.db");
  auto files = [&] {
    const OpenStore store(on(disk));
    write_catalog(*store.storage).value();
    return disk.contents();
  }();
  files["/store/rejoin.db"] = snapshot;
  disk.replace_contents(files);
  EXPECT_EQ(OpenStore(on(disk)).loaded.size(), 4u);
  EXPECT_EQ(format_of(on(disk)), 7);
}

TEST(Catalog, a_doubt_lasts_until_the_catalog_and_the_system_spaces_have_new_ids) {
  SqliteVfs disk;
  OpenStore(on(disk)).fill(3);
  write_catalog(*OpenStore(on(disk)).storage).value();
  auto files = disk.contents();
  files.erase("/store/rejoin.acked");
  disk.replace_contents(files);
  for (const char* name : {"user-0", local_space, catalog_space}) {
    const OpenStore store(on(disk));
    const auto space = store.storage->cell_store()->load_space("user-1").value();
    EXPECT_TRUE(space && space->last_writes_uncertain);
    PersistBatch batch;
    batch.spaces.push_back({name, ReplicaId::from_words(5, 5)});
    if (name == catalog_space) batch.spaces.push_back({local_space, ReplicaId::from_words(6, 6)});
    ASSERT_TRUE(store.storage->write(batch));
  }
  EXPECT_EQ(OpenStore(on(disk)).storage->doubt(), "");
}

// ---- Tools ----

class CatalogTools : public testing::Test {
 protected:
  void SetUp() override {
    const OpenStore store(options_);
    all_ = store.fill(30);
    write_catalog(*store.storage).value();
  }

  static Hashes inspected(const std::string& directory, std::int64_t format) {
    Hashes found;
    const auto visit = [&](const Inspection& store, const InspectedSpace& space) {
      EXPECT_EQ(store.format, format);
      EXPECT_EQ(space.stored_cells, 1u);
      found[space.space.name] = space.space.document.hash();
      return Status();
    };
    const Inspection store = inspect_each(directory, visit).value();
    for (const auto& one : store.system_spaces) found[one.space.name] = one.space.document.hash();
    return found;
  }

  const TempDirectory directory_;
  const SqliteOptions options_{.directory = directory_.path()};
  Hashes all_;
};

TEST_F(CatalogTools, inspection_shows_all_spaces_but_not_the_catalog) {
  EXPECT_EQ(inspected(directory_.path(), 7), all_);
  EXPECT_EQ(inspect(directory_.path()).value().spaces.size(), 30u);
}

TEST_F(CatalogTools, scrubbing_keeps_the_catalog) {
  ASSERT_TRUE(OpenStore(options_).storage->scrub());
  EXPECT_EQ(OpenStore(options_).loaded.size(), 1u);
  EXPECT_EQ(inspected(directory_.path(), 7), all_);
}

TEST_F(CatalogTools, a_restore_keeps_the_catalog_and_gives_another_node_new_ids) {
  const OpenStore store(options_);
  std::string bytes;
  const auto go_on = [](std::uint64_t, std::uint64_t) { return Status(); };
  const auto append = [&](std::string_view piece) {
    bytes += piece;
    return Status();
  };
  const auto files = store.storage->hold_files().value();
  const Backup made =
      make_backup(directory_.path(), files, {"a", "", "", 0, {}}, append, go_on).value();
  EXPECT_EQ(made.space_count(), 30u);

  const TempDirectory target;
  write_whole(target.file("backup"), bytes);
  const int descriptor = ::open(target.file("backup").c_str(), O_RDONLY | O_CLOEXEC);
  const auto restored = restore_backup(descriptor, "backup", target.path(), "b", go_on);
  ::close(descriptor);
  EXPECT_EQ(restored.value().spaces.size(), 30u);
  EXPECT_EQ(inspected(target.path(), 7), all_);
  const OpenStore copy({.directory = target.path()});
  EXPECT_EQ(copy.loaded.size(), 1u);
  const auto space = copy.storage->cell_store()->load_space("user-7").value();
  EXPECT_TRUE(space && space->replica != ReplicaId::from_words(1, 8));
}

}  // namespace rejoin::node::catalog_test
