// A database that is larger than its commit log is updated in place.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "../node/readable_bytes.h"
#include "../node/store_contents.h"
#include "disks/sqlite_vfs.h"
#include "older_formats.h"

namespace rejoin::node::snapshot_update_test {

using simulation::SqliteVfs;
using Cells = std::vector<Document::StoredCell>;

constexpr const char* database = "/store/rejoin.db";

SqliteOptions on(const SqliteVfs& disk, std::size_t commit_bytes = 64u << 10) {
  return {.directory = "/store",
          .vfs = disk.name(),
          .boot_id = "boot",
          .vacuum_bytes_min = commit_bytes};
}

std::string key_of(std::uint64_t number) { return "key " + std::to_string(1'000'000 + number); }

std::string noise(std::mt19937_64& random, std::size_t size) {
  std::string bytes(size, '\0');
  for (char& c : bytes) c = static_cast<char>(random());
  return bytes;
}

Cells noisy_cells(std::uint64_t count, std::uint64_t seed = 1) {
  std::mt19937_64 random(seed);
  Cells cells;
  for (std::uint64_t i = 0; i < count; ++i) cells.push_back({key_of(i), noise(random, 100)});
  return cells;
}

PersistBatch checkpoint_of(Cells cells) {
  PersistBatch batch;
  batch.spaces.push_back({"s", ReplicaId::from_words(1, 1)});
  batch.checkpoints.push_back({"s", "header", std::move(cells), HybridTime{1}});
  return batch;
}

// Closing the store applies the commit to the database.
void store_cells(const SqliteOptions& options, const Cells& cells, Contents& model) {
  const PersistBatch batch = checkpoint_of(cells);
  const auto store = sqlite::DiskStore::open(options).value();
  ASSERT_TRUE(store->write(batch));
  const Status closed = store->close();
  ASSERT_TRUE(closed) << closed.error().to_string();
  play(model, batch);
}

std::int64_t query(const SqliteVfs& disk, const char* sql) {
  return sqlite::Connection::open(database, SQLITE_OPEN_READWRITE, disk.name())
      .value()
      ->query_integer(sql)
      .value();
}

RC_GTEST_PROP(SnapshotUpdate, any_changes_give_the_same_cells_as_a_map, ()) {
  std::mt19937_64 random(*rc::gen::arbitrary<std::uint64_t>());
  const SqliteVfs disk;
  const SqliteOptions options = on(disk, 16u << 10);
  Contents model;
  for (int round = 0; round < 8; ++round) {
    Cells cells;
    const std::uint64_t deleted_percent = random() % 3 * 48;
    const std::uint64_t stride = 1 + random() % 3 * 10;
    for (std::uint64_t i = random() % 300, end = i + random() % 300; i < end; i += stride) {
      const std::size_t size =
          random() % 100 < deleted_percent ? 0 : 1 + random() % (random() % 20 == 0 ? 600 : 40);
      cells.push_back({i % 97 == 0 ? "" : key_of(i), noise(random, size)});
    }
    store_cells(options, cells, model);
    RC_ASSERT(contents_of(options).value() == model);
  }
}

TEST(SnapshotUpdate, a_small_change_costs_the_same_in_a_larger_database) {
  const auto bytes_written = [](std::uint64_t cells) {
    SqliteVfs disk;
    Contents model;
    store_cells(on(disk), noisy_cells(cells), model);
    disk.synced_bytes = 0;
    store_cells(on(disk), {{key_of(500), "changed"}}, model);
    const std::uint64_t written = disk.synced_bytes;
    EXPECT_EQ(contents_of(on(disk)).value(), model);
    return written;
  };
  EXPECT_LT(bytes_written(50'000), bytes_written(1000) * 3 / 2);
}

TEST(SnapshotUpdate, a_large_cell_is_not_rewritten_with_its_neighbours) {
  SqliteVfs disk;
  Contents model;
  std::mt19937_64 random(2);
  store_cells(on(disk), {{"a", "1"}, {"b", noise(random, 2u << 20)}, {"c", "1"}}, model);
  disk.synced_bytes = 0;
  store_cells(on(disk), {{"a", "2"}, {"c", "2"}}, model);
  EXPECT_LT(disk.synced_bytes, 200'000u);
  EXPECT_EQ(contents_of(on(disk)).value(), model);
}

TEST(SnapshotUpdate, deletions_merge_blocks_and_shrink_the_file) {
  SqliteVfs disk;
  Contents model;
  Cells cells = noisy_cells(20'000);
  store_cells(on(disk), cells, model);
  const std::size_t bytes = disk.contents().at(database).size();
  const std::int64_t blocks = query(disk, "SELECT count(*) FROM blocks");
  for (std::size_t i = 0; i < cells.size(); ++i) {
    if (i % 20 != 0) cells[i].bytes.clear();
  }
  store_cells(on(disk), cells, model);
  EXPECT_LT(disk.contents().at(database).size(), bytes / 8);
  EXPECT_LT(query(disk, "SELECT count(*) FROM blocks"), blocks / 4);
  EXPECT_EQ(contents_of(on(disk)).value(), model);
}

TEST(SnapshotUpdate, scattered_changes_write_a_bounded_multiple_of_their_commits) {
  SqliteVfs disk;
  Contents model;
  constexpr std::uint64_t cells = 10'000;
  store_cells(on(disk), noisy_cells(cells), model);
  const auto store = sqlite::DiskStore::open(on(disk)).value();
  std::mt19937_64 random(3);
  std::uint64_t committed = 0;
  disk.synced_bytes = 0;
  while (committed < 10'000'000) {
    Cells changed;
    for (int i = 0; i < 500; ++i) changed.push_back({key_of(random() % cells), noise(random, 100)});
    const PersistBatch batch = checkpoint_of(std::move(changed));
    committed += batch.bytes();
    ASSERT_TRUE(store->write(batch));
  }
  // Twice for the commit log, which is extended with zeros, and twice for the database.
  EXPECT_LT(disk.synced_bytes, committed * 9 / 2);
}

TEST(SnapshotUpdate, a_damaged_block_is_not_merged_under_a_new_checksum) {
  SqliteVfs disk;
  Contents model;
  store_cells(on(disk), noisy_cells(2000), model);
  const auto store = sqlite::DiskStore::open(on(disk)).value();
  ASSERT_TRUE(store->load());
  query(disk, "UPDATE blocks SET checksum = checksum + 1 WHERE rowid = 1");
  ASSERT_TRUE(store->write(checkpoint_of({{key_of(1), "changed"}})));
  const Status closed = store->close();
  ASSERT_FALSE(closed);
  EXPECT_EQ(closed.error().code, ErrorCode::corrupt);
}

TEST(SnapshotUpdate, a_log_row_with_a_damaged_space_is_not_deleted_with_that_space) {
  SqliteVfs disk;
  PersistBatch batch = checkpoint_of(noisy_cells(2000));
  batch.spaces.push_back({"other", ReplicaId::from_words(2, 2)});
  batch.log.push_back({"other", RecordKind::event, "acknowledged"});
  ASSERT_TRUE(sqlite::DiskStore::open(on(disk)).value()->write(batch));
  const auto store = sqlite::DiskStore::open(on(disk)).value();
  ASSERT_TRUE(store->load());
  query(disk, "UPDATE log SET space = (SELECT id FROM spaces WHERE name = 's')");
  ASSERT_TRUE(store->write(checkpoint_of({})));
  EXPECT_FALSE(store->close());
  EXPECT_FALSE(contents_of(on(disk)));
}

TEST(SnapshotUpdate, a_damaged_pointer_map_is_not_taken_for_a_read_error) {
  SqliteVfs disk;
  Contents model;
  store_cells(on(disk), noisy_cells(40'000), model);
  const auto files = disk.contents();
  constexpr std::size_t page_bytes = 4096;
  for (const std::size_t map_page : {2u, 822u}) {
    auto damaged = files;
    damaged[database].at((map_page - 1) * page_bytes + std::size_t{20} * 5) = 9;
    disk.replace_contents(damaged);
    const Error error = contents_of(on(disk)).error();
    EXPECT_NE(error.message.find("ptrmap"), std::string::npos) << error.to_string();
    EXPECT_EQ(error.code, ErrorCode::corrupt);
  }
}

TEST(SnapshotUpdate, the_first_start_after_a_crash_in_an_update_can_load_lazily) {
  SqliteVfs disk;
  SqliteOptions options = on(disk, 8u << 10);
  Contents before;
  store_cells(options, noisy_cells(100), before);
  const auto files = disk.contents();
  int journals = 0;
  for (std::uint64_t operation = 1;; ++operation) {
    SCOPED_TRACE("operation " + std::to_string(operation));
    disk.replace_contents(files);
    options.read_only = false;
    auto store = sqlite::DiskStore::open(options).value();
    ASSERT_TRUE(store->load());
    disk.stop_at = disk.operations + operation;
    (void)store->write(checkpoint_of(noisy_cells(100, 2)));
    const bool has_crashed = disk.operations >= disk.stop_at;
    store.reset();
    disk.stop_at = 0;
    if (!has_crashed) break;
    journals += disk.contents().contains("/store/rejoin.db-journal") ? 1 : 0;
    options.read_only = operation % 2 == 0;
    store = sqlite::DiskStore::open(options).value();
    ContentsVisitor visitor;
    const Status loaded = store->load_lazily(visitor);
    ASSERT_TRUE(loaded) << loaded.error().to_string();
    const auto space = store->cell_reader()->read_with_log("s");
    ASSERT_TRUE(space) << space.error().to_string();
  }
  EXPECT_GT(journals, 10);
}

// The disk fails from each operation of an update on, so that its rollback fails too.
TEST(SnapshotUpdate, held_files_are_whole_after_an_update_that_failed) {
  SqliteVfs disk;
  Contents before;
  store_cells(on(disk, 8u << 10), noisy_cells(100), before);
  const auto files = disk.contents();
  const PersistBatch batch = checkpoint_of(noisy_cells(100, 2));
  Contents after = before;
  play(after, batch);
  int journals = 0;
  for (std::uint64_t operation = 1;; ++operation) {
    SCOPED_TRACE("operation " + std::to_string(operation));
    disk.replace_contents(files);
    const auto store = sqlite::DiskStore::open(on(disk, 8u << 10)).value();
    ASSERT_TRUE(store->load());
    disk.stop_at = disk.operations + operation;
    const bool is_written = store->write(batch).ok();
    const bool has_failed = disk.operations >= std::exchange(disk.stop_at, 0);
    if (!has_failed) break;
    if (!is_written) continue;
    journals += disk.contents().contains("/store/rejoin.db-journal") ? 1 : 0;
    ASSERT_TRUE(store->hold());
    auto held = disk.contents();
    held.erase("/store/rejoin.db-journal");
    SqliteVfs copy;
    copy.replace_contents(held);
    const auto found = contents_of(on(copy));
    ASSERT_TRUE(found) << found.error().to_string();
    ASSERT_EQ(*found, after);
  }
  EXPECT_GT(journals, 10);
}

TEST(SnapshotUpdate, a_copy_that_overlaps_an_update_is_refused_or_whole) {
  SqliteVfs disk;
  Contents before;
  store_cells(on(disk), noisy_cells(2000), before);
  const std::string old_file = disk.contents().at(database);
  Contents after = before;
  store_cells(on(disk), noisy_cells(1500, 2), after);
  const std::string new_file = disk.contents().at(database);
  int refused = 0;
  for (std::size_t copied = 0; copied <= old_file.size(); copied += 2048) {
    SCOPED_TRACE("updated after " + std::to_string(copied) + " bytes");
    disk.replace_contents({{database, old_file.substr(0, copied) +
                                          new_file.substr(std::min(copied, new_file.size()))}});
    const auto found = contents_of(on(disk));
    if (found) {
      ASSERT_TRUE(*found == before || *found == after);
    } else {
      ASSERT_EQ(found.error().code, ErrorCode::corrupt) << found.error().to_string();
      ++refused;
    }
  }
  EXPECT_GT(refused, 10);
}

TEST(SnapshotUpdate, damage_in_a_copy_of_a_running_node_names_the_copying) {
  const TempDirectory original, copy;
  Contents model;
  store_cells({.directory = original.path()}, noisy_cells(2000), model);
  const auto error_of_damaged_copy = [&] {
    for (auto [name, bytes] : files_of(original.path())) {
      if (name == "rejoin.db") bytes.replace(bytes.size() / 2, 8192, 8192, 'x');
      write_whole(copy.file(name), bytes);
    }
    return contents_of({.directory = copy.path()}).error().message;
  };
  EXPECT_EQ(error_of_damaged_copy().find("rejoin backup"), std::string::npos);
  const auto store = sqlite::DiskStore::open({.directory = original.path()}).value();
  ASSERT_TRUE(store->load());
  EXPECT_NE(error_of_damaged_copy().find("rejoin backup"), std::string::npos);
}

TEST(SnapshotUpdate, scrubbing_leaves_no_deleted_cell_in_the_database_or_a_journal) {
  const TempDirectory directory;
  const SqliteOptions options{.directory = directory.path(), .vacuum_bytes_min = 16u << 10};
  Contents model;
  Cells cells = noisy_cells(1000);
  cells[500].bytes = "secret secret secret";
  store_cells(options, cells, model);
  ASSERT_NE(readable_bytes(directory.file("rejoin.db")).find("secret"), std::string::npos);
  store_cells(options, {{key_of(500), ""}}, model);
  // A journal that was never synced has no header, and SQLite ignores it.
  write_whole(directory.file("rejoin.db-journal"), std::string(512, '\0') + "secret");
  ASSERT_TRUE(sqlite::DiskStore::open(options).value()->scrub());
  for (const auto& [name, bytes] : files_of(directory.path())) {
    EXPECT_EQ(readable_bytes(directory.file(name)).find("secret"), std::string::npos) << name;
  }
}

// A store of format 3 whose last commit is still in a commit log.
std::map<std::string, std::string> files_of_format_3(Contents& model) {
  SqliteVfs disk;
  store_cells(on(disk), noisy_cells(200), model);
  sqlite::rewrite_in_format_3(database, disk.name());
  const std::string snapshot = disk.contents().at(database);
  const auto store = sqlite::DiskStore::open(on(disk)).value();
  const PersistBatch batch = checkpoint_of(noisy_cells(20, 2));
  EXPECT_TRUE(store->write(batch));
  play(model, batch);
  auto files = disk.contents();
  files[database] = snapshot;
  return files;
}

TEST(SnapshotMigration, survives_a_power_loss_at_any_moment) {
  Contents model;
  const auto files = files_of_format_3(model);
  simulation::Random random(4);
  SqliteVfs disk;
  disk.replace_contents(files);
  ASSERT_TRUE(contents_of(on(disk)));
  const std::uint64_t operations = disk.operations;
  std::set<std::int64_t> formats;
  for (std::uint64_t stop_at = 1; stop_at <= operations; ++stop_at) {
    for (int policy = 0; policy < simulation::unsynced_writes_policies; ++policy) {
      SCOPED_TRACE("operation " + std::to_string(stop_at) + ", policy " + std::to_string(policy));
      disk.replace_contents(files);
      disk.stop_at = disk.operations + stop_at;
      (void)contents_of(on(disk));
      disk.stop_at = 0;
      disk.lose_power(static_cast<simulation::UnsyncedWrites>(policy), random);
      formats.insert(query(disk, "PRAGMA user_version"));
      ASSERT_EQ(contents_of(on(disk)).value(), model);
      ASSERT_EQ(query(disk, "PRAGMA user_version"), 7);
    }
  }
  EXPECT_EQ(formats, (std::set<std::int64_t>{3, 7}));
}

TEST(SnapshotMigration, waits_for_room_while_the_store_keeps_working) {
  Contents model;
  SqliteVfs disk;
  disk.replace_contents(files_of_format_3(model));
  disk.capacity = disk.used() + 8192;
  const auto store = sqlite::DiskStore::open(on(disk)).value();
  EXPECT_EQ(contents_of(*store).value(), model);
  EXPECT_EQ(store->take_maintenance_error().error().code, ErrorCode::disk_full);
  EXPECT_EQ(store->format(), 3);
  disk.capacity = 0;
  const PersistBatch batch = checkpoint_of(noisy_cells(1000, 3));
  ASSERT_TRUE(store->write(batch));
  play(model, batch);
  EXPECT_EQ(store->format(), 7);
  EXPECT_EQ(contents_of(*store).value(), model);
}

}  // namespace rejoin::node::snapshot_update_test
