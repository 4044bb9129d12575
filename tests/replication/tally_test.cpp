// How far the members have come in a census.
#include "garbage/tally.h"

#include <gtest/gtest.h>

namespace rejoin::node {
namespace tally_test {

Tally of(std::size_t member, std::uint64_t process) { return {2, member, {1, {}, process}}; }

TEST(Tally, nobody_enters_a_round_before_all_are_in_the_one_before) {
  Tally a = of(0, 10);
  Tally b = of(1, 20);
  for (int round = 1; round <= transport::census_rounds; ++round) {
    EXPECT_FALSE(a.may_go_on() || a.is_over());
    EXPECT_TRUE(b.is_news_to(a.entries()));
    EXPECT_TRUE(a.join(b.entries()));
    EXPECT_FALSE(b.is_news_to(a.entries()));
    EXPECT_TRUE(b.join(a.entries()));
    EXPECT_FALSE(a.join(b.entries()));
    if (round == transport::census_rounds) break;
    ASSERT_TRUE(a.may_go_on() && b.may_go_on());
    a.go_on();
    b.go_on();
  }
  EXPECT_TRUE(a.is_complete());
  EXPECT_FALSE(a.may_go_on());
  EXPECT_FALSE(a.join({})) << "what is complete cannot fail";
}

TEST(Tally, fails_everywhere_when_a_member_has_two_processes) {
  Tally a = of(0, 10);
  a.join(of(1, 20).entries());
  Tally next = of(1, 21);
  EXPECT_TRUE(next.join(a.entries()));
  EXPECT_TRUE(next.has_failed());
  EXPECT_TRUE(next.is_news_to(a.entries()));
  EXPECT_TRUE(a.join(next.entries()));
  EXPECT_TRUE(a.has_failed());
  EXPECT_FALSE(a.is_complete());
}

TEST(Tally, own_round_is_not_taken_from_others) {
  Tally a = of(0, 10);
  a.join({{3, {}, 10}, {3, {}, 20}});
  EXPECT_EQ(a.entries()[0].round, 1);
}

}  // namespace tally_test
}  // namespace rejoin::node
