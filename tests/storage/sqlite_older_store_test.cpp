// Stores of formats 1 and 2, whose database took each commit by a write-ahead log of SQLite's.
#include <gtest/gtest.h>
#include <xxhash.h>

#include "../node/store_contents.h"
#include "disks/sqlite_vfs.h"
#include "older_formats.h"
#include "rejoin/crdt/codec.h"

namespace rejoin::node {
namespace sqlite_older_store_test {

SqliteOptions on(const simulation::SqliteVfs& disk, const std::string& boot) {
  SqliteOptions options;
  options.directory = "/store";
  options.vfs = disk.name();
  options.boot_id = boot;
  return options;
}

std::string acknowledged_by_format_2(std::int64_t commits, const std::string& boot) {
  std::string out = "RJNACK1\n";
  Writer to(out);
  to.fixed64(static_cast<std::uint64_t>(commits));
  to.fixed64(sqlite::boot_hash(boot));
  to.fixed64(0);
  to.fixed64(XXH3_64bits(out.data(), out.size()));
  return out;
}

struct OlderStore {
  Contents contents;
  std::map<std::string, std::string> closed;  // its files after a clean end
  std::map<std::string, std::string> killed;  // and after none: the last commit is in the log
};

OlderStore older_store(int format) {
  OlderStore out;
  simulation::SqliteVfs disk;
  {
    auto store = sqlite::DiskStore::open(on(disk, "boot"));
    Workload workload(3, 3);
    for (int i = 0; i < 50; ++i) {
      const PersistBatch batch = workload.next();
      EXPECT_TRUE((*store)->write(batch).ok());
      play(out.contents, batch);
    }
  }
  sqlite::rewrite_in_format_3("/store/rejoin.db", disk.name());
  auto db = sqlite::Connection::open("/store/rejoin.db", SQLITE_OPEN_READWRITE, disk.name());
  const auto run = [&](const std::string& sql) {
    const Status status = (*db)->execute(sql.c_str());
    EXPECT_TRUE(status.ok()) << sql << ": " << status.error().to_string();
  };
  run("PRAGMA locking_mode=EXCLUSIVE");
  run("PRAGMA journal_mode=WAL");
  run("PRAGMA user_version=" + std::to_string(format));

  // One more commit, as that version made it: a log row, and the root row anew.
  auto root = sqlite::read_root(**db);
  EXPECT_TRUE(root.ok());
  const std::int64_t space = (*db)->query_integer("SELECT min(id) FROM spaces").value();
  const std::string name = (*db)->query_text("SELECT name FROM spaces ORDER BY id LIMIT 1").value();
  std::string records;
  sqlite::append_record(records, RecordKind::event, "the last one");
  const std::int64_t number = 1'000'000;
  const std::int64_t checksum = sqlite::log_checksum(number, space, false, records);
  root->commits += 1;
  root->link = number;
  root->log.add(checksum);
  run("BEGIN");
  auto row = (*db)->prepare("INSERT INTO log VALUES(?, ?, 0, ?, ?)");
  EXPECT_TRUE(
      row->bind(1, number).bind(2, space).bind_blob(3, records).bind(4, checksum).run().ok());
  *row = sqlite::Statement();
  run("REPLACE INTO root VALUES(1, " + std::to_string(root->commits) + ", " +
      std::to_string(number) + ", " + std::to_string(root->log.rows) + ", " +
      std::to_string(static_cast<std::int64_t>(root->log.sum)) + ", " +
      std::to_string(root->spaces.rows) + ", " +
      std::to_string(static_cast<std::int64_t>(root->spaces.sum)) + ", " +
      std::to_string(root->checksum()) + ")");
  run("COMMIT");
  out.contents.at(name).log.emplace_back(RecordKind::event, "the last one");

  out.killed = disk.contents();
  db->reset();
  out.closed = disk.contents();
  for (auto* files : {&out.killed, &out.closed}) {
    (*files)["/store/rejoin.acked"] = acknowledged_by_format_2(root->commits, "boot");
  }
  EXPECT_TRUE(out.killed.contains("/store/rejoin.db-wal"));
  EXPECT_FALSE(out.closed.contains("/store/rejoin.db-wal"));
  return out;
}

PersistBatch one_more(const Contents& contents) {
  PersistBatch batch;
  batch.log.push_back({contents.begin()->first, RecordKind::event, "by the present version"});
  return batch;
}

TEST(SqliteOlderStore, is_taken_over_whole_and_goes_on) {
  for (const int format : {1, 2}) {
    const OlderStore older = older_store(format);
    for (const auto* files : {&older.closed, &older.killed}) {
      SCOPED_TRACE("format " + std::to_string(format) +
                   (files == &older.killed ? ", killed" : ", closed"));
      simulation::SqliteVfs disk;
      disk.replace_contents(*files);
      Contents contents = older.contents;
      {
        auto store = sqlite::DiskStore::open(on(disk, "boot"));
        ASSERT_TRUE(store.ok()) << store.error().to_string();
        auto found = contents_of(**store);
        ASSERT_TRUE(found.ok()) << found.error().to_string();
        EXPECT_EQ(*found, contents);
        EXPECT_EQ((*store)->uncertain(), files == &older.killed);
        ASSERT_TRUE((*store)->write(one_more(contents)).ok());
        play(contents, one_more(contents));
      }
      EXPECT_FALSE(disk.contents().contains("/store/rejoin.db-wal"));
      auto found = contents_of(on(disk, "boot"));
      ASSERT_TRUE(found.ok()) << found.error().to_string();
      EXPECT_EQ(*found, contents);
    }
  }
}

TEST(SqliteOlderStore, is_read_without_being_changed) {
  const OlderStore older = older_store(2);
  for (const auto* files : {&older.closed, &older.killed}) {
    simulation::SqliteVfs disk;
    disk.replace_contents(*files);
    SqliteOptions options = on(disk, "boot");
    options.read_only = true;
    auto found = contents_of(options);
    ASSERT_TRUE(found.ok()) << found.error().to_string();
    EXPECT_EQ(*found, older.contents);
    EXPECT_TRUE(disk.contents() == *files);
  }
}

TEST(SqliteOlderStore, survives_a_power_loss_at_any_moment_of_its_takeover) {
  const OlderStore older = older_store(2);
  simulation::Random random(5);
  for (const auto* files : {&older.closed, &older.killed}) {
    simulation::SqliteVfs disk;
    disk.replace_contents(*files);
    ASSERT_TRUE(contents_of(on(disk, "boot")).ok());
    const std::uint64_t operations = disk.operations;
    ASSERT_GT(operations, 5u);
    for (std::uint64_t stop_at = 1; stop_at <= operations; ++stop_at) {
      for (int policy = 0; policy < simulation::unsynced_writes_policies; ++policy) {
        SCOPED_TRACE("power lost at operation " + std::to_string(stop_at) + ", unsynced writes " +
                     std::to_string(policy));
        disk.replace_contents(*files);
        disk.operations = 0;
        disk.stop_at = stop_at;
        (void)contents_of(on(disk, "boot"));
        disk.stop_at = 0;
        disk.lose_power(static_cast<simulation::UnsyncedWrites>(policy), random);
        auto found = contents_of(on(disk, "second boot"));
        ASSERT_TRUE(found.ok()) << found.error().to_string();
        ASSERT_EQ(*found, older.contents);
      }
    }
  }
}

}  // namespace sqlite_older_store_test
}  // namespace rejoin::node
