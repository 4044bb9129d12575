// How a peer is caught up, by what it lacks and what each way costs.
#include "replica/plan.h"

#include <gtest/gtest.h>

namespace rejoin::node {
namespace plan_test {

constexpr PlanLimits limits{1'000'000, 16'000};

struct Costs {
  bool has_anything = true;
  std::optional<std::uint64_t> events = std::nullopt;
  bool can_be_told = true;
  std::uint64_t delta = 0;
  std::uint64_t packed = 0;
};

// What is expected not to be looked at may not be: it costs a look at the whole state.
Way way_of(const Costs& costs, bool may_pack = true) {
  Lack lack;
  lack.has_anything = costs.has_anything;
  lack.events = costs.events;
  lack.can_be_told = [&] { return costs.can_be_told; };
  lack.delta = [&] { return costs.delta; };
  lack.packed_delta = [&] {
    EXPECT_TRUE(may_pack) << "the delta was made, although its size could not decide";
    return costs.packed;
  };
  return plan(lack, limits);
}

TEST(PlanTest, few_events_are_sent_without_asking_what_cells_would_cost) {
  EXPECT_EQ(way_of({.events = few_event_bytes, .delta = 1}, false), Way::events);
}

TEST(PlanTest, many_events_go_where_the_cells_are_not_half_of_them) {
  EXPECT_EQ(way_of({.events = 10'000, .delta = 20'000, .packed = 6'000}), Way::events);
  EXPECT_EQ(way_of({.events = 10'000, .delta = 20'000, .packed = 4'000}), Way::delta);
}

TEST(PlanTest, a_delta_is_made_only_where_its_size_could_decide) {
  EXPECT_EQ(way_of({.events = 10'000, .delta = 9'999}, false), Way::delta);
  EXPECT_EQ(way_of({.events = 10'000, .delta = 90'000}, false), Way::events);
  EXPECT_EQ(way_of({.events = limits.events_max + 1, .delta = 2'000'000}, false), Way::events);
}

TEST(PlanTest, cells_go_where_events_are_not_here_any_more) {
  EXPECT_EQ(way_of({.delta = 100'000}), Way::delta);
}

TEST(PlanTest, who_is_behind_what_is_forgotten_is_compared_with_where_that_pays) {
  EXPECT_EQ(way_of({.can_be_told = false, .delta = limits.compare_from}), Way::comparison);
  EXPECT_EQ(way_of({.can_be_told = false, .delta = limits.compare_from - 1}), Way::delta);
  EXPECT_EQ(way_of({.has_anything = false, .can_be_told = false, .delta = 1'000'000}), Way::delta);
}

TEST(PlanTest, who_may_lack_something_of_retired_ids_gets_no_events) {
  Lack lack;
  lack.lacks_retired = true;
  lack.events = 1;
  lack.whole = [] { return limits.compare_from; };
  EXPECT_EQ(plan(lack, limits), Way::comparison);
  lack.whole = [] { return limits.compare_from - 1; };
  EXPECT_EQ(plan(lack, limits), Way::whole);
  lack.has_anything = false;
  lack.whole = [] { return 100 * limits.compare_from; };
  EXPECT_EQ(plan(lack, limits), Way::whole);
}

}  // namespace plan_test
}  // namespace rejoin::node
