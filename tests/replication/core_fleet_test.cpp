// Hubs and devices, in situations that seeds of the simulator seldom reach.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "fleet_cluster.h"
#include "rejoin/crdt/types/list.h"
#include "rejoin/crdt/types/log.h"
#include "rejoin/crdt/types/set.h"
#include "rejoin/crdt/types/text.h"

namespace rejoin::node::worlds::core_fleet_test {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

using CoreFleet = FleetCluster;

// ---- Records ----

TEST_F(CoreFleet, a_first_connection_is_recorded_at_once) {
  add_hub("hub");
  for (const char* name : {"shop-1", "shop-2"}) {
    add_device(name);
    ASSERT_TRUE(connects(name));
  }
  w.run_for(milliseconds(20));
  w.isolate("hub");
  w.crash("hub");
  w.start("hub");
  w.run_for(seconds(1));
  EXPECT_EQ(state_of("shop-2"), DeviceStatus::State::offline);
}

TEST_F(CoreFleet, reconnections_are_recorded_together) {
  add_hub("hub");
  constexpr int devices = 20;
  for (int i = 0; i < devices; ++i) add_device("shop-" + std::to_string(i));
  w.run_for(seconds(10));
  const std::size_t before = w.machine("hub").disk.batches().size();
  const std::uint64_t keys_version = w.core("hub").keys_version();
  for (int i = 0; i < devices; ++i) {
    w.crash("shop-" + std::to_string(i));
    w.run_for(milliseconds(20));
  }
  w.run_for(seconds(10));
  for (int i = 0; i < devices; ++i) {
    const std::string name = "shop-" + std::to_string(i);
    w.start(name);
    ASSERT_TRUE(connects(name));
  }
  w.run_for(seconds(2));
  EXPECT_LE(w.machine("hub").disk.batches().size() - before, devices / 2U);
  EXPECT_EQ(w.core("hub").keys_version(), keys_version);
}

TEST_F(CoreFleet, records_follow_events_and_deltas_of_another_hub) {
  add_hub("hub");
  add_hub("other", {"hub"});
  w.run_for(seconds(5));
  ASSERT_TRUE(invite("shop-1").ok());
  ASSERT_TRUE(w.run_until([&] { return w.core("other").device_records().contains("shop-1"); }));

  w.isolate("hub");
  revoke("shop-1");
  ASSERT_TRUE(invite("shop-2").ok());
  w.core("hub").checkpoint(devices_space, false);
  w.drain("hub");
  w.run_for(seconds(1));
  w.crash("hub");  // it no longer has the events
  w.start("hub");
  w.heal();
  const std::uint64_t keys_version = w.core("other").keys_version();
  ASSERT_TRUE(w.run_until([&] { return w.core("other").device_records().contains("shop-2"); }));
  EXPECT_EQ(state_of("shop-1", "other"), DeviceStatus::State::revoked);
  EXPECT_GT(w.core("other").keys_version(), keys_version);
}

TEST_F(CoreFleet, a_restarted_hub_has_its_records_before_its_first_tick) {
  start_hub_and_shop();
  ASSERT_TRUE(invite("shop-1").ok());
  revoke("shop");
  w.run_for(seconds(1));
  w.crash("hub");
  w.start("hub");
  const DeviceRecords& records = w.core("hub").device_records();
  ASSERT_EQ(records.size(), 2u);
  EXPECT_TRUE(records.at("shop").is_revoked);
  EXPECT_TRUE(records.at("shop-1").invitation);
}

TEST_F(CoreFleet, a_contact_that_changes_back_is_not_overwritten) {
  start_hub_and_shop();
  for (const char* contact : {"second", "third", "second"}) {
    w.crash("shop");
    if (auto& overlay = w.machine("shop").options.overlay) overlay->site_contact = contact;
    w.start("shop");
    w.run_for(milliseconds(100));
  }
  w.run_for(seconds(3));
  EXPECT_EQ(w.core("hub").device_records().at("shop").contact, "second");
}

// ---- Revocation ----

TEST_F(CoreFleet, a_name_that_could_not_be_revoked_is_refused) {
  add_hub("hub");
  w.put("hub", "price", 1);
  add_device("rejoin.shop");
  EXPECT_FALSE(w.converge("s", seconds(10)));
  const Status invited = invite("rejoin.shop");
  EXPECT_THAT(invited ? "" : invited.error().message, HasSubstr("reserved"));
}

TEST_F(CoreFleet, a_hub_without_free_memory_learns_of_a_revocation) {
  add_hub("hub");
  add_hub("other", {"hub"});
  w.run_for(seconds(5));
  w.core("other").set_room(0);
  revoke("shop");
  w.run_for(seconds(5));
  EXPECT_EQ(state_of("shop", "other"), DeviceStatus::State::revoked);
}

TEST_F(CoreFleet, a_revoked_device_gets_no_message_that_waited_for_the_disk) {
  start_hub_and_shop();
  w.machine("hub").disk_hangs = true;
  w.put("hub", "price", 1);
  w.run_for(seconds(2));
  revoke("shop");
  std::vector<std::string> kinds;
  w.tap = [&](const std::string& from, const Send& send) {
    const std::string_view kind = send.kind;
    if (from == "hub" && kind != "hello" && kind != "reject") kinds.emplace_back(kind);
    return true;
  };
  w.machine("hub").disk_hangs = false;
  w.run_for(seconds(5));
  EXPECT_THAT(kinds, IsEmpty());
}

// ---- Permissions ----

// From a writer, this claim shows a restarted hub that its disk was rolled back.
TEST_F(CoreFleet, a_reader_cannot_make_a_hub_replace_its_replica_id) {
  add("hub", {},
      [](CoreOptions& options) { options.devices = {{.names = "kiosk", .read = {"s"}}}; });
  const Dot last = w.put("hub", "price", 1).event->id();
  w.run_for(seconds(1));
  restart("hub");
  edit_next<transport::Ack>(
      "kiosk", [&](transport::Ack& ack) { ack.durable.set(last.replica, last.sequence + 1); });
  add_device("kiosk");
  ASSERT_TRUE(w.run_until([&] { return has_edited; }));
  w.run_for(seconds(1));
  EXPECT_EQ(w.document("hub").self(), last.replica);
}

// ---- Rebasing ----

TEST_F(CoreFleet, a_device_does_not_rebase_on_a_state_from_before_its_last_sync) {
  start_hub_and_shop();
  const std::string old_state = w.document("hub").whole().encoded();
  w.write("shop", [](Transaction& t) { return t.root().text("note").insert(1, "b"); });
  ASSERT_TRUE(w.converge());
  w.isolate("shop");
  w.write("hub", [](Transaction& t) { return t.root().text("note").remove(1, 1); });
  w.run_for(patience * 2 / 3);

  edit_next<transport::Chunk>("hub", [&](transport::Chunk& chunk) {
    chunk.bytes = old_state;
    chunk.total_bytes = old_state.size();
  });
  w.heal();
  ASSERT_TRUE(w.run_until([&] { return w.core("shop").counters().rebases > 0; }, minutes(5)));
  EXPECT_TRUE(has_edited);
  // The device now counts as current, so it must have the removal.
  EXPECT_EQ(w.document("shop").root().text("note").to_string(), "ac");
  ASSERT_TRUE(w.converge());
  w.check_everything();
  EXPECT_EQ(w.document("hub").root().text("note").to_string(), "ac");
}

TEST_F(CoreFleet, a_first_write_to_a_remove_wins_set_goes_through_a_rebase) {
  add_hub("hub");
  w.put("hub", "price", 1);
  add_device("shop");
  w.write("shop", [](Transaction& t) {
    return t.root().set("tags", Type::remove_wins_set).add(Value("new"));
  });
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(w.core("shop").counters().rebases, 1U);
}

TEST_F(CoreFleet, a_device_that_becomes_stale_during_an_upload_does_not_diverge) {
  start_hub_and_shop();
  const Dot insertion = write_offline_for_a_while();

  std::string stalled = "shop";
  bool has_hub_sent_state = false;
  w.tap = [&](const std::string& from, const Send& send) {
    if (std::string_view(send.kind) != "chunk") return true;
    has_hub_sent_state = has_hub_sent_state || from == "hub";
    return from == "shop" ? stalled != "shop" : stalled.empty();
  };
  w.heal();
  w.run_until([&] { return has_hub_sent_state; }, patience / 2);

  // The upload arrives first.
  stalled = "hub";
  ASSERT_TRUE(w.run_until([&] { return w.document("hub").clock().includes(insertion); }));
  w.write("hub", [](Transaction& t) { return t.root().text("note").insert(2, "!"); });
  stalled.clear();
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(5));
  w.check_everything();
  EXPECT_EQ(w.document("hub").root().text("note").to_string(), "ab!c");
}

TEST_F(CoreFleet, a_rebase_keeps_an_insertion_that_an_unreachable_hub_got_late) {
  add_hub("other", {"hub"});
  w.cut("shop", "other");
  start_hub_and_shop();
  w.core("shop").add_peer("other", w.now_of("shop"));
  const Dot insertion = write_offline_for_a_while();
  w.tap = [](const std::string&, const Send& send) {
    return std::string_view(send.kind) != "chunk";
  };
  w.cuts.erase({"shop", "hub"});
  w.cuts.erase({"hub", "shop"});
  w.run_for(patience * 2 / 3);

  w.cut("hub", "other");
  w.tap = [](const std::string& from, const Send& send) {
    return from == "shop" || std::string_view(send.kind) != "chunk";
  };
  ASSERT_TRUE(w.run_until([&] { return w.document("hub").clock().includes(insertion); }));
  w.heal();
  w.isolate("hub");
  w.tap = {};
  EXPECT_TRUE(is_shown_at("other", "abc"));
  EXPECT_EQ(w.core("shop").counters().rebases, 1U);

  w.heal();
  ASSERT_TRUE(w.converge());
  w.check_everything();
  EXPECT_EQ(w.document("other").root().text("note").to_string(), "abc");
}

TEST_F(CoreFleet, a_device_of_a_site_rebases_without_the_hub_that_has_its_insertion) {
  const auto with_sites = [](CoreOptions& options) {
    options.devices = {{.names = "shop-{site}-*", .write = {"s"}}};
  };
  add("hub", {}, with_sites);
  add("other", {"hub"}, with_sites);
  add_device("shop-1-a", "a");
  add("shop-1-b", {"other"}, [](CoreOptions& options) {
    options.overlay->leaf = true;
    options.overlay->site_contact = "b";
  });
  w.cut("shop-1-a", "other");
  w.write("hub", [](Transaction& t) { return t.root().text("note").insert(0, "ac"); });
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(10));

  w.cut("hub", "other");
  w.cut("shop-1-b", "hub");
  w.cut("shop-1-b", "shop-1-a");
  w.write("shop-1-a", [](Transaction& t) { return t.root().text("note").insert(1, "b"); });
  w.run_for(seconds(1));
  w.isolate("shop-1-a");
  w.run_for(patience);
  w.heal();
  w.isolate("hub");
  w.core("shop-1-a").add_peer("other", w.now_of("shop-1-a"));
  w.cut("shop-1-a", "shop-1-b");
  w.run_for(patience);
  w.heal();
  w.isolate("hub");
  EXPECT_TRUE(is_shown_at("other", "abc")) << w.describe();
  EXPECT_EQ(w.core("shop-1-a").counters().rebases, 1U);

  w.heal();
  ASSERT_TRUE(w.converge()) << w.describe();
  w.check_everything();
  EXPECT_EQ(w.document("other").root().text("note").to_string(), "abc");
}

TEST_F(CoreFleet, a_device_without_an_uplink_rebases_its_insertion_on_a_sibling) {
  add("hub", {},
      [](CoreOptions& options) { options.devices = {{.names = "shop-{site}-*", .write = {"s"}}}; });
  add_device("shop-1-a", "a");
  add_device("shop-1-b", "b");
  w.write("hub", [](Transaction& t) { return t.root().text("note").insert(0, "ac"); });
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(10));

  w.isolate("shop-1-a");
  w.write("shop-1-a", [](Transaction& t) { return t.root().text("note").insert(1, "b"); });
  w.run_for(2 * patience);
  w.heal();
  w.cut("shop-1-a", "hub");
  EXPECT_TRUE(is_shown_at("hub", "abc")) << w.describe();
  EXPECT_EQ(w.core("shop-1-a").counters().rebases, 1U);
}

// Two devices of a site have the same unsent insertion, and deliver it to partitioned hubs.
class CoreFleetSiblings : public CoreFleet {
 protected:
  void start(std::size_t compact_after_removals) {
    const auto hub = [=](CoreOptions& options) {
      options.compact_after_removals = compact_after_removals;
      options.devices = {{.names = "shop-{site}-*", .write = {"s"}}};
    };
    const auto device = [=](CoreOptions& options) {
      options.compact_after_removals = compact_after_removals;
      options.overlay->leaf = true;
      options.overlay->site_contact = options.name;
    };
    add("hub", {}, hub);
    add("other", {"hub"}, hub);
    add("shop-1-a", {"hub"}, device);
    add("shop-1-b", {"other"}, device);
    edit("hub", 0, 0, "(old)");
    ASSERT_TRUE(w.converge());
    w.run_for(seconds(10));
  }
  void deliver_twice() {
    cut({"shop-1-a", "shop-1-b"}, {"hub", "other"});
    edit("shop-1-a", 3, 0, "+");
    edit("hub", 1, 3, "");
    w.run_for(4 * patience);
    ASSERT_TRUE(is_shown_at("shop-1-b", "(ol+d)"));

    w.heal();
    cut({"hub", "shop-1-a"}, {"other", "shop-1-b"});
    edit("hub", 1, 0, "h");
    edit("other", 1, 0, "o");
    for (const char* hub : {"hub", "other"})
      ASSERT_TRUE(w.run_until([&] { return note_at(hub).size() == 4; }, patience)) << w.describe();
    w.heal();
    ASSERT_TRUE(w.converge());
  }
  std::string note_at(const std::string& name) {
    return w.document(name).root().text("note").to_string();
  }

 private:
  void edit(const std::string& name, std::size_t at, std::size_t removed, const char* text) {
    w.write(name, [&](Transaction& t) -> Status {
      REJOIN_TRY(t.root().text("note").remove(at, removed));
      return t.root().text("note").insert(at, text);
    });
  }
  void cut(const std::vector<std::string>& some, const std::vector<std::string>& others) {
    for (const std::string& one : some) {
      for (const std::string& other : others) w.cut(one, other);
    }
  }
};

TEST_F(CoreFleetSiblings, the_insertion_appears_once_and_in_its_place) {
  start(defaults::compact_after_removals);
  deliver_twice();
  w.check_everything();
  EXPECT_TRUE(note_at("hub") == "(ho+)" || note_at("hub") == "(oh+)") << note_at("hub");
}

TEST_F(CoreFleetSiblings, a_compacted_text_has_the_insertion_once_and_ends_in_one_order) {
  start(0);
  deliver_twice();
  const auto all_agree = [&] {
    return std::ranges::all_of(w.machines, [&](const auto& machine) {
      return w.document(machine.first).hash() == w.document("hub").hash();
    });
  };
  EXPECT_TRUE(w.run_until(all_agree, minutes(10))) << w.describe();
  EXPECT_TRUE(std::ranges::is_permutation(note_at("hub"), std::string("(ho+)"))) << note_at("hub");
}

TEST_F(CoreFleetSiblings, a_device_does_not_rebase_on_a_record_from_the_future) {
  const auto set_hub_clocks = [&](milliseconds error) {
    for (const char* hub : {"hub", "other"}) w.machine(hub).clock_skew_millis = error.count();
    w.run_for(2 * patience);
  };
  start(defaults::compact_after_removals);
  set_hub_clocks(std::chrono::hours(24 * 400));
  for (const char* hub : {"hub", "other"}) w.cut("shop-1-b", hub);
  set_hub_clocks(milliseconds(0));
  const std::uint64_t rebases = w.core("shop-1-a").counters().rebases;
  w.put("shop-1-a", "sold", 1);
  w.run_for(2 * patience);
  EXPECT_EQ(w.core("shop-1-a").counters().rebases, rebases);
  w.heal();
  EXPECT_TRUE(w.converge());
}

// ---- A leaf with a link to each of two hubs ----

class CoreFleetLeaf : public CoreFleet {
 protected:
  void start(seconds patience_of_hub) {
    add("hub", {}, [&](CoreOptions& options) { options.member_away_after = patience_of_hub; });
    add("other", {"hub"}, [](CoreOptions&) {});
    add_device("shop");
    insert("hub", 0, "ac");
    ASSERT_TRUE(w.converge());
    w.run_for(seconds(5));
  }
  void insert(const std::string& name, std::size_t at, const std::string& text) {
    w.write(name, [&](Transaction& t) { return t.root().text("note").insert(at, text); });
  }
  // Writes on a slow link keep the leaf from agreeing exactly with a hub.
  void keep_writing(seconds span) {
    for (const microseconds end = w.now + span; w.now < end; w.run_for(milliseconds(50))) {
      for (const char* name : {"shop", "hub", "other"}) w.put(name, "busy", w.now.count());
    }
  }
};

TEST_F(CoreFleetLeaf, an_old_sync_that_one_hub_confirms_late_does_not_make_it_stale) {
  start(patience);
  w.network.latency_min = w.network.latency_max = milliseconds(100);
  keep_writing(seconds(10));
  w.tap = [](const std::string& from, const Send& send) {
    return from != "other" || send.to != "shop" || std::string_view(send.kind) != "clock_report";
  };
  keep_writing(patience);
  w.tap = {};
  keep_writing(seconds(30));
  EXPECT_EQ(w.core("shop").counters().rebases, 0U);
}

// With frequent exchanges, anti-entropy would request a report in time.
TEST_F(CoreFleetLeaf, it_stays_current_while_it_alone_writes_without_a_pause) {
  const auto exchange_rarely = [](CoreOptions& options) {
    options.exchange_interval = patience / 6;
    options.peer_timeout = patience;
    options.overlay->leaf = options.name == "shop";
  };
  add("hub", {}, exchange_rarely);
  add("shop", {"hub"}, exchange_rarely);
  insert("hub", 0, "ac");
  ASSERT_TRUE(w.converge());
  w.network.latency_min = w.network.latency_max = milliseconds(100);
  for (const microseconds end = w.now + 2 * patience; w.now < end; w.run_for(milliseconds(50))) {
    w.put("shop", "busy", w.now.count());
  }
  EXPECT_EQ(w.core("shop").counters().rebases, 0U);
}

TEST_F(CoreFleetLeaf, it_does_not_rebase_while_a_more_patient_hub_takes_its_writes) {
  start(10 * patience);
  w.isolate("shop");
  w.run_for(patience * 3 / 4);
  insert("shop", 1, "b");
  w.heal();
  // Its upload takes a while, and reaches only one hub.
  w.cut("hub", "other");
  w.tap = [](const std::string& from, const Send& send) {
    const std::string_view kind = send.kind;
    return from != "hub" || kind == "hello" || kind == "neighbour";
  };
  w.run_for(seconds(60));
  EXPECT_EQ(w.core("shop").counters().rebases, 0U);

  w.tap = {};
  w.heal();
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(w.document("other").root().text("note").to_string(), "abc");
}

TEST_F(CoreFleetLeaf, it_rebases_without_a_more_patient_hub_that_has_its_insertion) {
  start(10 * patience);
  w.isolate("shop");
  w.run_for(patience * 9 / 10);
  insert("shop", 1, "b");
  w.heal();
  w.isolate("other");
  ASSERT_TRUE(
      w.run_until([&] { return w.document("hub").root().text("note").to_string() == "abc"; }));
  w.isolate("hub");  // before it confirms the insertion
  w.run_for(seconds(20));
  w.heal();
  w.isolate("hub");
  EXPECT_TRUE(is_shown_at("other", "abc"));
  EXPECT_EQ(w.core("shop").counters().rebases, 1U);

  w.heal();
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(w.document("other").root().text("note").to_string(), "abc");
}

TEST_F(CoreFleet, a_device_rebases_while_another_hub_is_down) {
  add_hub("other", {"hub"});
  start_hub_and_shop();
  write_offline_for_a_while();
  w.put("hub", "price", 1);
  w.run_for(seconds(1));
  restart("hub");
  w.put("hub", "price", 2);
  ASSERT_TRUE(w.run_until([&] { return !w.document("hub").retired().empty(); }, minutes(30)));
  w.crash("other");
  w.run_for(patience);
  restart("shop");
  w.heal();
  EXPECT_TRUE(is_shown_at("hub", "abc"));
  EXPECT_EQ(w.core("shop").counters().rebases, 1U);

  w.start("other");
  EXPECT_TRUE(is_shown_at("other", "abc"));
}

// ---- Waiting to rebase ----

// The device cannot interpret the hub's clock. Like one of 0.2.0 that waits for another hub, it
// does not ask for a state.
class CoreFleetWaiting : public CoreFleet {
 protected:
  void SetUp() override {
    add_hub("other", {"hub"});
    start_hub_and_shop();
    write_offline_for_a_while();
    w.put("hub", "price", 1);
    w.run_for(seconds(1));
    restart("hub");
    w.put("hub", "price", 2);
    ASSERT_TRUE(w.run_until([&] { return !w.document("hub").retired().empty(); }, minutes(30)));
    w.crash("other");
    w.run_for(patience);
    restart("shop");
    w.network.latency_min = w.network.latency_max = milliseconds(100);
    w.tap = [this](const std::string& from, const Send& send) {
      transport::Message message = transport::decode(send.bytes).value();
      auto* report = std::get_if<transport::ClockReport>(&message.body);
      if (report == nullptr || !std::exchange(report->currency.needs_rebase, false)) return true;
      w.deliver(from, send.to, transport::encode(message));
      return false;
    };
    w.heal();
    w.run_for(patience);
    w.forget_traffic();
    w.run_for(waited);
    ASSERT_EQ(w.core("shop").counters().rebases, 0U);
  }
  void TearDown() override {
    w.tap = {};
    w.start("other");
    ASSERT_TRUE(w.converge("s", seconds(30)));
    EXPECT_EQ(w.document("other").root().text("note").to_string(), "abc");
  }

  static constexpr minutes waited{3};
};

TEST_F(CoreFleetWaiting, the_hub_sends_no_state) {
  EXPECT_EQ(of_kind(w, "chunk") + of_kind(w, "sketch"), 0U);
}

TEST_F(CoreFleetWaiting, reports_do_not_answer_each_other_on_a_slow_link) {
  const std::uint64_t exchanges = 2 * waited / CoreOptions().exchange_interval;  // by both ends
  EXPECT_LE((w.messages_sent[{"shop", "clock_report"}]), exchanges + exchanges / 4);
}

// ---- Offline insertions that exceed one transaction ----

class CoreFleetBacklog : public CoreFleet {
 protected:
  static constexpr std::size_t entries = 70;

  static Value entry(std::size_t number) {
    return std::to_string(number) + std::string(1U << 20, '.');
  }
  void write_offline(const std::function<Status(Transaction&, const Value&)>& append) {
    start_hub_and_shop();
    w.write("hub", [&](Transaction& t) { return append(t, entry(0)); });
    ASSERT_TRUE(w.converge());
    w.isolate("shop");
    for (std::size_t i = 1; i < entries; ++i) {
      w.write("shop", [&](Transaction& t) { return append(t, entry(i)); });
      w.run_for(seconds(1));
    }
    w.heal();
    ASSERT_TRUE(w.converge()) << w.describe();
    ASSERT_EQ(w.core("shop").counters().rebases, 1U);
    ASSERT_EQ(w.document("hub").hash(), w.document("shop").hash());
  }
};

TEST_F(CoreFleetBacklog, a_rebase_keeps_all_entries_of_a_log) {
  write_offline([](Transaction& t, const Value& one) { return t.root().log("log").append(one); });
  const LogView log = w.document("hub").root().log("log");
  ASSERT_EQ(log.size(), entries);
  for (std::size_t i = 0; i < entries; ++i) EXPECT_TRUE(log.at(i)->value == entry(i)) << i;
}

TEST_F(CoreFleetBacklog, a_rebase_keeps_all_maps_of_a_list) {
  write_offline([](Transaction& t, const Value& one) -> Status {
    ListRef list = t.root().list("list");
    Result<MapRef> map = list.insert_map(list.size());
    return map ? map->reg("value").set(one) : Status(map.error());
  });
  const ListView list = w.document("hub").root().list("list");
  ASSERT_EQ(list.size(), entries);
  for (std::size_t i = 0; i < entries; ++i) {
    EXPECT_TRUE(list.map(i)->reg("value").get() == entry(i)) << i;
  }
}

}  // namespace rejoin::node::worlds::core_fleet_test
