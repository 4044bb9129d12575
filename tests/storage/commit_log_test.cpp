// Finding the commits that follow a snapshot.
#include <gtest/gtest.h>

#include "disks/sqlite_vfs.h"
#include "storage/changes.h"
#include "storage/commits.h"

namespace rejoin::node::sqlite::commit_log_test {

constexpr std::int64_t all = 1000;

class CommitLogTest : public testing::Test {
 protected:
  Position append() {
    std::string frame = CommitLog::begin_frame() + "changes";
    EXPECT_TRUE(log_->append(frame).ok());
    return log_->last();
  }
  FoundCommits find_with_damage(std::size_t offset, Position snapshot) {
    CommitFiles files = read_commit_files(vfs_, "/store").value();
    files[0].at(offset) ^= 1;
    return find_commits(std::move(files), snapshot, all);
  }

  simulation::SqliteVfs disk_;
  sqlite3_vfs* vfs_ = sqlite3_vfs_find(disk_.name().c_str());
  std::unique_ptr<CommitLog> log_ = CommitLog::open(vfs_, "/store", {}).value();
};

TEST(Commit, has_the_records_of_each_space_together_whatever_their_sizes) {
  struct Records : BatchVisitor {
    void dropped(std::string_view) override {}
    void moved(std::string_view, std::string_view) override {}
    void replica(std::string_view, const ReplicaId&, HybridTime) override {}
    void cell(std::string_view, std::string_view, std::string_view) override {}
    void records(std::string_view space, std::string_view bytes) override {
      by_space.emplace(space, bytes);
    }
    std::map<std::string, std::string> by_space;
  };
  PersistBatch batch;
  std::map<std::string, std::string> expected;
  for (const std::size_t size : {0, 1, 127, 128, 16'383, 16'384, 2'097'151, 2'097'152}) {
    for (const char* space : {"b", "a"}) {
      batch.log.push_back({space, RecordKind::event, std::string(size, *space)});
      append_record(expected[space], RecordKind::event, batch.log.back().bytes);
    }
  }
  std::string bytes;
  append_changes(bytes, batch);
  Records read;
  ASSERT_TRUE(read_changes(bytes, read));
  EXPECT_TRUE(read.by_space == expected);
}

TEST_F(CommitLogTest, damage_at_any_offset_is_reported_if_it_hides_a_commit_after_the_snapshot) {
  append();
  const Position snapshot = append();
  append();
  for (std::size_t offset = 0; offset < log_->bytes(); ++offset) {
    EXPECT_TRUE(find_with_damage(offset, snapshot).has_torn_end) << offset;
  }
}

TEST_F(CommitLogTest, damage_to_a_commit_in_a_superseded_file_is_ignored) {
  const Position snapshot = append();
  const std::size_t offset = log_->bytes() - 1;
  log_->turn();
  const Position last = append();
  const FoundCommits found = find_with_damage(offset, snapshot);
  EXPECT_EQ(found.last, last);
  EXPECT_FALSE(found.has_torn_end);
}

}  // namespace rejoin::node::sqlite::commit_log_test
