// How a peer is caught up, by what it lacks and what each method costs.
#include "replica/plan.h"

#include <gtest/gtest.h>

namespace rejoin::node {
namespace plan_test {

constexpr PlanLimits limits{1'000'000, 16'000};

struct Costs {
  bool has_anything = true;
  std::optional<std::uint64_t> events = std::nullopt;
  bool allows_delta = true;
  std::uint64_t delta = 0;
  std::uint64_t packed = 0;
};

// What is expected not to be looked at may not be: it costs a look at the whole state.
CatchUpMethod way_of(const Costs& costs, bool may_pack = true) {
  Backlog backlog;
  backlog.has_anything = costs.has_anything;
  backlog.events = costs.events;
  backlog.allows_delta = [&] { return costs.allows_delta; };
  backlog.delta = [&] { return costs.delta; };
  backlog.packed_delta = [&] {
    EXPECT_TRUE(may_pack) << "the delta was made, although its size could not decide";
    return costs.packed;
  };
  return plan(backlog, limits);
}

TEST(PlanTest, few_events_are_sent_without_asking_what_cells_would_cost) {
  EXPECT_EQ(way_of({.events = few_event_bytes, .delta = 1}, false), CatchUpMethod::events);
}

TEST(PlanTest, many_events_go_where_the_cells_are_not_half_of_them) {
  EXPECT_EQ(way_of({.events = 10'000, .delta = 20'000, .packed = 6'000}), CatchUpMethod::events);
  EXPECT_EQ(way_of({.events = 10'000, .delta = 20'000, .packed = 4'000}), CatchUpMethod::delta);
}

TEST(PlanTest, a_delta_is_made_only_where_its_size_could_decide) {
  EXPECT_EQ(way_of({.events = 10'000, .delta = 9'999}, false), CatchUpMethod::delta);
  EXPECT_EQ(way_of({.events = 10'000, .delta = 90'000}, false), CatchUpMethod::events);
  EXPECT_EQ(way_of({.events = limits.events_max + 1, .delta = 2'000'000}, false),
            CatchUpMethod::events);
}

TEST(PlanTest, cells_go_where_events_are_not_here_any_more) {
  EXPECT_EQ(way_of({.delta = 100'000}), CatchUpMethod::delta);
}

TEST(PlanTest, who_is_behind_what_is_forgotten_is_compared_with_where_that_pays) {
  EXPECT_EQ(way_of({.allows_delta = false, .delta = limits.compare_from}),
            CatchUpMethod::reconciliation);
  EXPECT_EQ(way_of({.allows_delta = false, .delta = limits.compare_from - 1}),
            CatchUpMethod::delta);
  EXPECT_EQ(way_of({.has_anything = false, .allows_delta = false, .delta = 1'000'000}),
            CatchUpMethod::delta);
}

TEST(PlanTest, who_may_lack_something_of_retired_ids_gets_no_events) {
  Backlog backlog;
  backlog.lacks_retired = true;
  backlog.events = 1;
  backlog.whole = [] { return limits.compare_from; };
  EXPECT_EQ(plan(backlog, limits), CatchUpMethod::reconciliation);
  backlog.whole = [] { return limits.compare_from - 1; };
  EXPECT_EQ(plan(backlog, limits), CatchUpMethod::whole);
  backlog.has_anything = false;
  backlog.whole = [] { return 100 * limits.compare_from; };
  EXPECT_EQ(plan(backlog, limits), CatchUpMethod::whole);
}

}  // namespace plan_test
}  // namespace rejoin::node
