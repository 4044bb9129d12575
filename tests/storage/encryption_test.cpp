// The encrypted store on a simulated disk. tests/encryption has the tests with real nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <xxhash.h>

#include <array>
#include <set>

#include "../node/store_contents.h"
#include "base/encryption/data_key.h"
#include "disks/sqlite_vfs.h"
#include "rejoin/crdt/codec.h"
#include "storage/sealed_batch.h"

namespace rejoin::node::encryption_test {

using simulation::SqliteVfs;
using simulation::UnsyncedWrites;
using sqlite::Connection;
using sqlite::DiskStore;
using sqlite::EncryptingVfs;

constexpr const char* database = "/store/rejoin.db";
constexpr const char* first_log = "/store/rejoin.commits-0";
constexpr std::string_view marker = "4111-1111-1111-1111";

CipherPtr cipher() { return std::make_shared<const Cipher>(Cipher::Key{1}); }

SqliteOptions on(const SqliteVfs& disk, std::size_t commit_bytes = 8U << 10) {
  return {.directory = "/store",
          .vfs = disk.name(),
          .boot_id = "boot",
          .vacuum_bytes_min = commit_bytes,
          .cipher = cipher()};
}

std::string noise(std::mt19937_64& random, std::size_t size) {
  std::string bytes(size, '\0');
  for (char& c : bytes) c = static_cast<char>(random());
  return bytes;
}

// Each cell contains the marker.
PersistBatch cells(std::uint64_t seed, int count, std::size_t bytes = 100) {
  std::mt19937_64 random(seed);
  PersistBatch batch;
  batch.spaces.push_back({"s", ReplicaId::from_words(1, 1)});
  batch.checkpoints.push_back({"s", "header", {}, HybridTime{1}});
  for (int i = 0; i < count; ++i) {
    batch.checkpoints[0].dirty_cells.push_back(
        {"key " + std::to_string(1000 + i), "x" + std::string(marker) + noise(random, bytes)});
  }
  return batch;
}

void kill(SqliteVfs& disk, std::unique_ptr<DiskStore>& store) {
  disk.stop_at = 1;
  store.reset();
  disk.stop_at = 0;
}

bool has_marker(const SqliteVfs& disk) {
  return std::ranges::any_of(disk.contents(), [](const auto& file) {
    return file.second.find(marker) != std::string::npos;
  });
}

// Calls `check` after a power loss of each kind at each operation of `work`. Returns their number.
int after_each_power_loss(SqliteVfs& disk, const std::function<void()>& work,
                          const std::function<void()>& check) {
  const auto files = disk.contents();
  for (int operation = 1;; ++operation) {
    disk.replace_contents(files);
    disk.stop_at = disk.operations + static_cast<std::uint64_t>(operation);
    work();
    if (disk.operations < std::exchange(disk.stop_at, 0)) return operation;
    const auto crashed = disk.snapshot();
    for (int policy = 0; policy < simulation::unsynced_writes_policies; ++policy) {
      SCOPED_TRACE("operation " + std::to_string(operation) + ", policy " + std::to_string(policy));
      disk.restore(crashed);
      simulation::Random luck(static_cast<std::uint64_t>(operation));
      disk.lose_power(static_cast<UnsyncedWrites>(policy), luck);
      check();
      if (testing::Test::HasFailure()) return operation;
    }
  }
}

TEST(Encryption, a_store_gives_back_what_was_written) {
  for (std::uint64_t seed = 0; seed < 4; ++seed) {
    SqliteVfs disk;
    Workload workload(seed);
    Contents model;
    for (int start = 0; start < 4; ++start) {
      auto store = DiskStore::open(on(disk, 64U << 10)).value();
      ASSERT_EQ(contents_of(*store).value(), model);
      for (int i = 0; i < 40; ++i) {
        const PersistBatch batch = workload.next();
        ASSERT_TRUE(store->write(batch));
        play(model, batch);
      }
      if (start % 2 == 0) kill(disk, store);
    }
  }
}

TEST(Encryption, an_update_survives_a_power_loss_at_any_moment_and_leaves_no_plaintext) {
  SqliteVfs disk;
  Contents before;
  ASSERT_TRUE(DiskStore::open(on(disk)).value()->write(cells(1, 100)));
  play(before, cells(1, 100));
  Contents after = before;
  play(after, cells(2, 150));
  bool is_acknowledged = false;
  int journals = 0;
  const auto write = [&] {
    auto store = DiskStore::open(on(disk));
    is_acknowledged = store && (*store)->write(cells(2, 150));
  };
  after_each_power_loss(disk, write, [&] {
    journals += disk.contents().contains("/store/rejoin.db-journal") ? 1 : 0;
    EXPECT_FALSE(has_marker(disk));
    SqliteOptions options = on(disk);
    options.boot_id = "next boot";
    const auto found = contents_of(options);
    ASSERT_TRUE(found) << found.error().to_string();
    EXPECT_TRUE(*found == after || (!is_acknowledged && *found == before));
  });
  EXPECT_GT(journals, 50);
}

TEST(Encryption, the_marker_is_visible_without_a_cipher) {
  const SqliteVfs disk;
  SqliteOptions options = on(disk, 1U << 20);
  options.cipher = nullptr;
  const auto store = DiskStore::open(options).value();
  ASSERT_TRUE(store->write(cells(1, 100)));
  EXPECT_TRUE(has_marker(disk));
}

// The history and the search indexes use this mode.
TEST(Encryption, a_write_ahead_log_keeps_synced_commits_through_any_power_loss) {
  SqliteVfs disk;
  EncryptingVfs vfs(sqlite3_vfs_find(disk.name().c_str()), cipher());
  const auto open = [&]() -> Result<std::unique_ptr<Connection>> {
    REJOIN_TRY_ASSIGN(auto connection,
                      Connection::open("/history.db", SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
                                       vfs.get()->zName));
    REJOIN_TRY(connection->execute(
        "PRAGMA locking_mode=EXCLUSIVE;PRAGMA journal_mode=WAL;PRAGMA synchronous=NORMAL;"
        "PRAGMA wal_autocheckpoint=10;PRAGMA journal_size_limit=9000;"
        "CREATE TABLE IF NOT EXISTS t(text)"));
    return connection;
  };
  const std::string insert =
      "INSERT INTO t VALUES('" + std::string(marker) + "' || hex(zeroblob(1500)))";
  std::int64_t synced = 0;
  const auto write = [&] {
    synced = 0;
    const auto connection = open();
    for (int row = 1; connection && row <= 12; ++row) {
      if (!(*connection)->execute(insert.c_str())) return;
      if (row % 2 == 0 && sqlite::sync_log((*connection)->handle())) synced = row;
    }
  };
  const int operations = after_each_power_loss(disk, write, [&] {
    EXPECT_FALSE(has_marker(disk));
    const auto connection = open();
    ASSERT_TRUE(connection) << connection.error().to_string();
    EXPECT_EQ((*connection)->query_text("PRAGMA integrity_check").value_or("failed"), "ok");
    EXPECT_GE((*connection)->query_integer("SELECT count(*) FROM t").value_or(-1), synced);
  });
  EXPECT_GT(operations, 80);
}

TEST(Encryption, temporary_files_are_encrypted) {
  SqliteVfs disk;
  EncryptingVfs vfs(sqlite3_vfs_find(disk.name().c_str()), cipher());
  const auto connection =
      Connection::open("/a.db", SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, vfs.get()->zName)
          .value();
  const std::string fill =
      "PRAGMA temp_store=FILE;PRAGMA temp.cache_size=5;CREATE TEMP TABLE t AS WITH RECURSIVE n(i) "
      "AS (SELECT 1 UNION SELECT i + 1 FROM n LIMIT 9000) SELECT '" +
      std::string(marker) + "' AS text FROM n";
  ASSERT_TRUE(connection->execute(fill.c_str()));
  EXPECT_GT(disk.used(), 100'000U);
  EXPECT_FALSE(has_marker(disk));
  EXPECT_EQ(connection->query_integer("SELECT sum(length(text)) FROM t").value(),
            9000 * std::ssize(marker));
}

TEST(Encryption, a_flipped_bit_or_a_moved_page_in_the_database_is_detected) {
  SqliteVfs disk;
  ASSERT_TRUE(DiskStore::open(on(disk)).value()->write(cells(1, 200)));
  ASSERT_TRUE(DiskStore::open(on(disk)).value()->write(cells(2, 1, 20'000)));  // overflow pages
  const auto files = disk.contents();
  const auto expect_damage = [&](const std::function<void(std::string&)>& change) {
    auto damaged = files;
    change(damaged[database]);
    disk.replace_contents(damaged);
    const auto found = contents_of(on(disk));
    ASSERT_FALSE(found);
    EXPECT_EQ(found.error().code, ErrorCode::corrupt) << found.error().to_string();
  };
  for (std::size_t at = 0; at < files.at(database).size(); at += 199) {
    SCOPED_TRACE(at);
    expect_damage([&](std::string& file) { file[at] = static_cast<char>(file[at] ^ 1 << at % 8); });
  }
  constexpr auto page = EncryptingVfs::stored_page_bytes;
  expect_damage([](std::string& file) {
    std::swap_ranges(file.end() - page, file.end(), file.end() - 2 * page);
  });
}

TEST(Encryption, a_part_of_a_damaged_page_is_not_read_as_zeros) {
  SqliteVfs disk;
  ASSERT_TRUE(DiskStore::open(on(disk)).value()->write(cells(1, 100)));
  auto files = disk.contents();
  files.at(database).at(EncryptingVfs::stored_page_bytes + 50) ^= 1;
  disk.replace_contents(files);
  EncryptingVfs vfs(sqlite3_vfs_find(disk.name().c_str()), cipher());
  const auto connection =
      Connection::open(database, SQLITE_OPEN_READONLY, vfs.get()->zName).value();
  sqlite3_file* file = nullptr;
  sqlite3_file_control(connection->handle(), "main", SQLITE_FCNTL_FILE_POINTER,
                       static_cast<void*>(&file));
  std::array<char, 200> part{};
  EXPECT_EQ(file->pMethods->xRead(file, part.data(), part.size(), 4), SQLITE_OK);
  EXPECT_EQ(file->pMethods->xRead(file, part.data(), part.size(), EncryptingVfs::page_bytes + 4),
            SQLITE_CORRUPT);
}

TEST(Encryption, a_changed_commit_is_rejected_although_its_checksum_fits) {
  SqliteVfs disk;
  auto store = DiskStore::open(on(disk, 1U << 20)).value();
  ASSERT_TRUE(store->write(cells(1, 100)));
  kill(disk, store);
  const auto files = disk.contents();
  constexpr std::size_t frame_start = 32;
  for (const int flipped : {0, 1}) {
    auto changed = files;
    std::string& log = changed.at(first_log);
    const std::size_t size = 16 + Reader(std::string_view(log).substr(frame_start)).fixed64();
    log[frame_start + size - 100] = static_cast<char>(log[frame_start + size - 100] ^ flipped);
    std::string link;
    Writer(link).fixed64(XXH3_64bits_withSeed(&log[frame_start], size, 0));
    log.replace(frame_start + size, link.size(), link);
    disk.replace_contents(changed);
    const FoundContents found = found_at(on(disk, 1U << 20)).value();
    EXPECT_EQ(found.contents.empty(), flipped == 1);
    EXPECT_EQ(found.uncertain, flipped == 1);
    EXPECT_EQ(disk.contents().contains(std::string(first_log) + ".unused"), flipped == 1);
    EXPECT_FALSE(has_marker(disk));
  }
}

TEST(Encryption, commits_that_are_set_aside_stay_encrypted) {
  SqliteVfs disk;
  auto store = DiskStore::open(on(disk, 1U << 20)).value();
  ASSERT_TRUE(store->write(cells(1, 10)));
  ASSERT_TRUE(store->write(cells(2, 100)));
  kill(disk, store);
  auto files = disk.contents();
  files.at(first_log).at(8000) ^= 1;
  disk.replace_contents(files);
  EXPECT_TRUE(found_at(on(disk, 1U << 20)).value().uncertain);
  EXPECT_EQ(disk.contents().at(std::string(first_log) + ".unused"), files.at(first_log));
}

TEST(Encryption, single_cells_are_read_from_commits_of_both_logs) {
  SqliteVfs disk;
  Contents model;
  for (std::uint64_t start = 0; start < 3; ++start) {
    auto store = DiskStore::open(on(disk, 64U << 10)).value();
    ContentsVisitor ignored;
    ASSERT_TRUE(store->load_lazily(ignored));
    for (std::uint64_t i = 0; i < 30; ++i) {
      const PersistBatch batch = cells(i + start, static_cast<int>(1 + i * 7 % 11), i * i * 11);
      ASSERT_TRUE(store->write(batch));
      play(model, batch);
      std::map<std::string, std::string> found;
      ASSERT_TRUE(store->cell_reader()->cells_of("s")->scan(
          "", [&](std::string_view key, std::string_view bytes) {
            return found.emplace(key, bytes).second;
          }));
      ASSERT_EQ(found, model.at("s").cells);
    }
    kill(disk, store);
  }
}

TEST(Encryption, clones_of_a_disk_use_different_nonces) {
  SqliteVfs disk;
  ASSERT_TRUE(DiskStore::open(on(disk)).value()->write(cells(1, 100)));
  const auto image = disk.contents();
  std::set<std::string> nonces;
  for (int clone = 0; clone < 5; ++clone) {
    disk.replace_contents(image);
    ASSERT_TRUE(DiskStore::open(on(disk)).value()->write(cells(2, 100)));
    nonces.insert(disk.contents().at(database).substr(0, 24));
  }
  EXPECT_EQ(nonces.size(), 5U);
}

TEST(Encryption, a_sealed_batch_opens_in_any_range_and_only_unchanged) {
  const Cipher key(Cipher::Key{2});
  std::mt19937_64 random(1);
  for (const std::size_t size : {0U, 1U, 4095U, 4096U, 4097U, 8192U, 20'000U}) {
    const std::string plain = noise(random, size);
    std::string sealed;
    sqlite::SealedBatch::seal(key, 7, plain, sealed);
    const auto opens = [&](std::string bytes, std::int64_t commit = 7) {
      return sqlite::SealedBatch::open_in_place(key, commit, bytes).has_value();
    };
    std::string copy = sealed;
    EXPECT_EQ(sqlite::SealedBatch::open_in_place(key, 7, copy), plain);
    EXPECT_FALSE(opens(sealed, 8));
    EXPECT_EQ(opens(sealed.substr(0, 4136)), sealed.size() <= 4136);
    const sqlite::SealedBatch batch(key, 7, size);
    for (int i = 0; i < 100 && size > 0; ++i) {
      const std::size_t offset = random() % size;
      const sqlite::SealedBatch::Range range{offset, 1 + random() % (size - offset)};
      const auto chunks = batch.chunks_of(range);
      EXPECT_EQ(batch.open(range, sealed.substr(chunks.offset, chunks.size)),
                plain.substr(range.offset, range.size));
      EXPECT_FALSE(batch.open(range, sealed.substr(chunks.offset, random() % chunks.size)));
      EXPECT_FALSE(opens(sealed.substr(0, random() % sealed.size())));
      EXPECT_FALSE(opens(sealed + noise(random, 1 + random() % 100)));
    }
  }
}

TEST(Encryption, a_damaged_data_key_differs_from_a_wrong_key) {
  const std::string wrapped = wrap_data_key({3}, {4});
  EXPECT_EQ(unwrap_data_key(wrapped, {4}, "").value(), Cipher::Key{3});
  EXPECT_EQ(unwrap_data_key(wrapped, {5}, "").error().code, ErrorCode::invalid_argument);
  for (std::size_t at = 0; at < wrapped.size(); ++at) {
    std::string flipped = wrapped;
    flipped[at] ^= 1;
    for (const std::string& damaged : {flipped, wrapped.substr(0, at)}) {
      EXPECT_EQ(unwrap_data_key(damaged, {4}, "").error().code, ErrorCode::malformed);
    }
  }
}

TEST(Encryption, the_longest_attachment_name_fits_a_file_system) {
  const Cipher key(Cipher::Key{6});
  const std::string digest(64, 'f');
  const std::string name = digest + "-68719476736-" + digest + ".part";
  const std::string sealed = key.sealed_name(name);
  EXPECT_LE(sealed.size(), 253U);
  EXPECT_EQ(key.sealed_name(name), sealed);
  EXPECT_EQ(key.opened_name(sealed), name);
  for (std::size_t size = 0; size < sealed.size(); ++size) {
    EXPECT_FALSE(key.opened_name(sealed.substr(0, size)));
  }
}

}  // namespace rejoin::node::encryption_test
