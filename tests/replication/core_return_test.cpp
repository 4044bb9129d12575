// Devices that return after a long absence, in races with disks, backups and a second hub.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "fleet_cluster.h"

namespace rejoin::node::worlds::core_return_test {

using std::chrono::hours;

class CoreReturn : public FleetCluster {
 protected:
  // The device knows both hubs, and can reach only the first.
  void start_two_hubs_and_shop(microseconds other_forgets_after = patience) {
    add_hub("hub");
    add("other", {"hub"}, [&](CoreOptions& options) {
      options.devices = w.machine("hub").options.devices;
      options.forget_after = other_forgets_after;
    });
    w.cut("shop", "other");
    add("shop", {"hub", "other"}, [](CoreOptions& options) { options.overlay->leaf = true; });
    insert("hub", 0, "ac");
    ASSERT_TRUE(w.converge());
    w.run_for(seconds(5));
  }
  void reconnect(const std::string& a, const std::string& b) {
    w.cuts.erase({a, b});
    w.cuts.erase({b, a});
  }
  Dot insert(const std::string& name, std::size_t at, const std::string& text) {
    return w.write(name, [&](Transaction& t) { return t.root().text("note").insert(at, text); })
        .event->id();
  }
  // Returns the device's disk, with an insertion that no hub has.
  FakeDisk insert_offline_until_stale() {
    w.isolate("shop");
    insert("shop", 1, "b");
    w.run_for(patience);
    return w.machine("shop").disk;
  }
  void restore_shop(const FakeDisk& backup) {
    w.crash("shop");
    w.machine("shop").disk = backup;
    w.start("shop");
  }
  // Stops while the state is on its way to the device.
  bool heal_until_the_hub_sends_its_state() {
    w.forget_traffic();
    w.heal();
    return w.run_until([&] { return w.messages_sent.contains({"hub", "chunk"}); });
  }
  std::uint64_t rebases() { return w.core("shop").counters().rebases; }
  bool has_rebased() {
    return w.run_until([&] { return rebases() > 0; });
  }
  void expect_everywhere(const std::string& text) {
    ASSERT_TRUE(w.converge()) << w.describe();
    w.run_for(seconds(5));
    w.check_everything();
    EXPECT_EQ(w.document("hub").root().text("note").to_string(), text);
  }
};

// ---- Backups ----

TEST_F(CoreReturn, a_restored_backup_removes_an_element_that_was_rebased_since) {
  start_hub_and_shop();
  const FakeDisk backup = insert_offline_until_stale();
  w.heal();
  ASSERT_TRUE(has_rebased());
  expect_everywhere("abc");

  w.isolate("shop");
  restore_shop(backup);
  w.write("shop", [](Transaction& t) { return t.root().text("note").remove(1, 1); });
  w.heal();
  ASSERT_TRUE(has_rebased());
  expect_everywhere("ac");
}

TEST_F(CoreReturn, a_restored_device_does_not_repeat_a_rebase_that_another_hub_has) {
  start_two_hubs_and_shop();
  const FakeDisk backup = insert_offline_until_stale();
  w.cut("hub", "other");
  reconnect("shop", "hub");
  ASSERT_TRUE(
      w.run_until([&] { return w.document("hub").root().text("note").to_string() == "abc"; }));
  ASSERT_EQ(rebases(), 1U);

  w.isolate("hub");
  reconnect("shop", "other");
  restore_shop(backup);
  ASSERT_TRUE(w.run_until([&] { return !w.core("shop").heard("s").empty(); }));
  w.run_for(patience);
  w.heal();
  expect_everywhere("abc");
}

// ---- Events from before the rebase ----

TEST_F(CoreReturn, a_write_that_waits_for_the_disk_during_a_rebase_is_not_pushed_as_an_event) {
  start_hub_and_shop();
  w.isolate("shop");
  w.put("hub", "price", 1);
  w.run_for(patience);
  ASSERT_TRUE(heal_until_the_hub_sends_its_state());
  w.machine("shop").disk_hangs = true;
  const Dot insertion = insert("shop", 1, "b");
  ASSERT_EQ(rebases(), 0U);
  ASSERT_TRUE(has_rebased());
  ASSERT_FALSE(w.core("shop").durable_here("s", insertion));

  w.tap = [&](const std::string& from, const Send& send) {
    const transport::Message message = transport::decode(send.bytes).value();
    if (const auto* pushed = std::get_if<transport::Events>(&message.body)) {
      for (const EventPtr& event : pushed->events) EXPECT_NE(event->id(), insertion) << from;
    }
    return true;
  };
  w.machine("shop").disk_hangs = false;
  expect_everywhere("abc");
}

TEST_F(CoreReturn, a_hub_ignores_events_that_arrive_after_it_has_sent_its_state) {
  start_hub_and_shop();
  std::string delayed;
  w.tap = [&](const std::string& from, const Send& send) {
    if (from == "shop" && std::string_view(send.kind) == "events") delayed = send.bytes;
    return true;
  };
  insert_offline_until_stale();
  w.tap = {};
  ASSERT_FALSE(delayed.empty());
  ASSERT_TRUE(heal_until_the_hub_sends_its_state());

  const CoreCounters before = w.core("hub").counters();
  ASSERT_STREQ(w.core("hub").receive("shop", delayed, w.now_of("hub")), "events");
  w.drain("hub");
  ASSERT_EQ(w.core("hub").counters().messages_stale, before.messages_stale);
  EXPECT_EQ(w.document("hub").root().text("note").to_string(), "ac");
  ASSERT_TRUE(has_rebased());
  expect_everywhere("abc");
}

// ---- Wrong clocks ----

TEST_F(CoreReturn, a_rebase_completes_although_the_clock_of_the_hub_goes_back_meanwhile) {
  const auto set_hub_clock = [&](milliseconds error) {
    w.machine("hub").clock_skew_millis = error.count();
    w.core("hub").tick(w.now_of("hub"));
    w.drain("hub");
    w.run_for(seconds(10));
  };
  start_hub_and_shop();
  set_hub_clock(hours(24 * 400));
  insert_offline_until_stale();
  const std::uint64_t before = rebases();
  w.tap = [](const std::string&, const Send& send) {
    return std::string_view(send.kind) != "chunk";
  };
  w.heal();
  w.run_for(seconds(5));
  set_hub_clock(hours(0));
  ASSERT_EQ(rebases(), before);

  w.tap = {};
  expect_everywhere("abc");
  EXPECT_GT(rebases(), before);
}

// ---- Failed reads ----

TEST_F(CoreReturn, a_failed_read_does_not_cost_a_rebase_another_transfer) {
  add_hub("hub");
  add("shop", {"hub"}, [](CoreOptions& options) { options.overlay->leaf = true; });
  insert("hub", 0, "ac");
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(5));
  w.isolate("shop");
  insert("shop", 1, "b");
  ASSERT_TRUE(w.core("shop").close_space("s").ok());  // so that the rebase has to read the text
  w.drain("shop");
  w.run_for(patience);

  ASSERT_TRUE(heal_until_the_hub_sends_its_state());
  const std::uint64_t transfers = w.core("hub").counters().deltas_sent;
  w.machine("shop").cells->fail_next_read("s");
  ASSERT_TRUE(has_rebased());
  EXPECT_EQ(w.core("shop").counters().load_failures, 1U);
  EXPECT_EQ(w.core("hub").counters().deltas_sent, transfers);
  expect_everywhere("abc");
}

// ---- Garbage collection ----

TEST_F(CoreReturn, elements_of_a_retired_id_are_not_taken_for_unsent_ones) {
  start_hub_and_shop();
  const Dot shared = insert("shop", 1, "b");
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(5));
  w.isolate("shop");
  restart("shop");
  insert("shop", 3, "d");
  w.write("hub", [](Transaction& t) { return t.root().text("note").remove(1, 1); });
  ASSERT_TRUE(w.run_until([&] { return w.document("hub").retired().includes(shared); }, hours(1)));

  restart("shop");
  // Like the result of a reconciliation, this state identifies the retired ids only by their hash.
  edit_next<transport::Chunk>("hub", [&](transport::Chunk& chunk) {
    Delta state = w.document("hub").whole();
    state.retired = {};
    chunk.bytes = state.encoded();
    chunk.total_bytes = chunk.bytes.size();
  });
  w.heal();
  ASSERT_TRUE(has_rebased());
  EXPECT_TRUE(has_edited);
  expect_everywhere("acd");
}

TEST_F(CoreReturn, tombstones_that_a_rebase_brings_back_are_collected_again) {
  start_two_hubs_and_shop(hours(24));
  insert("hub", 1, "1234");
  w.write("hub", [](Transaction& t) { return t.root().text("note").remove(1, 4); });
  const auto collected = [&](const char* name) {
    return w.core(name).counters().elements_forgotten;
  };
  ASSERT_TRUE(w.run_until([&] { return collected("shop") > 0; }, hours(1)));
  const std::uint64_t tombstones = collected("shop");

  insert_offline_until_stale();
  reconnect("shop", "other");
  ASSERT_TRUE(has_rebased());
  ASSERT_EQ(collected("other"), 0U);
  EXPECT_TRUE(w.run_until([&] { return collected("shop") == 2 * tombstones; }));
  expect_everywhere("abc");
}

TEST_F(CoreReturn, a_device_stops_announcing_a_retired_id_to_a_hub_that_still_names_it) {
  start_two_hubs_and_shop(hours(24));
  // Until then the device also sends reports to ask for the stable clock.
  ASSERT_TRUE(w.run_until([&] { return !w.document("shop").remembers_elements(); }, hours(1)));
  const ReplicaId former = w.document("hub").self();
  restart("hub");
  w.put("hub", "price", 1);
  const auto has_retired = [&](const char* name) {
    return w.document(name).retired().get(former) != 0;
  };
  w.tap = [&](const std::string& from, const Send& send) {
    return from != "hub" || send.to != "other" || !has_retired("hub");
  };
  ASSERT_TRUE(w.run_until([&] { return has_retired("shop"); }, hours(1)));
  w.run_for(seconds(1));
  w.crash("hub");
  w.tap = {};

  w.heal();
  restart("shop");
  ASSERT_TRUE(w.run_until([&] { return !w.core("shop").heard("s").empty(); }));
  w.put("shop", "under a new id", 1);  // it announces its ids again
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(20));
  w.forget_traffic();
  w.run_for(minutes(1));
  ASSERT_TRUE(has_retired("shop"));
  ASSERT_FALSE(has_retired("other"));
  EXPECT_EQ((w.messages_sent[{"shop", "clock_report"}]), 0U);
}

}  // namespace rejoin::node::worlds::core_return_test
