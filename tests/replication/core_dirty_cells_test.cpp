// The limit on changed cells, which take far more memory in a checkpoint than in their events.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "../crdt/paged_site.h"
#include "core/core.h"
#include "store/storage.h"

namespace rejoin::node::core_dirty_cells_test {

constexpr std::size_t queue_bytes_max = 128'000;  // allows 1,000 changed cells

struct EmptyStore : CellStore {
  std::shared_ptr<CellSource> cells_of(const std::string& /*space*/) override {
    return std::make_shared<MapSource>();
  }
};

class CoreDirtyCells : public ::testing::Test {
 protected:
  void SetUp() override {
    CoreOptions options;
    options.name = "a";
    options.persist_queue_bytes_max = queue_bytes_max;
    core = std::make_unique<Core>(options, now);
    core->use_store({std::make_shared<EmptyStore>(), std::make_shared<CellCache>()});
    ASSERT_TRUE(core->open_space("s", SpaceOptions{true}, now).ok());
    while (const auto batch = core->take().batch) core->persisted(batch->ticket, {}, now);
  }
  Status write_cells(int count) {
    const auto write = [&](Transaction& t) {
      Status done;
      for (int i = 0; i < count && done; ++i) done = t.root().reg(std::to_string(++keys)).set(1);
      return done;
    };
    return Status(core->transact("s", "", "", write, now));
  }

  const Now now{std::chrono::seconds(1), 1'700'000'000'000};
  std::unique_ptr<Core> core;
  int keys = 0;
};

TEST_F(CoreDirtyCells, many_of_them_cause_a_checkpoint) {
  ASSERT_TRUE(write_cells(200).ok());
  const auto first = core->take().batch;
  EXPECT_TRUE(first->checkpoints.empty());
  core->persisted(first->ticket, {}, now);

  ASSERT_TRUE(write_cells(100).ok());
  EXPECT_EQ(core->take().batch->checkpoints.size(), 1U);
}

TEST_F(CoreDirtyCells, too_many_of_them_refuse_writes_until_the_disk_has_caught_up) {
  ASSERT_TRUE(write_cells(1).ok());
  const auto in_flight = core->take().batch;
  ASSERT_TRUE(write_cells(900).ok());
  ASSERT_TRUE(write_cells(200).ok());

  const Status refused = write_cells(1);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code, ErrorCode::busy);

  core->persisted(in_flight->ticket, {}, now);
  EXPECT_TRUE(write_cells(1).ok());
}

}  // namespace rejoin::node::core_dirty_cells_test
