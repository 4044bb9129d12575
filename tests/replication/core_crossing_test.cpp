// How messages of all kinds share a link between two cores.
#include <gtest/gtest.h>

#include <algorithm>

#include "core_world.h"

namespace rejoin::node::worlds {
namespace core_crossing_test {

using std::chrono::seconds;

const SpaceList spaces_that_share_links = {{"s", true}, {"large", true}};

// Two nodes over a link that carries so much, and keeps the order.
void connect_by_thin_link(World& w, std::uint64_t bytes_per_second, const Adjust& adjust = {}) {
  w.check_gate = false;
  w.network.in_order = true;
  w.network.latency_min = w.network.latency_max = milliseconds(20);
  w.add_mesh({"a", "b"}, adjust, spaces_that_share_links);
  w.run_for(seconds(2));
  w.network.bytes_per_second = bytes_per_second;
}

// The slowest of small writes, either way, while `large` bytes cross from a to b.
microseconds slowest_beside(World& w, std::size_t large) {
  w.put("a", "value", text(w.dice, large), "large");
  microseconds slowest{0};
  for (int i = 0; !w.converged("large"); ++i) {
    const microseconds put_at = w.now;
    w.put(i % 2 == 0 ? "a" : "b", "x", i);
    if (!w.run_until([&] { return w.converged(); }, seconds(60))) {
      ADD_FAILURE() << "a small write does not arrive: " << w.describe();
      break;
    }
    slowest = std::max(slowest, w.now - put_at);
    w.run_for(milliseconds(300));
  }
  return slowest;
}

TEST(CoreCrossing, a_large_event_crosses_a_thin_link_and_small_ones_overtake_it) {
  struct Case {
    std::uint64_t bytes_per_second;
    std::size_t large;
    seconds small_within, large_within;
  };
  for (const Case& link : {Case{1'000, 60'000, seconds(6), seconds(200)},
                           Case{8'000, 500'000, seconds(2), seconds(130)},
                           Case{100'000, 1'000'000, seconds(1), seconds(15)}}) {
    World w(link.bytes_per_second);
    connect_by_thin_link(w, link.bytes_per_second);
    const microseconds begun = w.now;
    EXPECT_LT(slowest_beside(w, link.large), link.small_within)
        << link.bytes_per_second << " bytes a second";
    EXPECT_LT(w.now - begun, link.large_within) << link.bytes_per_second << " bytes a second";
    EXPECT_TRUE(w.machine("a").notices.empty() ||
                w.core("a").status("s", w.now_of("a")).peers[0].alive);
    w.check_everything();
  }
}

TEST(CoreCrossing, a_large_event_goes_on_where_the_link_was_cut) {
  World w(1);
  connect_by_thin_link(w, 50'000);
  w.forget_traffic();
  constexpr std::size_t large = 500'000;
  w.put("a", "value", text(w.dice, large), "large");
  for (int cuts = 0; cuts < 5; ++cuts) {
    w.run_for(seconds(1));
    w.cut("a", "b");
    w.run_for(seconds(2 * cuts));  // heard as silence, or not
    w.heal();
  }
  ASSERT_TRUE(w.run_until([&] { return w.converged("large"); }, seconds(60))) << w.describe();
  EXPECT_LT(w.sent_total(), large + large / 3);
  w.check_everything();
}

// What has piled up is not sent event by event when less says the same.
TEST(CoreCrossing, what_a_thin_link_could_not_carry_comes_as_it_is_by_then) {
  World w(3);
  connect_by_thin_link(w, 8'000);
  w.forget_traffic();
  std::uint64_t written = 0;
  for (int i = 0; i < 3'000; ++i) {
    const Committed committed = w.put("a", "k" + std::to_string(i % 10), text(w.dice, 300));
    written += committed.event->encoded().size();
    w.run_for(milliseconds(2));
  }
  ASSERT_TRUE(w.run_until([&] { return w.converged(); }, seconds(60))) << w.describe();
  EXPECT_LT(w.sent_total(), written / 3);
  w.check_everything();
}

// Returns just after a has sent a summary during a long transfer on a slow link.
void congest(World& w, std::uint64_t bytes_per_second) {
  connect_by_thin_link(w, bytes_per_second, [](CoreOptions& o) { o.peer_timeout = seconds(120); });
  w.put("a", "value", text(w.dice, 60'000), "large");
  w.run_for(seconds(100));
  w.forget_traffic();
  ASSERT_TRUE(w.run_until([&] { return w.messages_sent[{"a", "summary"}] > 0; }));
  ASSERT_FALSE(w.converged("large"));
  w.forget_traffic();
}

TEST(CoreCrossing, summaries_are_rare_while_a_link_is_congested) {
  World w(1);
  ASSERT_NO_FATAL_FAILURE(congest(w, 200));
  w.run_for(seconds(30));  // until then, the sender may still time out and drop its backlog
  w.forget_traffic();
  w.run_for(seconds(60));
  EXPECT_LE((w.messages_sent[{"a", "summary"}]), 4u);
}

TEST(CoreCrossing, summaries_resume_when_a_congested_link_recovers) {
  for (const std::uint64_t bytes_per_second : {200, 300, 400}) {
    World w(1);
    ASSERT_NO_FATAL_FAILURE(congest(w, bytes_per_second));
    w.network.bytes_per_second = 0;
    ASSERT_TRUE(w.converge("large"));
    w.forget_traffic();
    w.run_for(2 * CoreOptions().exchange_interval);
    EXPECT_GT((w.messages_sent[{"a", "summary"}]), 0u) << bytes_per_second << " bytes per second";
  }
}

}  // namespace core_crossing_test
}  // namespace rejoin::node::worlds
