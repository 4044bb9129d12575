// Reading ranges of cells from a store that is being written.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <random>

#include "disks/sqlite_vfs.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite_storage.h"

namespace rejoin::node::cell_reader_test {

using Model = std::map<std::string, std::string>;

const std::string first = staging_name("first");  // load_paged() does not parse these spaces
const std::string second = staging_name("second");

std::unique_ptr<SqliteStorage> open_store(const simulation::SqliteVfs& disk) {
  auto store = SqliteStorage::open({.directory = "/store",
                                    .vfs = disk.name(),
                                    .boot_id = "boot",
                                    .vacuum_bytes_min = 16u << 10})
                   .value();
  EXPECT_TRUE(store->load_paged(std::make_shared<CellCache>()));
  return store;
}

std::string key_of(std::uint64_t number) { return "key " + std::to_string(1000 + number); }

Result<Model> read_from(CellSource& source, const std::string& from, std::size_t most = SIZE_MAX) {
  Model cells;
  const Status scanned = source.scan(from, [&](std::string_view key, std::string_view bytes) {
    EXPECT_TRUE(cells.empty() || cells.rbegin()->first < key);
    cells.emplace(key, bytes);
    return cells.size() < most;
  });
  if (!scanned) return scanned.error();
  return cells;
}

RC_GTEST_PROP(CellReader, reads_equal_a_map_across_updates_moves_and_restarts, ()) {
  std::mt19937_64 random(*rc::gen::arbitrary<std::uint64_t>());
  const simulation::SqliteVfs disk;
  auto store = open_store(disk);
  std::map<std::string, Model> model;
  for (int round = 0; round < 25; ++round) {
    PersistBatch batch;
    const std::string& space = random() % 2 == 0 ? first : second;
    std::shared_ptr<CellSource> moved;
    if (random() % 10 == 0) {
      batch.dropped.push_back(space);
      model.erase(space);
    } else if (random() % 8 == 0 && space == first && model.contains(second)) {
      moved = store->cell_store()->cells_of(second);
      batch.moved.push_back({second, first});
      model[first] = model.extract(second).mapped();
    }
    batch.spaces.push_back({space, ReplicaId::from_words(1, 1)});
    StoredCells& cells = batch.cells.emplace_back(CellsRecord{space, {}}).cells;
    Model& expected = model[space];
    const std::uint64_t deleted_percent = random() % 3 * 48;
    for (std::uint64_t i = random() % 300, end = i + random() % 200; i < end; ++i) {
      std::string bytes(random() % 100 < deleted_percent ? 0 : 1 + random() % 300, '\0');
      for (char& c : bytes) c = static_cast<char>(random());
      cells.push_back({key_of(i), bytes});
      expected[key_of(i)] = bytes;
    }
    std::erase_if(expected, [](const auto& cell) { return cell.second.empty(); });
    RC_ASSERT(store->write(batch).ok());
    if (moved) RC_ASSERT(read_from(*moved, "").value() == expected);
    if (random() % 8 == 0) {
      store.reset();
      store = open_store(disk);
    }
    for (const auto& [name, all] : model) {
      const std::string from = key_of(random() % 500);
      RC_ASSERT(read_from(*store->cell_store()->cells_of(name), from).value() ==
                Model(all.lower_bound(from), all.end()));
    }
  }
}

TEST(CellReader, many_deleted_cells_start_a_snapshot_before_the_log_is_full) {
  const simulation::SqliteVfs disk;
  const auto store =
      SqliteStorage::open({.directory = "/store", .vfs = disk.name(), .boot_id = "boot"}).value();
  ASSERT_TRUE(store->load_paged(std::make_shared<CellCache>()));
  const auto write = [&](int keys, const std::string& bytes) {
    PersistBatch batch;
    batch.spaces.push_back({first, ReplicaId::from_words(1, 1)});
    StoredCells& cells = batch.cells.emplace_back(CellsRecord{first, {}}).cells;
    for (int i = 0; i < keys; ++i) cells.push_back({key_of(i), bytes});
    ASSERT_TRUE(store->write(batch));
  };
  const auto blocks = [&] {
    return sqlite::Connection::open("/store/rejoin.db", SQLITE_OPEN_READWRITE, disk.name())
        .value()
        ->query_integer("SELECT count(*) FROM blocks")
        .value();
  };

  for (int round = 0; round < 5; ++round) {
    write(1000, "");
    write(3001, "x");
  }
  EXPECT_EQ(blocks(), 0);
  write(3000, "");
  EXPECT_EQ(blocks(), 1);
  EXPECT_EQ(read_from(*store->cell_store()->cells_of(first), "").value(),
            (Model{{key_of(3000), "x"}}));
}

class DamagedBlock : public testing::TestWithParam<const char*> {};

TEST_P(DamagedBlock, fails_only_the_reads_of_its_keys) {
  const simulation::SqliteVfs disk;
  const auto store = open_store(disk);
  PersistBatch batch;
  batch.spaces.push_back({first, ReplicaId::from_words(1, 1)});
  StoredCells& cells = batch.cells.emplace_back(CellsRecord{first, {}}).cells;
  for (int i = 0; i < 1000; ++i) cells.push_back({key_of(i), std::string(300, 'x')});
  ASSERT_TRUE(store->write(batch));
  const std::string damage = GetParam() + (" WHERE first = CAST('" + key_of(500) + "' AS BLOB)");
  ASSERT_TRUE(sqlite::Connection::open("/store/rejoin.db", SQLITE_OPEN_READWRITE, disk.name())
                  .value()
                  ->execute(damage.c_str()));

  const auto source = store->cell_store()->cells_of(first);
  const Result<Model> damaged = read_from(*source, key_of(500), 1);
  ASSERT_FALSE(damaged);
  EXPECT_EQ(damaged.error().code, ErrorCode::corrupt);
  EXPECT_FALSE(read_from(*source, ""));
  EXPECT_EQ(read_from(*source, "", 500).value().size(), 500u);
  EXPECT_EQ(read_from(*source, key_of(501)).value().size(), 499u);
}

INSTANTIATE_TEST_SUITE_P(CellReader, DamagedBlock,
                         testing::Values("DELETE FROM blocks", "UPDATE blocks SET bytes = x'00'"));

}  // namespace rejoin::node::cell_reader_test
