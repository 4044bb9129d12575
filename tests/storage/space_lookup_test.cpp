// The rows of single spaces, read from a store that is being written.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <atomic>
#include <future>
#include <mutex>
#include <random>
#include <thread>

#include "../node/store_contents.h"
#include "disks/sqlite_vfs.h"
#include "small_spaces.h"

namespace rejoin::node::space_lookup_test {

using simulation::SqliteVfs;
using small_spaces::name_of;

std::unique_ptr<sqlite::DiskStore> open_store(const SqliteOptions& options) {
  auto store = sqlite::DiskStore::open(options).value();
  ContentsVisitor ignored;
  if (!store->load_on_demand().value()) store->load_lazily(ignored).value();
  return store;
}

SqliteOptions on(const SqliteVfs& disk, std::size_t commit_bytes = 4u << 10) {
  return {.directory = "/store",
          .vfs = disk.name(),
          .boot_id = "boot",
          .vacuum_bytes_min = commit_bytes};
}

// Has no entry if the space does not exist.
Contents read_one(sqlite::CellReader& reader, const std::string& name) {
  ContentsVisitor visitor;
  const auto found = reader.read_with_log(name).value();
  if (!found) return {};
  const std::int64_t id = found->row.id;
  visitor.space(found->row).value();
  sqlite::deliver_records(visitor, id, found->records, {}).value();
  reader.cells_of(name)
      ->scan("", [&](auto key, auto bytes) { return visitor.cell(id, key, bytes).ok(); })
      .value();
  return visitor.contents;
}

constexpr std::uint64_t names = 12;

PersistBatch random_batch(std::mt19937_64& random, Contents& model) {
  PersistBatch batch;
  const std::string name = name_of(random() % names);
  const std::string other = name_of(random() % names);
  const bool was_absent = !model.contains(name);
  if (random() % 12 == 0) {
    batch.dropped.push_back(other);
    model.erase(other);
  } else if (random() % 8 == 0 && other != name && model.contains(other)) {
    batch.moved.push_back({other, name});
    model[name] = model.extract(other).mapped();
  }
  if (was_absent || !model.contains(name) || random() % 8 == 0) {
    batch.spaces.push_back({name, ReplicaId::from_words(1, random())});
  }
  const std::string bytes(1 + random() % 900, static_cast<char>(random()));
  if (random() % 3 == 0) {
    batch.checkpoints.push_back({name,
                                 "header " + std::to_string(random()),
                                 {{name_of(random() % 4), random() % 4 == 0 ? "" : bytes}},
                                 HybridTime{random() % 100},
                                 hash_bytes(bytes)});
  } else {
    batch.log.push_back({name, RecordKind::event, bytes});
  }
  play(model, batch);
  return batch;
}

RC_GTEST_PROP(SpaceLookup, equals_a_model_across_snapshots_moves_and_restarts, ()) {
  std::mt19937_64 random(*rc::gen::arbitrary<std::uint64_t>());
  SqliteVfs disk;
  SqliteOptions options = on(disk, random() % 2 == 0 ? 4u << 10 : 40u << 10);
  options.log_row_bytes_max = 500;
  auto store = open_store(options);
  Contents model;
  const std::uint64_t catalog_from = random() % 80;
  for (std::uint64_t round = 0; round < 60; ++round) {
    PersistBatch batch = random_batch(random, model);
    if (round == catalog_from) small_spaces::add_catalog(batch);
    RC_ASSERT(store->write(batch).ok());
    RC_ASSERT(store->take_maintenance_error().ok());
    if (random() % 15 == 0) {
      disk.stop_at = random() % 2;  // killed, or closed
      store.reset();
      disk.stop_at = 0;
      store = open_store(options);
    }
    if (random() % 4 != 0) continue;  // reads change what the reader remembers
    std::vector<std::string> expected;
    const std::string after = name_of(random() % names);
    for (auto it = model.upper_bound(after); it != model.end() && expected.size() < 5; ++it) {
      expected.push_back(it->first);
    }
    RC_ASSERT(store->cell_reader()->names_after(after, 5).value() == expected);
    Contents found;
    for (std::uint64_t i = 0; i < names; ++i) {
      found.merge(read_one(*store->cell_reader(), name_of(i)));
    }
    RC_ASSERT(found == model);
  }
  store.reset();
  RC_ASSERT(contents_of(options).value() == model);
}

// As at a start that migrates the store after it has read the commit logs.
TEST(SpaceLookup, ignores_found_commits_that_the_snapshot_has) {
  const TempDirectory directory;
  const auto store = open_store({.directory = directory.path()});
  sqlite3_vfs* const vfs = sqlite3_vfs_find(nullptr);
  const auto root = sqlite::read_root(*sqlite::open_without_journal(vfs, store->path()).value());
  PersistBatch batch;
  batch.spaces.push_back({"s", ReplicaId::from_words(1, 1)});
  batch.log.push_back({"s", RecordKind::event, "once"});
  store->write(batch).value();
  const auto found =
      sqlite::find_commits(vfs, directory.path(), {root->commits, root->link}, INT64_MAX).value();
  ASSERT_EQ(found.commits.size(), 1U);
  const Contents expected = read_one(*store->cell_reader(), "s");
  store->scrub().value();

  const auto reader = std::make_shared<sqlite::CellReader>(vfs, directory.path(), store->path());
  reader->open(found).value();
  EXPECT_EQ(reader->changed_spaces(), 0U);
  EXPECT_TRUE(read_one(*reader, "s") == expected);
}

// Each commit appends its number to the log of one space, so a lost or repeated record shows.
TEST(SpaceLookup, sees_each_record_once_while_snapshots_are_written) {
  constexpr std::uint64_t spaces = 40;
  constexpr std::uint64_t rounds = 150;
  const TempDirectory directory;
  const auto store = open_store({.directory = directory.path(), .vacuum_bytes_min = 8u << 10});
  const auto record_of = [](std::uint64_t round) {
    return std::to_string(round) + std::string(40, ' ');
  };
  std::atomic<std::uint64_t> written = 0;
  std::jthread writer([&] {
    for (std::uint64_t round = 0; round < rounds; ++round) {
      PersistBatch batch;
      if (round == 20) small_spaces::add_catalog(batch);
      for (std::uint64_t i = 0; i < spaces; ++i) {
        if (round == 0) batch.spaces.push_back({name_of(i), ReplicaId::from_words(1, 1)});
        batch.log.push_back({name_of(i), RecordKind::event, record_of(round)});
      }
      batch.spaces.push_back({name_of(spaces + round), ReplicaId::from_words(1, 1)});
      store->write(batch).value();
      written = round + 1;
    }
  });
  const auto reader = store->cell_reader();
  for (std::uint64_t i = 0, known = 0; known < rounds; ++i) {
    known = written;
    const auto log = read_one(*reader, name_of(i % spaces))[name_of(i % spaces)].log;
    ASSERT_GE(log.size(), known);
    for (std::size_t at = 0; at < log.size(); ++at) ASSERT_EQ(log[at].second, record_of(at));
    if (known > 0) {
      ASSERT_TRUE(reader->read_with_log(name_of(spaces + i % known)).value());
    }
  }
  writer.join();
  EXPECT_TRUE(store->take_maintenance_error());
}

// Real files, whose fsyncs call `on_sync` first.
class SyncHook {
 public:
  SyncHook() {
    vfs_.zName = name;
    vfs_.xOpen = [](sqlite3_vfs*, const char* path, sqlite3_file* file, int flags, int* out) {
      sqlite3_vfs* real = sqlite3_vfs_find(nullptr);
      const int code = real->xOpen(real, path, file, flags, out);
      if (code != SQLITE_OK) return code;
      const std::lock_guard guard(mutex);
      Methods& methods =
          tables.try_emplace(file->pMethods, Methods{*file->pMethods, file->pMethods})
              .first->second;
      methods.xSync = [](sqlite3_file* synced, int how) {
        if (on_sync) on_sync();
        return static_cast<const Methods*>(synced->pMethods)->real->xSync(synced, how);
      };
      file->pMethods = &methods;
      return code;
    };
    sqlite3_vfs_register(&vfs_, 0);
  }
  ~SyncHook() { sqlite3_vfs_unregister(&vfs_); }
  SyncHook(const SyncHook&) = delete;
  SyncHook& operator=(const SyncHook&) = delete;

  static constexpr const char* name = "sync hook";
  static inline std::function<void()> on_sync;

 private:
  struct Methods : sqlite3_io_methods {
    const sqlite3_io_methods* real;
  };
  static inline std::mutex mutex;
  static inline std::map<const sqlite3_io_methods*, Methods> tables;
  sqlite3_vfs vfs_ = *sqlite3_vfs_find(nullptr);
};

// The updates are larger than SQLite's cache, so they also fsync before they commit.
TEST(SpaceLookup, does_not_wait_for_any_fsync) {
  constexpr std::uint64_t spaces = 400;
  const SyncHook hook;
  const TempDirectory directory;
  const SqliteOptions options{
      .directory = directory.path(), .vfs = SyncHook::name, .vacuum_bytes_min = 4u << 10};
  Contents model;
  const auto rewrite_all = [&](char fill) {
    PersistBatch batch;
    for (std::uint64_t i = 0; i < spaces; ++i) {
      batch.spaces.push_back({name_of(i), ReplicaId::from_words(1, 1)});
      batch.checkpoints.push_back({name_of(i), std::string(10'000, fill), {{"key", "cell"}}, {}});
    }
    return batch;
  };
  PersistBatch batch = rewrite_all('a');
  batch.spaces.push_back({"idle", ReplicaId::from_words(1, 1)});
  batch.log.push_back({"idle", RecordKind::event, "record"});
  play(model, batch);
  small_spaces::add_catalog(batch);
  ASSERT_TRUE(open_store(options)->write(batch));

  const auto store = open_store(options);
  const auto reader = store->cell_reader();
  std::vector<std::future<Contents>> reads;
  SyncHook::on_sync = [&] {
    auto& read =
        reads.emplace_back(std::async(std::launch::async, read_one, std::ref(*reader), "idle"));
    if (!HasFailure()) {
      EXPECT_EQ(read.wait_for(std::chrono::seconds(20)), std::future_status::ready);
    }
  };
  EXPECT_TRUE(store->write(rewrite_all('b')));
  while (!store->hold()) std::this_thread::yield();  // until the update has ended
  SyncHook::on_sync = nullptr;
  EXPECT_GE(reads.size(), 8u);
  for (auto& read : reads) EXPECT_EQ(read.get(), (Contents{{"idle", model.at("idle")}}));
  EXPECT_TRUE(store->take_maintenance_error());
}

// One operation fails, or all from there on, and then the power does.
TEST(SpaceLookup, a_failed_update_loses_nothing_and_reads_go_on) {
  std::mt19937_64 random(5);
  simulation::Random luck(5);
  SqliteVfs disk;
  Contents before;
  for (auto store = open_store(on(disk)); before.size() < names;) {
    PersistBatch batch = random_batch(random, before);
    small_spaces::add_catalog(batch);
    ASSERT_TRUE(store->write(batch));
  }
  const auto files = disk.contents();
  Contents after = before;
  PersistBatch batch = random_batch(random, after);
  PersistBatch large;
  large.log.push_back({after.begin()->first, RecordKind::event, std::string(5000, 'x')});
  play(after, large);
  int failed_updates = 0;
  for (std::uint64_t step = 2;; ++step) {
    SCOPED_TRACE("step " + std::to_string(step));
    disk.replace_contents(files);
    auto store = open_store(on(disk));
    ASSERT_TRUE(store->write(batch));
    std::uint64_t& fault = step % 2 == 0 ? disk.fail_at : disk.stop_at;
    fault = disk.operations + step / 2;
    const bool is_written = store->write(large).ok();
    if (disk.operations < std::exchange(fault, 0)) break;
    if (!is_written) continue;
    failed_updates += store->take_maintenance_error() ? 0 : 1;
    for (const auto& [name, space] : after) {
      ASSERT_EQ(read_one(*store->cell_reader(), name), (Contents{{name, space}}));
    }
    disk.stop_at = luck.below(2);
    store.reset();
    disk.stop_at = 0;
    const auto policy = luck.below(simulation::unsynced_writes_policies);
    disk.lose_power(static_cast<simulation::UnsyncedWrites>(policy), luck);
    ASSERT_EQ(contents_of(on(disk)).value(), after);
  }
  EXPECT_GT(failed_updates, 20);
}

void store_spaces(const SqliteOptions& options, std::uint64_t count) {
  PersistBatch batch;
  small_spaces::add_catalog(batch);
  for (std::uint64_t i = 0; i < count; ++i) {
    batch.spaces.push_back({name_of(i), ReplicaId::from_words(1, 1)});
    batch.checkpoints.push_back({name_of(i), "header", {{"key", "cell"}}, {}});
  }
  batch.spaces.push_back({"awake", ReplicaId::from_words(1, 1)});
  batch.log.push_back({"awake", RecordKind::event, "record"});
  open_store(options)->write(batch).value();
}

// On real files, because a store on a simulated disk counts as small, and is verified at startup.
class DamagedSpaces : public testing::Test {
 protected:
  void SetUp() override { store_spaces(options_, 300); }
  void execute(const char* sql) const {
    sqlite::Connection::open(database_, SQLITE_OPEN_READWRITE, "").value()->execute(sql).value();
  }

  const TempDirectory directory_;
  const std::string database_ = directory_.file("rejoin.db");
  const SqliteOptions options_{.directory = directory_.path(), .vacuum_bytes_min = 4u << 10};
};

TEST_F(DamagedSpaces, a_row_is_not_read_by_a_start_or_by_an_update_of_other_spaces) {
  execute("UPDATE spaces SET last_time = 7 WHERE name = 'user-150'");
  auto store = open_store(options_);
  EXPECT_EQ(store->cell_reader()->read_with_log("user-150").error().code, ErrorCode::corrupt);
  EXPECT_TRUE(store->cell_reader()->read_with_log("user-151").value());
  PersistBatch batch;
  batch.log.push_back({"user-150", RecordKind::event, "record"});
  EXPECT_EQ(store->write(batch).error().code, ErrorCode::corrupt);
  batch.log.front().space = "user-151";
  EXPECT_TRUE(store->write(batch));
  EXPECT_TRUE(store->close());
  store.reset();
  EXPECT_EQ(contents_of(options_).error().code, ErrorCode::corrupt);
}

TEST_F(DamagedSpaces, a_name_in_the_index_is_not_taken_for_an_absent_space) {
  const std::string intact = files_of(directory_.path()).at("rejoin.db");
  const std::string name = "user-277";
  int errors = 0;
  for (std::size_t at = intact.find(name); at != std::string::npos; at = intact.find(name, ++at)) {
    for (const char first : {'a', 'z'}) {
      std::string damaged = intact;
      damaged[at] = first;
      write_whole(database_, damaged);
      const auto found = open_store(options_)->cell_reader()->read_with_log(name);
      if (found) {  // the bytes were unused
        ASSERT_TRUE(*found);
        continue;
      }
      ++errors;
      EXPECT_EQ(found.error().code, ErrorCode::corrupt);
      EXPECT_EQ(contents_of(options_).error().code, ErrorCode::corrupt);
    }
  }
  EXPECT_EQ(errors, 4);  // in the table and in the index
}

TEST_F(DamagedSpaces, a_lost_log_row_is_noticed_at_startup_and_later) {
  auto store = open_store(options_);
  execute("DELETE FROM log");
  EXPECT_EQ(store->cell_reader()->read_with_log("awake").error().code, ErrorCode::corrupt);
  store.reset();
  store = sqlite::DiskStore::open(options_).value();
  EXPECT_EQ(store->load_on_demand().error().code, ErrorCode::corrupt);
}

TEST(SpaceLookup, an_update_writes_as_much_among_many_spaces_as_among_few) {
  const auto bytes_written = [](std::uint64_t spaces) {
    SqliteVfs disk;
    store_spaces(on(disk), spaces);
    disk.synced_bytes = 0;
    PersistBatch batch;
    batch.checkpoints.push_back({name_of(7), "changed", {{"key", "changed"}}, {}});
    open_store(on(disk))->write(batch).value();
    return disk.synced_bytes;
  };
  EXPECT_LT(bytes_written(5000), bytes_written(100) * 3 / 2);
}

TEST(SpaceLookup, commits_to_many_spaces_start_a_snapshot_before_the_log_is_full) {
  const SqliteVfs disk;
  const auto store = open_store(on(disk, 16u << 20));
  PersistBatch batch;
  small_spaces::add_catalog(batch);
  for (std::uint64_t i = 0; i < 20'000; ++i) {
    batch.spaces.push_back({name_of(i), ReplicaId::from_words(1, 1)});
    if (batch.spaces.size() == 1000) store->write(std::exchange(batch, {})).value();
  }
  EXPECT_LT(store->cell_reader()->changed_spaces(), 4000u);
}

// SQLite does this when a reader that shares the connection meets an I/O error.
TEST(SpaceLookup, an_update_that_is_rolled_back_during_a_pause_writes_nothing_more) {
  const SqliteVfs disk;
  store_spaces(on(disk), 10);
  const std::string before = disk.contents().at("/store/rejoin.db");
  PersistBatch batch;
  for (std::uint64_t i = 0; i < 3; ++i) batch.log.push_back({name_of(i), RecordKind::event, "x"});
  std::string bytes;
  sqlite::append_changes(bytes, batch);
  sqlite::Changes changes;
  ASSERT_TRUE(changes.add(bytes));
  auto connection =
      sqlite::Connection::open("/store/rejoin.db", SQLITE_OPEN_READWRITE, disk.name()).value();
  const auto updated =
      sqlite::update_snapshot(sqlite3_vfs_find(disk.name().c_str()), *connection, changes, {9, 9},
                              {1000, 1000}, [&](const std::function<void()>& work) {
                                work();
                                (void)connection->execute("ROLLBACK");
                              });
  EXPECT_EQ(updated.error().code, ErrorCode::io);
  connection.reset();
  EXPECT_TRUE(disk.contents().at("/store/rejoin.db") == before);
}

}  // namespace rejoin::node::space_lookup_test
