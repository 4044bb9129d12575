// What a core lets go of when nobody needs it: events that all have, cells at which nobody looks.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "core_world.h"

namespace rejoin::node::worlds {
namespace core_memory_test {

using std::chrono::seconds;

struct CoreMemory : ::testing::Test {
  CoreMemory() {
    w.check_gate = false;
    w.add_mesh({"a", "b"});
    w.run_for(seconds(1));
  }
  // As the host of "a" does. Gives the bytes that were freed.
  std::size_t rest(int for_seconds) {
    std::size_t sum = 0;
    for (int i = 0; i < for_seconds; ++i) {
      w.run_for(seconds(1));
      w.core("a").tick(w.now_of("a"));
      w.drain("a");
      while (const std::size_t freed = w.core("a").pack_idle()) {
        sum += freed;
        most_at_once = std::max(most_at_once, freed);
      }
    }
    return sum;
  }
  void write_a_megabyte() {
    for (int i = 0; i < 1000; ++i) w.put("a", std::to_string(i), std::string(1000, 'x'));
  }
  void write_many_cells() {
    w.write("a", [](Transaction& transaction) -> Status {
      for (int i = 0; i < 40'000; ++i) {
        if (auto set = transaction.root().reg(std::to_string(i)).set(i); !set) return set;
      }
      return {};
    });
  }
  std::size_t memory() { return w.document("a").memory_bytes(); }

  World w{1};
  std::size_t most_at_once = 0;
};

TEST_F(CoreMemory, events_that_all_have_go_but_for_the_latest) {
  write_a_megabyte();
  EXPECT_EQ(rest(1), 0u);
  const std::size_t freed = rest(3);
  EXPECT_GT(freed, 750'000u);
  EXPECT_LT(freed, 1'000'000u);
  w.add("c", {"a"});  // is told without them
  ASSERT_TRUE(w.converge());
  w.check_everything();
}

TEST_F(CoreMemory, events_stay_for_a_peer_that_is_away) {
  w.isolate("b");
  write_a_megabyte();
  EXPECT_EQ(rest(120), 0u);
  w.heal();
  ASSERT_TRUE(w.converge());
  EXPECT_GT(rest(5), 750'000u);
  w.check_everything();
}

TEST_F(CoreMemory, space_that_grew_is_packed_within_seconds_bit_by_bit) {
  write_many_cells();
  const std::size_t before = memory();
  EXPECT_GT(rest(5), 5u << 20);
  EXPECT_LT(memory(), before / 2);
  EXPECT_LT(most_at_once, 3u << 20);
  w.check_everything();
}

TEST_F(CoreMemory, what_is_read_now_and_then_is_not_packed) {
  write_many_cells();
  rest(10);
  for (int i = 0; i < 4; ++i) {
    (void)w.document("a").canonical_state();
    EXPECT_EQ(rest(20), 0u);
  }
  const std::size_t before = memory();
  rest(40);
  EXPECT_LT(memory(), before / 2);
}

}  // namespace core_memory_test
}  // namespace rejoin::node::worlds
