// When the oracle lets the loser of two concurrent writes be read.
#include "check/oracle.h"

#include <gtest/gtest.h>

#include "../crdt/site.h"

namespace rejoin::simulation {
namespace oracle_test {

// Two replicas write the registers x and y. Each write's value is also its timestamp.
class Displacement : public ::testing::Test {
 protected:
  static constexpr std::int64_t loser = 20, winner = 30;

  // `registers` has one letter for each register that the transaction writes.
  void write(Site& site, std::string_view registers, std::int64_t time) {
    const Clock before = site.document.clock();
    site.time = static_cast<std::uint64_t>(time) - 1;
    std::vector<Op> ops;
    const EventPtr event = site.commit([&](MapRef& root) {
      for (const char name : registers) {
        ASSERT_TRUE(root.reg(std::string(1, name)).set(time).ok());
        ops.push_back({Op::Kind::write, name == 'x' ? x_ : y_, 0, time, {}});
      }
    });
    oracle_.record(*event, before, std::move(ops));
  }

  // Merges b into a, and checks that the oracle's answer matches what the document shows.
  bool is_displaced_after_merge() {
    a.pull(b);
    const bool displaced = is_displaced_at(a);
    if (displaced) {
      EXPECT_EQ(a.root().reg("x").get(), Value(loser));
      EXPECT_EQ(a.root().reg("y").get(), Value(winner));
    }
    return displaced;
  }

  bool is_displaced_at(const Site& site) const {
    return oracle_.is_displaced(site.document.clock(), {y_, winner}, {x_, loser});
  }

  Site a{ReplicaId{1}};
  Site b{ReplicaId{2}};

 private:
  KeySpace keys_{1};
  LeafIndex x_ = keys_.pair_first(0);
  LeafIndex y_ = keys_.pair_first(1);
  Oracle oracle_{keys_};
};

TEST_F(Displacement, a_replacement_older_than_the_loser_displaces_the_winner) {
  write(a, "xy", loser);
  write(b, "xy", winner);
  write(b, "x", 10);
  EXPECT_TRUE(is_displaced_after_merge());
}

TEST_F(Displacement, the_replacement_may_be_indirect_and_precede_the_loser) {
  write(b, "xy", winner);
  write(b, "x", 40);
  write(b, "x", 10);
  write(a, "xy", loser);
  EXPECT_TRUE(is_displaced_after_merge());
}

TEST_F(Displacement, a_replacement_newer_than_the_loser_does_not_count) {
  write(a, "xy", loser);
  write(b, "xy", winner);
  write(b, "x", 25);
  EXPECT_FALSE(is_displaced_after_merge());
}

TEST_F(Displacement, an_older_write_that_did_not_see_the_winner_does_not_count) {
  write(a, "xy", loser);
  write(b, "x", 10);
  write(b, "xy", winner);
  EXPECT_FALSE(is_displaced_after_merge());
}

TEST_F(Displacement, a_replacement_that_also_saw_the_loser_does_not_count) {
  write(a, "xy", loser);
  write(b, "xy", winner);
  b.pull(a);
  write(b, "x", 10);
  EXPECT_FALSE(is_displaced_after_merge());
}

TEST_F(Displacement, a_replacement_that_the_reader_lacks_does_not_count) {
  write(a, "xy", loser);
  write(b, "xy", winner);
  a.pull(b);
  write(b, "x", 10);
  EXPECT_FALSE(is_displaced_at(a));
}

TEST_F(Displacement, the_winner_and_the_loser_must_be_concurrent) {
  write(b, "xy", winner);
  a.pull(b);
  write(a, "x", loser);
  write(b, "x", 10);
  EXPECT_FALSE(is_displaced_after_merge());
}

TEST_F(Displacement, a_replacement_in_both_registers_does_not_count) {
  write(a, "xy", loser);
  write(b, "xy", winner);
  write(b, "xy", 10);
  EXPECT_FALSE(is_displaced_after_merge());
}

TEST_F(Displacement, separate_replacements_in_both_registers_do_not_count) {
  write(a, "xy", loser);
  write(b, "xy", winner);
  write(b, "x", 10);
  write(b, "y", 40);
  EXPECT_FALSE(is_displaced_after_merge());
}

}  // namespace oracle_test
}  // namespace rejoin::simulation
