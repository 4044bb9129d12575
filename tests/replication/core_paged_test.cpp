// Copies and garbage collection of paged spaces, in races that seeds of the simulator seldom reach.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "core_world.h"

namespace rejoin::node::worlds::core_paged_test {

using std::chrono::seconds;

class CorePaged : public ::testing::Test {
 protected:
  CorePaged() { w.check_gate = false; }

  void add(const std::string& name, const std::string& peer, std::size_t page_bytes) {
    const auto adjust = [&](CoreOptions& options) {
      options.copy_from_bytes = 1;
      options.checkpoint_log_bytes = 1000;
      options.part_bytes = page_bytes;
    };
    w.add(name, {peer}, adjust);
  }

  World w{1};
};

TEST_F(CorePaged, a_new_node_does_not_get_an_outdated_checkpoint) {
  add("a", "b", 1 << 20);
  fill(w, "a", 100);
  w.run_for(seconds(1));
  w.put("a", "after the checkpoint", 1);
  w.run_for(seconds(1));
  w.machine("a").disk_latency_min = w.machine("a").disk_latency_max = seconds(1);

  add("b", "a", 1 << 20);
  ASSERT_TRUE(w.run_until([&] { return w.core("b").counters().copies_adopted > 0; }));
  EXPECT_EQ(w.document("b").clock(), w.document("a").clock());
}

TEST_F(CorePaged, a_copy_includes_the_ids_that_were_retired_after_the_last_checkpoint) {
  const auto adjust = [](CoreOptions& options) {
    options.members = {"a", "b"};
    options.forget_after = seconds(5);
    options.copy_from_bytes = 1;
  };
  w.add("a", {"b"}, adjust);
  w.add("b", {"a"}, adjust);
  fill(w, "b", 100);
  ASSERT_TRUE(w.converge());
  const ReplicaId former = w.document("b").self();
  w.crash("b");
  w.start("b");
  w.put("b", "under a new id", 1);
  ASSERT_TRUE(w.converge());
  w.core("a").checkpoint("s", false);
  w.drain("a");
  ASSERT_TRUE(w.document("a").retired().empty());
  ASSERT_TRUE(w.run_until([&] { return w.document("a").retired().get(former) != 0; }));
  w.run_for(seconds(1));

  w.add("c", {"a"}, adjust);
  ASSERT_TRUE(w.run_until([&] { return w.core("c").counters().copies_adopted > 0; }));
  EXPECT_EQ(w.document("c").retired(), w.document("a").retired());
}

TEST_F(CorePaged, a_late_offer_does_not_copy_the_space_again) {
  std::string offer;
  w.tap = [&](const std::string& from, const Send& send) {
    if (from == "a" && std::string_view(send.kind) == "copy") offer = send.bytes;
    return true;
  };
  w.network.latency_min = w.network.latency_max = milliseconds(50);
  add("a", "b", 1);
  fill(w, "a", 600);
  w.run_for(seconds(1));
  add("b", "a", 1);
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(30));

  w.deliver("a", "b", offer);
  w.run_for(seconds(60));
  EXPECT_EQ(w.core("b").counters().copies_adopted, 1U);
}

TEST_F(CorePaged, a_copy_waits_for_a_sender_that_disconnected_while_the_last_page_was_written) {
  const auto adjust = [](CoreOptions& options) {
    options.overlay.emplace();
    options.copy_from_bytes = 1;
    options.checkpoint_log_bytes = 1000;
  };
  w.add("a", {}, adjust);
  fill(w, "a", 100);
  w.add("b", {"a"}, adjust);
  bool is_copying = false;
  w.tap = [&](const std::string& from, const Send& send) {
    is_copying |= from == "b" && std::string_view(send.kind) == "copy";
    if (is_copying && std::string_view(send.kind) == "chunk") w.machine("b").disk_hangs = true;
    return true;
  };
  for (const std::string name : {"a", "b"}) {
    ASSERT_TRUE(w.core(name).open_space(members_space, {true}, w.now_of(name)).ok());
    w.drain(name);
  }
  ASSERT_TRUE(w.run_until([&] { return w.machine("b").disk_hangs; }));
  w.run_for(seconds(1));
  w.tap = nullptr;
  w.isolate("b");
  w.run_for(seconds(60));
  w.machine("b").disk_hangs = false;
  w.run_for(seconds(5));
  EXPECT_EQ(w.core("b").counters().copies_adopted, 0U);

  w.heal();
  EXPECT_TRUE(w.converge());
  EXPECT_EQ(w.core("b").counters().copies_resumed, 1U);
  EXPECT_EQ(w.core("b").counters().copies_adopted, 1U);
}

TEST_F(CorePaged, small_parts_do_not_cost_a_round_trip_per_cell_on_a_slow_link) {
  w.network.latency_min = w.network.latency_max = milliseconds(200);
  add("a", "b", 1);
  fill(w, "a", 300);
  w.run_for(seconds(1));
  add("b", "a", 1);
  EXPECT_TRUE(w.converge("s", seconds(60)));
  EXPECT_EQ(w.core("b").counters().copies_adopted, 1U);
}

TEST_F(CorePaged, stored_garbage_is_collected_after_a_member_without_the_space_has_joined) {
  const auto adjust = [](CoreOptions& options) {
    options.overlay.emplace();
    options.forget_after = seconds(options.name == "a" ? 20 : 1);  // so that it finishes last
  };
  w.add("a", {}, adjust);
  ASSERT_TRUE(w.core("a").open_space(members_space, {true}, w.now_of("a")).ok());
  w.add("b", {"a"}, adjust, {{members_space, true}, {"s", true}});
  w.run_for(seconds(30));
  // The mark keeps a removed element, so the checkpoint after the collection queues the text.
  w.write("a", [](Transaction& t) { return t.root().text("t").insert(0, "abcdef"); });
  w.write("a", [](Transaction& t) { return t.root().text("t").mark(0, 3, "b", 1, Grow::nowhere); });
  w.write("a", [](Transaction& t) { return t.root().text("t").remove(1, 4); });
  ASSERT_TRUE(w.run_until([&] { return w.core("a").counters().elements_forgotten > 0; }));
  ASSERT_TRUE(w.document("a").remembers_removals());

  w.add("c", {"a"}, adjust, {{members_space, true}});
  EXPECT_TRUE(w.run_until([&] { return !w.document("a").remembers_removals(); }));
}

TEST_F(CorePaged, stored_garbage_of_a_retired_id_stays_queued_until_writes_are_stable) {
  const auto adjust = [](CoreOptions& options) {
    options.members = {"a", "b"};
    options.forget_after = seconds(options.name == "a" ? 120 : 5);  // a retires on b's word
  };
  const auto write_under_a_new_id = [&] {
    w.crash("b");
    w.start("b");
    w.put("b", "start " + std::to_string(w.machine("b").starts), 1);
    ASSERT_TRUE(w.converge());
  };
  const auto await_retired_ids = [&](std::size_t count) {
    ASSERT_TRUE(w.run_until([&] { return w.document("a").retired().size() == count; }));
    w.run_for(seconds(5));
  };
  const auto evict_everything = [&] {
    ASSERT_TRUE(w.core("a").close_space("s").ok());
    w.drain("a");
    w.run_for(seconds(1));
    ASSERT_TRUE(has_evicted(w.document("a")));
  };
  w.add("a", {"b"}, adjust);
  w.add("b", {"a"}, adjust);
  w.write("b", [](Transaction& t) { return t.root().text("t").insert(0, "abcdef"); });
  w.write("b", [](Transaction& t) { return t.root().text("t").remove(1, 4); });
  ASSERT_TRUE(w.converge());
  write_under_a_new_id();
  await_retired_ids(1);
  // This queues the text until the second id is stable or retired.
  w.core("a").checkpoint("s", false);
  w.drain("a");

  write_under_a_new_id();
  evict_everything();
  await_retired_ids(2);
  evict_everything();
  ASSERT_EQ(w.core("a").counters().elements_forgotten, 0U);
  const auto has_collected = [&] { return w.core("a").counters().elements_forgotten > 0; };
  EXPECT_TRUE(w.run_until(has_collected, std::chrono::minutes(10)));
}

}  // namespace rejoin::node::worlds::core_paged_test
