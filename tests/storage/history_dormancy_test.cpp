// An archive holds only the spaces that are in use, and syncs once for many of them.
#include <gmock/gmock.h>
#include <sqlite3.h>

#include "../node/temp_directory.h"
#include "disks/sqlite_vfs.h"
#include "history/archive/archive.h"
#include "history/keep.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin::node::history {
namespace history_dormancy_test {

using std::chrono::milliseconds;
using testing::ElementsAre;

std::string name_of(int number) { return "space-" + std::to_string(number); }

// One space, as the core hands it to the disk.
struct Source {
  explicit Source(int number)
      : name(name_of(number)),
        document(ReplicaId::from_words(static_cast<std::uint64_t>(number) + 1, 7)) {}

  void write(std::uint64_t millis, PersistBatch& batch) {
    const HybridTime time = HybridTime::from_millis(millis);
    Transaction transaction = document.begin({time, "ann", ""});
    ASSERT_TRUE(transaction.root().reg("k").set(Value(name)).ok());
    batch.superseded.push_back({name, RecordKind::event, transaction.commit()->encoded(), true});
    CheckpointRecord record{name, document.header(), {}, time, document.hash(), false, true};
    document.take_dirty([&](auto cell) { record.dirty_cells.push_back(std::move(cell)); });
    batch.checkpoints.push_back(std::move(record));
  }

  std::string name;
  Document document;
};

class HistoryDormancy : public testing::Test {
 protected:
  HistoryDormancy() { reopen(); }

  void reopen() {
    archive_.reset();
    archive_ = Archive::open({directory_.path()}).value();
  }

  void write(Source& source, std::uint64_t millis) {
    PersistBatch batch;
    source.write(millis, batch);
    ASSERT_TRUE(keep(*archive_, batch).ok());
    archive_->confirm();
  }

  void wake(const Source& source) {
    const StateHash header = hash_bytes(source.document.header());
    ASSERT_TRUE(archive_->begin(source.name, source.document.clock(), header).ok());
  }

  // Each has one event, and is unloaded.
  std::vector<Source> add_spaces(int first, int end) {
    std::vector<Source> sources;
    for (int number = first; number < end; ++number) {
      Source& source = sources.emplace_back(number);
      EXPECT_TRUE(archive_->begin(source.name, {}).ok());
      write(source, 1000);
      archive_->unload(source.name);
    }
    return sources;
  }

  void execute(const char* sql) {
    archive_.reset();
    sqlite3* db = nullptr;
    ASSERT_EQ(sqlite3_open(archive_path(directory_.path()).c_str(), &db), SQLITE_OK);
    EXPECT_EQ(sqlite3_exec(db, sql, nullptr, nullptr, nullptr), SQLITE_OK) << sqlite3_errmsg(db);
    sqlite3_close(db);
  }

  void expect_events(const Source& source, std::uint64_t count) {
    const Archive::Verified verified = archive_->verify(source.name).value();
    EXPECT_EQ(verified.broken, "");
    EXPECT_EQ(verified.events, count);
    EXPECT_EQ(archive_->clock(source.name), source.document.clock());
  }

  TempDirectory directory_;
  std::unique_ptr<Archive> archive_;
};

TEST_F(HistoryDormancy, holds_few_spaces_however_many_are_read) {
  const std::vector<Source> sources = add_spaces(0, 60);
  EXPECT_EQ(archive_->loaded_count(), 0U);
  reopen();
  EXPECT_EQ(archive_->loaded_count(), 0U);
  for (const Source& source : sources) expect_events(source, 1);
  EXPECT_LE(archive_->loaded_count(), 16U);
  EXPECT_THAT(archive_->space_names("space-1", 2).value(), ElementsAre("space-10", "space-11"));
  EXPECT_FALSE(archive_->load("absent").value());
}

TEST_F(HistoryDormancy, new_spaces_do_not_collide_with_unloaded_ones) {
  std::vector<Source> before = add_spaces(0, 3);
  reopen();
  const std::vector<Source> after = add_spaces(3, 6);
  wake(before[0]);
  write(before[0], 2000);
  reopen();
  expect_events(before[0], 2);
  expect_events(before[1], 1);
  for (const Source& source : after) expect_events(source, 1);
}

TEST_F(HistoryDormancy, reading_other_spaces_does_not_evict_unstored_events) {
  std::vector<Source> sources = add_spaces(0, 40);
  wake(sources[0]);
  PersistBatch batch;
  sources[0].write(2000, batch);
  batch.checkpoints.clear();
  ASSERT_TRUE(keep(*archive_, batch).ok());
  for (const Source& source : sources) EXPECT_TRUE(archive_->has_space(source.name));
  expect_events(sources[0], 2);
}

TEST_F(HistoryDormancy, an_erasure_is_completed_in_a_space_that_is_not_loaded) {
  const std::vector<Source> sources = add_spaces(0, 40);
  const Source& erased = sources[0];
  const HiddenPlace place = HiddenPlace::of(Path::parse("/register:k").value());
  ASSERT_TRUE(archive_->begin_erasure(erased.name, {"e", place, erased.document.clock(), {}}).ok());
  reopen();
  archive_->unload(erased.name);
  for (std::size_t other = 1; other < sources.size(); ++other) expect_events(sources[other], 1);
  while (archive_->erase_some().value()) {
  }
  ASSERT_TRUE(archive_->finish_erasures().ok());
  reopen();
  EXPECT_EQ(archive_->loaded_count(), 0U);
  EXPECT_EQ(archive_->verify(erased.name).value().redacted, 1U);
}

TEST_F(HistoryDormancy, a_window_is_due_until_its_last_event_has_left) {
  Source source(0);
  ASSERT_TRUE(archive_->begin(source.name, {}).ok());
  ASSERT_TRUE(archive_->set_policy(source.name, HistoryPolicy::window(milliseconds(800))).ok());
  EXPECT_FALSE(archive_->window_due(source.name).move);
  write(source, 1000);
  write(source, 1500);
  std::vector<std::uint64_t> deadlines;
  while (const auto due = archive_->window_due(source.name).move) {
    ASSERT_LT(deadlines.size(), 2U);
    deadlines.push_back(due->millis());
    archive_->unload(source.name);
    wake(source);
    EXPECT_FALSE(archive_->window_due(source.name).needs_whole_checkpoint);
    while (archive_->move_window(source.name, *due).value()) {
    }
  }
  EXPECT_THAT(deadlines, ElementsAre(1801, 2301));
  expect_events(source, 0);
}

TEST_F(HistoryDormancy, remembers_how_long_the_same_holes_have_been_unfilled) {
  const std::string name = add_spaces(0, 1).front().name;
  EXPECT_FALSE(archive_->needs_upkeep(name).value());
  const auto skip_to = [&](Sequence last) {
    Clock clock;
    clock.set(ReplicaId::from_words(9, 9), last);
    archive_->skip(name, clock);
    ASSERT_TRUE(archive_->store_gaps(name).ok());
  };
  const auto unfilled_at = [&](std::uint64_t millis) {
    return archive_->note_unfilled(name, HybridTime::from_millis(millis)).value().count();
  };
  skip_to(3);
  EXPECT_EQ(unfilled_at(5000), 0);
  reopen();
  EXPECT_TRUE(archive_->needs_upkeep(name).value());
  EXPECT_EQ(unfilled_at(7000), 2000);
  skip_to(4);
  EXPECT_EQ(unfilled_at(8000), 0);
  EXPECT_EQ(unfilled_at(100), 0);  // the clock was set back
  EXPECT_EQ(unfilled_at(300), 200);
}

TEST_F(HistoryDormancy, reads_and_extends_a_file_of_release_0_2_0) {
  const std::vector<Source> sources = add_spaces(0, 3);
  execute(
      "DROP TABLE unfilled; DROP INDEX spaces_by_name; DROP INDEX writers_by_space;"
      "DROP INDEX gaps_by_chunk; DROP INDEX states_by_chunk; DROP INDEX open_erasures");
  archive_ = Archive::open({directory_.path(), true}).value();
  for (const Source& source : sources) expect_events(source, 1);
  reopen();
  for (const Source& source : sources) expect_events(source, 1);
  execute("SELECT * FROM unfilled, spaces INDEXED BY spaces_by_name WHERE name = ''");
}

TEST_F(HistoryDormancy, damage_fails_only_the_space_that_has_it) {
  const std::vector<Source> sources = add_spaces(0, 2);
  execute("UPDATE writers SET replica = x'00' WHERE space = 1");
  reopen();
  EXPECT_EQ(archive_->load(sources[0].name).error().code, ErrorCode::corrupt);
  EXPECT_EQ(archive_->verify(sources[0].name).error().code, ErrorCode::corrupt);
  EXPECT_FALSE(archive_->knows_erasure(sources[0].name, "e"));
  expect_events(sources[1], 1);
}

TEST_F(HistoryDormancy, one_sync_makes_a_batch_of_new_spaces_durable) {
  simulation::SqliteVfs disk;
  archive_ = Archive::open({"/store", false, disk.name()}).value();
  ASSERT_TRUE(archive_->begin("first", {}).ok());  // creates the write-ahead log
  const std::uint64_t before = disk.syncs;
  std::vector<Source> sources;
  PersistBatch batch;
  for (int number = 0; number < 30; ++number) {
    ASSERT_TRUE(archive_->begin(name_of(number), {}).ok());
    sources.emplace_back(number).write(1000, batch);
  }
  EXPECT_EQ(disk.syncs, before);
  ASSERT_TRUE(keep(*archive_, batch).ok());
  EXPECT_EQ(disk.syncs, before + 1);
  ASSERT_TRUE(keep(*archive_, {}).ok());
  EXPECT_EQ(disk.syncs, before + 1);

  disk.stop_at = 1;
  archive_.reset();
  simulation::Random random(1);
  disk.stop_at = 0;
  disk.lose_power(simulation::UnsyncedWrites::lost, random);
  archive_ = Archive::open({"/store", false, disk.name()}).value();
  for (const Source& source : sources) expect_events(source, 1);
  archive_.reset();
}

}  // namespace history_dormancy_test
}  // namespace rejoin::node::history
