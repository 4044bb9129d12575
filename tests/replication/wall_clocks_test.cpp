// Whose clock is wrong, as far as those of all tell.
#include "links/wall_clocks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rejoin::node {
namespace wall_clocks_test {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

std::vector<std::string> wrong(std::vector<ShownClock> clocks) {
  std::vector<std::string> names;
  for (const ClockFlaw& flaw : judge(std::move(clocks), std::chrono::seconds(60))) {
    names.push_back(flaw.node + (flaw.is_certain ? "!" : "?"));
  }
  return names;
}

TEST(WallClocksTest, clocks_that_differ_by_little_are_right) {
  EXPECT_THAT(wrong({{"a", 0}, {"b", 59'000}, {"c", -1'000}}), IsEmpty());
}

TEST(WallClocksTest, more_than_half_are_right) {
  EXPECT_THAT(wrong({{"a", 0}, {"b", 100}, {"c", 3'600'000}}), ElementsAre("c!"));
  EXPECT_THAT(wrong({{"a", -90'000'000}, {"b", 100}, {"c", 0}}), ElementsAre("a!"));
}

TEST(WallClocksTest, where_none_has_more_than_half_those_ahead_are_named) {
  EXPECT_THAT(wrong({{"a", 0}, {"b", 3'600'000}}), ElementsAre("b?"));
  EXPECT_THAT(wrong({{"a", -90'000'000}, {"b", 100}, {"c", 0}, {"d", 90'000}}),
              ElementsAre("c?", "b?", "d?"));
}

TEST(WallClocksTest, the_sentence_says_by_how_much_and_of_whom) {
  const auto flaws = judge({{"a", 0}, {"b", 100}, {"c", -7'200'000}}, std::chrono::seconds(60));
  ASSERT_EQ(flaws.size(), 1u);
  EXPECT_EQ(flaws[0].what, "the clock of c is 2 h behind those of a, b");
}

}  // namespace wall_clocks_test
}  // namespace rejoin::node
