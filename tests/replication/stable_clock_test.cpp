// What all members have kept for long, and nothing else, is stable.
#include "replica/stable_clock.h"

#include <gtest/gtest.h>

namespace rejoin::node {
namespace stable_clock_test {

using std::chrono::hours;

class StableClockTest : public ::testing::Test {
 protected:
  static constexpr Micros patience = hours(24);
  static Clock up_to(Sequence sequence) {
    Clock clock;
    clock.set(ReplicaId::from_words(1, 1), sequence);
    return clock;
  }
  // All members said at that time to keep writes up to there.
  bool hear(Micros at, Sequence sequence) {
    return clock.advance(StableClock::Kept{up_to(sequence), {}, at, at}, patience);
  }
  StableClock clock;
};

TEST_F(StableClockTest, nothing_is_stable_before_all_have_kept_it_for_long) {
  EXPECT_FALSE(hear(hours(0), 5));
  EXPECT_FALSE(hear(hours(23), 5));
  EXPECT_TRUE(clock.clock().empty());
  EXPECT_TRUE(hear(hours(24), 7));
  EXPECT_EQ(clock.clock(), up_to(5));
}

TEST_F(StableClockTest, a_member_that_says_less_than_before_holds_it_up) {
  EXPECT_FALSE(hear(hours(0), 5));
  EXPECT_FALSE(hear(hours(24), 4));  // its disk fell back
  EXPECT_TRUE(clock.clock().empty());
  EXPECT_TRUE(hear(hours(25), 5));
}

TEST_F(StableClockTest, a_member_that_is_silent_holds_it_up) {
  EXPECT_FALSE(hear(hours(0), 5));
  EXPECT_FALSE(clock.advance(std::nullopt, patience));
  const StableClock::Kept long_unheard{up_to(5), {}, hours(48), hours(1)};
  EXPECT_FALSE(clock.advance(long_unheard, patience));
  EXPECT_TRUE(clock.clock().empty());
}

TEST_F(StableClockTest, what_comes_later_becomes_stable_in_steps) {
  EXPECT_FALSE(hear(hours(0), 1));
  EXPECT_FALSE(hear(hours(1), 2));  // too soon after the last step
  EXPECT_FALSE(hear(hours(6), 3));
  EXPECT_TRUE(hear(hours(24), 9));
  EXPECT_EQ(clock.clock(), up_to(1));
  EXPECT_TRUE(hear(hours(30), 9));
  EXPECT_EQ(clock.clock(), up_to(3));
}

TEST_F(StableClockTest, it_says_when_there_is_something_to_look_for) {
  constexpr Micros interval = std::chrono::seconds(1);
  EXPECT_EQ(clock.look_again(hours(0), patience, interval), never);
  EXPECT_FALSE(hear(hours(0), 5));
  EXPECT_EQ(clock.look_again(hours(0), patience, interval), hours(24));
  // Somebody is silent: not each second.
  EXPECT_EQ(clock.look_again(hours(48), patience, interval), hours(48) + hours(6));
  clock.forget_candidates();
  EXPECT_EQ(clock.look_again(hours(48), patience, interval), never);
}

}  // namespace stable_clock_test
}  // namespace rejoin::node
