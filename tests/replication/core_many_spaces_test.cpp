// A peer that lacks many spaces catches up at the pace of the link, not of anti-entropy rounds.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "core_world.h"

namespace rejoin::node::worlds::core_many_spaces_test {

using std::chrono::seconds;

class CoreManySpaces : public ::testing::Test {
 protected:
  // Only "a" has the data. It keeps no events, so each space needs a transfer.
  void diverge(int count, std::size_t value_bytes, const Adjust& adjust = {}) {
    w.check_gate = false;  // it visits every space for each message
    w.network.in_order = true;
    for (int i = 0; i < count; ++i) spaces.emplace_back("t" + std::to_string(i), true);
    SpaceList opened = spaces;
    opened.emplace_back(members_space, true);
    const auto set_up = [&](CoreOptions& options) {
      options.recent_bytes_max = 1;
      if (adjust) adjust(options);
    };
    w.add("a", {}, set_up, opened);
    for (const auto& [space, durable] : spaces) w.put("a", "key", text(w.dice, value_bytes), space);
    w.run_for(seconds(1));
    w.add("b", {"a"}, set_up, opened);
  }
  bool converges_within(seconds span) {
    const microseconds end = w.now + span;
    return std::ranges::all_of(
        spaces, [&](const auto& space) { return w.converge(space.first, end - w.now); });
  }

  World w{1};
  SpaceList spaces;
};

TEST_F(CoreManySpaces, small_transfers_share_a_slot) {
  w.network.latency_min = w.network.latency_max = milliseconds(50);
  diverge(600, 20);
  EXPECT_TRUE(converges_within(seconds(5)));
  w.check_everything();
}

TEST_F(CoreManySpaces, the_least_recently_written_spaces_lose_their_events) {
  w.check_gate = false;
  for (int i = 0; i < 30; ++i) spaces.emplace_back("t" + std::to_string(i), true);
  w.add_mesh(
      {"a", "b"}, [](CoreOptions& options) { options.recent_bytes_max = 1000; }, spaces);
  w.run_for(seconds(2));
  w.isolate("b");
  for (const auto& [space, durable] : spaces) w.put("a", "key", text(w.dice, 100), space);
  w.run_for(seconds(10));
  std::set<std::string> sent_as_events;
  w.tap = [&](const std::string&, const Send& send) {
    const transport::Body body = transport::decode(send.bytes)->body;
    if (const auto* events = std::get_if<transport::Events>(&body))
      sent_as_events.insert(events->space);
    return true;
  };
  w.heal();
  ASSERT_TRUE(converges_within(seconds(10)));
  EXPECT_TRUE(sent_as_events.contains("t29"));
  EXPECT_FALSE(sent_as_events.contains("t0"));
  EXPECT_LE(sent_as_events.size(), 2000U / 100);
}

TEST_F(CoreManySpaces, a_transfer_starts_when_a_slot_becomes_free) {
  diverge(100, 3000, [](CoreOptions& options) {
    options.outgoing_transfers_max = 1;
    options.chunk_bytes = 1000;
  });
  w.tap = [&](const std::string&, const Send&) {
    EXPECT_LE(w.core("a").counters().deltas_sent, w.core("b").counters().deltas_joined + 1);
    return true;
  };
  EXPECT_TRUE(converges_within(seconds(5)));
}

TEST_F(CoreManySpaces, a_device_does_not_wait_a_round_for_each_slot) {
  diverge(100, 20, [&](CoreOptions& options) {
    options.overlay.emplace().leaf = options.name == "b";
    options.badge = Badge{.store = w.dice.next(), .cluster = 1};
    if (options.name == "a") options.devices = {{.names = "b", .read = {"t*"}}};
  });
  EXPECT_TRUE(converges_within(seconds(5)));
  EXPECT_EQ(w.core("a").devices(w.now_of("a")).size(), 1U);
}

TEST_F(CoreManySpaces, reports_do_not_overflow_the_queue_of_the_transport) {
  w.network.latency_min = w.network.latency_max = milliseconds(1);
  diverge(1200, 20);
  std::map<microseconds, int> bursts;
  int largest = 0;
  w.tap = [&](const std::string& from, const Send&) {
    if (from == "b") largest = std::max(largest, ++bursts[w.now]);
    return true;
  };
  EXPECT_TRUE(converges_within(seconds(5)));
  EXPECT_LT(largest, 1000);  // the default high-water mark
}

TEST_F(CoreManySpaces, lost_reports_do_not_keep_the_window_closed) {
  diverge(300, 20);
  w.tap = [](const std::string&, const Send& send) {
    return std::string_view(send.kind) != "clock_report";
  };
  EXPECT_FALSE(converges_within(seconds(5)));
  w.tap = {};
  EXPECT_TRUE(converges_within(seconds(5)));
}

TEST_F(CoreManySpaces, waiting_spaces_can_be_deleted) {
  diverge(400, 20, [](CoreOptions& options) {
    options.chunk_bytes = 50;
    options.overlay.emplace();
  });
  ASSERT_TRUE(w.run_until([&] { return w.core("b").counters().deltas_joined > 20; }));
  for (; spaces.size() > 20; spaces.pop_back()) {
    ASSERT_TRUE(w.core("a").delete_space(spaces.back().first, "", w.now_of("a")));
  }
  w.drain("a");
  EXPECT_TRUE(converges_within(seconds(5)));
}

}  // namespace rejoin::node::worlds::core_many_spaces_test
