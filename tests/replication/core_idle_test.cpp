// Links on which nothing happens.
#include <gtest/gtest.h>

#include <algorithm>

#include "core_world.h"

namespace rejoin::node::worlds {
namespace core_idle_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

class CoreIdle : public ::testing::Test {
 protected:
  void start(const Adjust& of_b = {}) {
    w.add_mesh({"a", "b"}, [&](CoreOptions& o) {
      o.idle_interval = defaults::idle_interval;
      if (o.name == "b" && of_b) of_b(o);
    });
    w.put("a", "k", Value(1));
    w.run_for(minutes(10));
    w.forget_traffic();
  }
  void start_metered() {
    start([](CoreOptions& o) { o.metered_peers = {"a"}; });
    ASSERT_TRUE(b_at_a().idle);
  }
  PeerStatus b_at_a() { return w.core("a").status("s", w.now_of("a")).peers.at(0); }
  bool b_is_missed(microseconds within) {
    return w.run_until([&] { return !b_at_a().alive; }, within + milliseconds(10));
  }
  std::uint64_t messages_in(microseconds span) {
    w.run_for(span);
    std::uint64_t all = 0;
    for (const auto& [what, count] : w.messages_sent) all += count;
    return all;
  }
  bool anybody_was_missed() {
    return std::ranges::any_of(w.machines, [](const auto& named) {
      return std::ranges::count(named.second.notices, Notice::Kind::peer_down, &Notice::kind) > 0;
    });
  }

  World w{1};
};

TEST_F(CoreIdle, a_summary_each_way_keeps_a_nat_mapping_and_little_else_is_said) {
  start();
  EXPECT_LT(messages_in(hours(24)), 2 * 864 * 1.2);
  EXPECT_EQ((w.messages_sent[{"a", "summary"}]), 864u);
  EXPECT_FALSE(anybody_was_missed());
  EXPECT_EQ(b_at_a().silent_millis, 0u) << "alerts on silence must not fire";
}

TEST_F(CoreIdle, a_link_that_one_end_calls_metered_has_an_exchange_an_hour) {
  start_metered();
  EXPECT_LT(messages_in(hours(240)), 2 * 240 * 1.2);
  EXPECT_FALSE(anybody_was_missed());
}

TEST_F(CoreIdle, a_peer_that_knows_no_pauses_hears_a_summary_each_interval) {
  start([](CoreOptions& o) { o.idle_interval = {}; });
  w.run_for(seconds(100));
  EXPECT_GE((w.messages_sent[{"a", "summary"}]), 90u);
  EXPECT_FALSE(anybody_was_missed());
}

TEST_F(CoreIdle, a_write_crosses_at_once) {
  start_metered();
  w.put("a", "k", Value(2));
  EXPECT_TRUE(w.converge("s", w.machine("a").disk_latency_max + w.network.latency_max));
}

TEST_F(CoreIdle, a_write_that_is_lost_comes_with_the_next_quick_exchange) {
  start_metered();
  w.isolate("b");
  w.put("a", "k", Value(2));
  w.run_for(milliseconds(100));
  w.heal();
  EXPECT_TRUE(w.converge("s", seconds(2)));
}

TEST_F(CoreIdle, a_dead_peer_is_missed_after_its_pause) {
  start();
  w.crash("b");
  EXPECT_TRUE(b_is_missed(seconds(108)));
}

TEST_F(CoreIdle, a_dead_peer_is_missed_in_the_usual_time_after_a_write) {
  start_metered();
  w.crash("b");
  w.put("a", "k", Value(2));
  EXPECT_TRUE(b_is_missed(defaults::peer_timeout));
}

TEST_F(CoreIdle, a_reconnected_peer_catches_up_without_waiting_for_the_next_exchange) {
  start();
  for (int phase = 0; phase < 10; ++phase) {
    w.cut("a", "b");
    w.put("a", "k", Value(phase));
    w.put("b", "l", Value(phase));
    w.run_for(seconds(20) + phase * milliseconds(100));
    w.heal();
    w.core("a").doubt("b", w.now_of("a"));
    w.drain("a");
    ASSERT_TRUE(w.converge("s", milliseconds(100))) << phase;
  }
}

TEST_F(CoreIdle, repeated_doubts_do_not_flood_an_unreachable_peer) {
  start();
  w.crash("b");
  ASSERT_TRUE(b_is_missed(seconds(108)));
  w.forget_traffic();
  for (int i = 0; i < 1000; ++i) {
    w.core("a").doubt("b", w.now_of("a"));
    w.drain("a");
    w.run_for(milliseconds(1));
  }
  EXPECT_LE(messages_in({}), 21u);
}

TEST_F(CoreIdle, a_doubt_ends_with_an_answer_or_with_silence) {
  start_metered();
  const auto doubt = [&] {
    w.core("a").doubt("b", w.now_of("a"));
    w.drain("a");
    EXPECT_TRUE(w.core("a").is_in_doubt("b"));
  };
  doubt();
  w.run_for(2 * w.network.latency_max);
  EXPECT_FALSE(w.core("a").is_in_doubt("b"));
  w.run_for(minutes(1));
  w.crash("b");
  doubt();
  EXPECT_TRUE(b_is_missed(defaults::peer_timeout));
  EXPECT_FALSE(w.core("a").is_in_doubt("b"));
}

TEST_F(CoreIdle, nobody_is_missed_whichever_message_is_lost) {
  start_metered();
  for (int lost = 0; lost < 20; ++lost) {
    w.tap = [sent = 0, lost](const std::string&, const Send&) mutable { return sent++ != lost; };
    w.put("a", "k", Value(std::int64_t{lost}));
    w.run_for(hours(3) + minutes(30));
    ASSERT_FALSE(anybody_was_missed()) << lost;
    EXPECT_TRUE(b_at_a().idle) << lost;
  }
}

}  // namespace core_idle_test
}  // namespace rejoin::node::worlds
