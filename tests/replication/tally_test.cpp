// How far the members have come in a census.
#include "replica/tally.h"

#include <gtest/gtest.h>

namespace rejoin::node {
namespace tally_test {

Tally of(std::size_t member, std::uint64_t process) { return {2, member, {1, {}, process}}; }

TEST(Tally, nobody_enters_a_round_before_all_are_in_the_one_before) {
  Tally a = of(0, 10);
  Tally b = of(1, 20);
  for (int round = 1; round <= transport::census_rounds; ++round) {
    EXPECT_FALSE(a.may_advance() || a.is_over());
    EXPECT_TRUE(b.is_news_to(a.entries()));
    EXPECT_TRUE(a.join(b.entries()));
    EXPECT_FALSE(b.is_news_to(a.entries()));
    EXPECT_TRUE(b.join(a.entries()));
    EXPECT_FALSE(a.join(b.entries()));
    if (round == transport::census_rounds) break;
    ASSERT_TRUE(a.may_advance() && b.may_advance());
    a.advance();
    b.advance();
  }
  EXPECT_TRUE(a.is_complete());
  EXPECT_FALSE(a.may_advance());
  EXPECT_FALSE(a.join({})) << "what is complete cannot fail";
}

TEST(Tally, a_further_process_of_a_member_goes_on_and_learns_that_it_is_one) {
  Tally a = of(0, 10);
  a.join(of(1, 20).entries());
  a.advance();
  Tally next = of(1, 21);
  a.join(next.entries());
  EXPECT_TRUE(next.join(a.entries()));
  EXPECT_TRUE(next.may_advance());
  EXPECT_FALSE(next.speaks_for_self());
  EXPECT_TRUE(a.speaks_for_self());
}

TEST(Tally, who_joins_is_waited_for_and_who_leaves_is_not) {
  Tally b = of(0, 10);
  b.change_members({"b", "c"}, {"a", "b"});
  ASSERT_TRUE(b.may_advance());
  b.advance();
  EXPECT_TRUE(b.waits_for(0));
  Tally a = of(0, 30);
  a.join(b.entries());
  EXPECT_FALSE(a.speaks_for_self());
}

TEST(Tally, fails_where_a_peer_says_so) {
  Tally a = of(0, 10);
  EXPECT_TRUE(a.join({}));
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
