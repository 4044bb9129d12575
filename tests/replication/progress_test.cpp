// What is known of what a peer holds, and of what is on its way there.
#include "replica/progress.h"

#include <gtest/gtest.h>

namespace rejoin::node {
namespace progress_test {

using std::chrono::milliseconds;

ReplicaId id(std::uint64_t n) { return ReplicaId::from_words(n, n); }

Clock clock_of(std::initializer_list<Dot> dots) {
  Clock clock;
  for (const Dot& dot : dots) clock.set(dot.replica, dot.sequence);
  return clock;
}

TEST(ProgressTest, what_a_peer_keeps_is_a_part_of_what_it_has) {
  const Document ours(id(1));
  Progress there;
  there.learn(clock_of({{id(1), 5}}), ours);
  there.learn_durable(clock_of({{id(1), 3}, {id(2), 9}}), ours);
  EXPECT_EQ(*there.durable(), clock_of({{id(1), 3}}));
  EXPECT_TRUE(there.applied().includes(there.durable()));
}

TEST(ProgressTest, unknown_writers_are_kept_only_up_to_a_bound) {
  const Document ours(id(1));
  Clock many;
  for (std::uint64_t n = 2; n < 2000; ++n) many.set(id(n), 1);
  Progress there;
  there.learn(many, ours);
  EXPECT_LT((*there.applied()).size(), 100u);
}

TEST(ProgressTest, who_began_anew_takes_over_everything_first) {
  const Document ours(id(1));
  Progress there;
  there.expect_takeover(clock_of({{id(1), 5}}));
  there.learn(clock_of({{id(1), 4}}), ours);
  EXPECT_TRUE(there.must_take_over(ours));
  there.learn(clock_of({{id(1), 5}}), ours);
  EXPECT_FALSE(there.must_take_over(ours));
}

TEST(DeliveryTest, tells_apart_what_was_sent_long_ago) {
  constexpr Micros patience = milliseconds(100);
  Delivery delivery;
  delivery.mark_sent(Dot{id(1), 1}, milliseconds(1000), patience);
  delivery.mark_sent(Dot{id(1), 2}, milliseconds(1150), patience);
  EXPECT_TRUE(
      clock_of({{id(1), 1}}).includes(delivery.sent_long_ago(milliseconds(1160), patience)));
  EXPECT_EQ(delivery.sent_long_ago(milliseconds(1250), patience), clock_of({{id(1), 2}}));
}

TEST(DeliveryTest, goes_on_with_what_did_not_fit) {
  Delivery delivery;
  delivery.mark_sent(Dot{id(1), 7}, milliseconds(10), milliseconds(1));
  delivery.mark_caught_up(milliseconds(10), true);
  EXPECT_TRUE(delivery.has_more());
  ASSERT_NE(delivery.caught_up_since(milliseconds(5)), nullptr);
  EXPECT_EQ(delivery.caught_up_since(milliseconds(10)), nullptr);
  delivery.stop();
  EXPECT_FALSE(delivery.has_more());
}

}  // namespace progress_test
}  // namespace rejoin::node
