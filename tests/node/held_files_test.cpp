// The files that a backup holds, and what ends that hold.
#include <gtest/gtest.h>

#include "nodes.h"
#include "storage/sqlite_storage.h"
#include "temp_directory.h"

namespace rejoin::node::held_files_test {

TEST(HeldFiles, an_expired_hold_is_not_revived_by_another_backup) {
  const TempDirectory directory;
  Node node = must(Node::open(quick_options("a", directory.path())));
  Space space = must(node.open_space("s"));
  must(must(set(space, "k", Value(1))).wait_durable(patience));
  std::unique_ptr<HeldFiles> first = must(node.hold_files());
  must(space.erase(must(Path::parse("/register:k"))));
  ASSERT_TRUE(eventually([&] { return !first->check(); }));

  const auto second = node.hold_files();
  EXPECT_FALSE(first->check().ok()) << "its files were rewritten";
  ASSERT_FALSE(second.ok());
  EXPECT_EQ(second.error().code, ErrorCode::busy);

  first.reset();
  EXPECT_TRUE(must(node.hold_files())->check().ok());
}

// The next snapshot, or the next start, reads all of them into memory.
TEST(HeldFiles, commits_do_not_accumulate_beyond_the_memory_of_a_small_node) {
  constexpr std::size_t log_bytes_max = 64U << 10;
  const TempDirectory directory;
  const auto storage = must(SqliteStorage::open({.directory = directory.path(),
                                                 .vacuum_bytes_min = log_bytes_max,
                                                 .vacuum_bytes_max = log_bytes_max}));
  const auto write_a_full_log = [&] {
    PersistBatch batch;
    batch.spaces.push_back({"s", ReplicaId::from_words(1, 1), {}});
    batch.cells.push_back({"s", {{"key", std::string(log_bytes_max, 'x')}}});
    must(storage->write(batch));
  };
  must(storage->hold_files());
  for (int i = 0; i < 3; ++i) write_a_full_log();
  EXPECT_TRUE(storage->are_files_held());
  for (int i = 0; i < 2; ++i) write_a_full_log();
  EXPECT_FALSE(storage->are_files_held());
}

}  // namespace rejoin::node::held_files_test
