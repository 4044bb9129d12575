// When the oracle lets the loser of two concurrent writes be read.
#include "check/oracle.h"

#include <gtest/gtest.h>

#include "../crdt/site.h"

namespace rejoin::simulation {
namespace oracle_test {

// Two replicas write one register. Each write's value is also its timestamp.
class Displacement : public ::testing::Test {
 protected:
  static constexpr std::int64_t loser = 20, winner = 30;

  void write(Site& site, std::int64_t time) {
    const Clock before = site.document.clock();
    site.time = static_cast<std::uint64_t>(time) - 1;
    const EventPtr event =
        site.commit([&](MapRef& root) { ASSERT_TRUE(root.reg("x").set(time).ok()); });
    oracle_.record(*event, before, {Op{Op::Kind::write, leaf_, 0, time, {}}});
  }

  // Merges b into a, and checks that the oracle's answer matches what the document shows.
  bool is_displaced_after_merge() {
    a.pull(b);
    const bool displaced = is_displaced_at(a);
    if (displaced) {
      EXPECT_EQ(a.root().reg("x").get(), Value(loser));
    }
    return displaced;
  }

  bool is_displaced_at(const Site& site) const {
    return oracle_.is_displaced(leaf_, site.document.clock(), winner, loser);
  }

  Site a{ReplicaId{1}};
  Site b{ReplicaId{2}};

 private:
  KeySpace keys_{1};
  LeafIndex leaf_ = keys_.pair_first(0);
  Oracle oracle_{keys_};
};

TEST_F(Displacement, a_replacement_older_than_the_loser_displaces_the_winner) {
  write(a, loser);
  write(b, winner);
  write(b, 10);
  EXPECT_TRUE(is_displaced_after_merge());
}

TEST_F(Displacement, the_replacement_may_be_indirect_and_precede_the_loser) {
  write(b, winner);
  write(b, 40);
  write(b, 10);
  write(a, loser);
  EXPECT_TRUE(is_displaced_after_merge());
}

TEST_F(Displacement, a_replacement_newer_than_the_loser_does_not_count) {
  write(a, loser);
  write(b, winner);
  write(b, 25);
  EXPECT_FALSE(is_displaced_after_merge());
}

TEST_F(Displacement, an_older_write_that_did_not_see_the_winner_does_not_count) {
  write(a, loser);
  write(b, 10);
  write(b, winner);
  EXPECT_FALSE(is_displaced_after_merge());
}

TEST_F(Displacement, a_replacement_that_also_saw_the_loser_does_not_count) {
  write(a, loser);
  write(b, winner);
  b.pull(a);
  write(b, 10);
  EXPECT_FALSE(is_displaced_after_merge());
}

TEST_F(Displacement, a_replacement_that_the_reader_lacks_does_not_count) {
  write(a, loser);
  write(b, winner);
  a.pull(b);
  write(b, 10);
  EXPECT_FALSE(is_displaced_at(a));
}

TEST_F(Displacement, the_winner_and_the_loser_must_be_concurrent) {
  write(b, winner);
  a.pull(b);
  write(a, loser);
  write(b, 10);
  EXPECT_FALSE(is_displaced_after_merge());
}

}  // namespace oracle_test
}  // namespace rejoin::simulation
