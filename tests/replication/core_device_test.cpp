// Nodes with a sync window, and with little memory. The world checks the gate at every message.
#include <gtest/gtest.h>

#include <algorithm>

#include "core_world.h"

namespace rejoin::node::worlds {
namespace core_device_test {

using std::chrono::minutes;
using std::chrono::seconds;

class CoreDevice : public ::testing::Test {
 protected:
  void start(const std::set<std::string>& with_window) {
    w.network.in_order = true;
    w.add_mesh({"a", "b", "c"}, [&](CoreOptions& o) {
      o.idle_interval = defaults::idle_interval;
      if (with_window.contains(o.name)) o.sync_every = minutes(1);
    });
    w.run_for(seconds(30));
  }
  void write_each_second(const std::vector<std::string>& writers, int times) {
    for (int i = 0; i < times; ++i) {
      for (const std::string& name : writers) w.put(name, name, Value(i));
      w.run_for(seconds(1));
    }
  }
  bool has(const std::string& name, const Committed& commit) {
    return w.document(name).clock().includes(commit.event->id());
  }

  World w{1};
};

TEST_F(CoreDevice, steady_writers_sync_once_a_window_and_are_never_taken_for_dead) {
  start({"a", "b"});
  const std::size_t before = w.machine("a").disk.batches().size();
  write_each_second({"a"}, 25);
  write_each_second({"a", "b", "c"}, 575);
  EXPECT_NEAR(static_cast<double>(w.machine("a").disk.batches().size() - before), 10, 1);
  for (const auto& [name, machine] : w.machines) {
    EXPECT_EQ(std::ranges::count(machine.notices, Notice::Kind::peer_down, &Notice::kind), 0);
  }
  EXPECT_TRUE(w.converge("s", seconds(61)));
  w.run_for(minutes(5));
  EXPECT_TRUE(w.core("a").status("s", w.now_of("a")).peers.at(0).idle);
  w.check_everything();
}

TEST_F(CoreDevice, nothing_leaves_or_is_acknowledged_before_the_sync) {
  start({"a"});
  const Committed own = w.put("a", "own", Value(1)), theirs = w.put("b", "theirs", Value(1));
  w.run_for(seconds(30));
  EXPECT_FALSE(has("b", own));
  EXPECT_TRUE(has("a", theirs));
  EXPECT_EQ(w.core("b").durable_at("s", theirs.event->id()), std::vector<std::string>{"c"});
  w.core("a").sync_now();
  w.drain("a");
  w.run_for(milliseconds(100));
  EXPECT_TRUE(has("b", own));
  EXPECT_EQ(w.core("b").durable_at("s", theirs.event->id()).size(), 2u);
}

TEST_F(CoreDevice, a_link_that_comes_back_is_used_at_once) {
  start({"a"});
  w.isolate("a");
  write_each_second({"a", "b"}, 70);
  w.heal();
  EXPECT_TRUE(w.converge("s", seconds(5)));
}

TEST_F(CoreDevice, a_steady_writer_gets_what_was_lost_and_collects_garbage) {
  start({"a"});
  w.put("b", "gone", Value(1));
  write_each_second({"a"}, 5);
  w.isolate("a");
  const Committed lost =
      w.write("b", [](Transaction& t) { return t.root().remove("gone", Type::reg); });
  w.run_for(seconds(2));
  w.heal();
  // A new window opens before any answer can come.
  for (int i = 0; i < 6; ++i) {
    const Dot last = w.put("a", "a", Value(i)).event->id();
    ASSERT_TRUE(w.run_until([&] { return w.core("a").durable_here("s", last); }));
    EXPECT_TRUE(i < 2 || has("a", lost));
  }
  for (const char* name : {"a", "b"}) EXPECT_EQ(w.document(name).touch_count(), 0u) << name;
}

TEST_F(CoreDevice, what_does_not_fit_is_seldom_sent_again_and_comes_when_there_is_room) {
  start({});
  w.core("a").set_room(0);
  for (int i = 0; i < 100; ++i) w.put("b", std::to_string(i), Value(std::string(1000, 'x')));
  w.run_for(seconds(10));
  w.forget_traffic();
  const Committed own = w.put("a", "own", Value(1));
  w.run_for(minutes(5));
  EXPECT_TRUE(has("b", own));
  EXPECT_EQ(w.document("a").clock().size(), 1u);
  EXPECT_TRUE(w.core("a").room_wanted().contains("s"));
  EXPECT_LE((w.messages_sent[{"b", "events"}] + w.messages_sent[{"b", "chunk"}]), 10u);
  w.core("a").set_room(10'000'000);
  EXPECT_TRUE(w.converge());
  EXPECT_TRUE(w.core("a").room_wanted().empty());
}

}  // namespace core_device_test
}  // namespace rejoin::node::worlds
