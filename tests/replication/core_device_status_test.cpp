// What a hub lists about its devices, and the spaces that are taken out of a device's rule.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "fleet_cluster.h"
#include "members/device_report.h"

namespace rejoin::node::worlds::core_device_status_test {

using State = DeviceStatus::State;

class CoreDeviceStatus : public FleetCluster {
 protected:
  DeviceStatus status() {
    const std::vector<DeviceStatus> devices = w.core("hub").devices(w.now_of("hub"));
    return devices.empty() ? DeviceStatus() : devices.front();
  }
  bool comes_to_say(const std::string& text) {
    return w.run_until([&] { return status().reason.find(text) != std::string::npos; });
  }
  void change_rule(std::vector<std::string> writable) {
    w.crash("hub");
    w.machine("hub").options.devices.at(0).write = std::move(writable);
    w.start("hub");
  }
};

TEST_F(CoreDeviceStatus, a_device_whose_writes_do_not_arrive_is_behind) {
  start_hub_and_shop();
  ASSERT_EQ(status().state, State::synced);
  EXPECT_LT(w.now_of("hub").wall_millis - status().reported_millis, 2000U);
  w.tap = [](const std::string& from, const Send& send) {
    const std::string kind = send.kind;
    return from != "shop" || (kind != "events" && kind != "chunk" && kind != "piece");
  };
  w.put("shop", "sale", Value(1));
  ASSERT_TRUE(comes_to_say("writes in 's' that have not arrived"));
  EXPECT_EQ(status().state, State::behind);
  EXPECT_EQ(status().unsent, 1U);
  EXPECT_EQ(status().lag, 0U);
  w.tap = {};
  EXPECT_TRUE(connects("shop"));
}

TEST_F(CoreDeviceStatus, later_writes_of_an_id_that_the_hub_has_retired_count_as_unsent) {
  start_hub_and_shop();
  const ReplicaId id = w.put("shop", "first", Value(1)).event->writer();
  ASSERT_TRUE(w.converge());
  w.isolate("shop");
  w.put("hub", "seen", Value(1));
  w.put("shop", "second", Value(2));
  ASSERT_TRUE(w.run_until([&] { return w.document("hub").retired().get(id) > 0; }, minutes(10)));
  w.tap = [](const std::string& from, const Send& send) {
    return from != "hub" || std::string(send.kind) != "chunk";
  };
  w.heal();
  ASSERT_TRUE(comes_to_say("it must rebase 's'"));
  EXPECT_EQ(status().unsent, 1U);
  w.tap = {};
  ASSERT_TRUE(connects("shop"));
  EXPECT_EQ(w.document("hub").root().reg("second").get(), Value(2));
}

TEST_F(CoreDeviceStatus, a_device_reports_its_failing_disk) {
  start_hub_and_shop();
  w.machine("shop").disk_fails = true;
  w.put("shop", "sale", Value(1));
  ASSERT_TRUE(comes_to_say("cannot write to its disk"));
  EXPECT_EQ(status().problems.size(), 1U);
  w.machine("shop").disk_fails = false;
  EXPECT_TRUE(connects("shop"));
  EXPECT_TRUE(status().problems.empty());
}

TEST_F(CoreDeviceStatus, missing_attachments_count_in_both_directions) {
  start_hub_and_shop();
  w.core("hub").note_attachments("s", {true, {"another shop"}});
  EXPECT_EQ(status().state, State::synced);
  w.core("hub").note_attachments("s", {true, {"shop"}, "too large"});
  EXPECT_EQ(status().reason, "this hub lacks its attachments of 's': too large");
  w.core("hub").note_attachments("s", {});
  w.core("shop").note_attachments("s", {true, {"hub"}});
  EXPECT_TRUE(comes_to_say("it lacks attachments of 's'"));
  w.core("shop").note_attachments("s", {});
  EXPECT_TRUE(connects("shop"));
}

TEST_F(CoreDeviceStatus, a_restored_hub_corrects_the_links_that_it_had_recorded) {
  add_hub("hub");
  add_hub("other", {"hub"});
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(5));
  const FakeDisk backup = w.machine("hub").disk;
  w.cut("shop", "other");
  add_device("shop");
  ASSERT_TRUE(w.run_until([&] { return state_of("shop", "other") == State::elsewhere; }));
  w.crash("shop");
  w.crash("hub");
  w.machine("hub").disk = backup;
  w.start("hub");
  w.run_for(seconds(30));
  EXPECT_EQ(state_of("shop", "other"), State::offline);
}

TEST_F(CoreDeviceStatus, hubs_whose_rules_differ_say_so) {
  add_hub("hub");
  add_hub("south", {"hub"});
  w.run_for(seconds(5));
  EXPECT_TRUE(w.core("south").remarks().empty());
  change_rule({"s", "t"});
  EXPECT_TRUE(w.run_until([&] {
    return w.core("south").remarks().size() == 1 && w.core("hub").remarks().size() == 1;
  }));
  change_rule({"s"});
  EXPECT_TRUE(w.run_until([&] { return w.core("south").remarks().empty(); }));
}

TEST_F(CoreDeviceStatus, a_withdrawn_space_leaves_the_device) {
  start_hub_and_shop();
  w.put("shop", "sale", Value(1));
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(1));
  change_rule({"t"});
  EXPECT_EQ(w.core("hub").devices_with("s"), std::vector<std::string>{"shop"});
  ASSERT_TRUE(w.run_until([&] { return !w.core("shop").has_space("s"); }));
  EXPECT_TRUE(w.run_until([&] { return w.core("hub").devices_with("s").empty(); }));
  EXPECT_TRUE(connects("shop"));
}

TEST_F(CoreDeviceStatus, a_withdrawn_space_with_unsent_writes_stays_and_is_reported) {
  start_hub_and_shop();
  w.isolate("shop");
  w.put("shop", "sale", Value(1));
  change_rule({"t"});
  w.heal();
  ASSERT_TRUE(comes_to_say("it has data in 's'"));
  w.run_for(minutes(5));
  EXPECT_TRUE(w.core("shop").has_space("s"));
  EXPECT_EQ(w.core("hub").devices_with("s"), std::vector<std::string>{"shop"});
}

TEST_F(CoreDeviceStatus, a_hub_says_nothing_about_a_space_that_the_device_never_had) {
  add("hub", {}, [](CoreOptions& o) { o.devices = {{.names = "shop", .write = {"t"}}}; });
  add_device("shop");
  w.put("shop", "guess", Value(1));
  ASSERT_TRUE(comes_to_say("it has data in 's'"));
  ASSERT_TRUE(w.core("hub").delete_space("s", "", w.now_of("hub")).ok());
  w.run_for(minutes(5));
  EXPECT_GT((w.messages_sent[{"shop", "copy"}]), 0U);
  EXPECT_LT((w.messages_sent[{"shop", "copy"}]), 15U);
  EXPECT_EQ((w.messages_sent[{"hub", "copy"}]), 0U);
}

TEST(DeviceReports, any_prefix_of_a_report_is_refused) {
  using Kind = DeviceReport::Problem::Kind;
  DeviceReport report{3, 4, {{Kind::storage}, {Kind::memory, "s"}}, {}, {5, 6}};
  report.erased["s"].set(ReplicaId::from_words(1, 2), 7);
  const std::string bytes = report.encoded();
  EXPECT_EQ(DeviceReport::decode(bytes), report);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(DeviceReport::decode(bytes.substr(0, size))) << size;
  report.problems.back().space = "\x1b[2J";
  EXPECT_FALSE(DeviceReport::decode(report.encoded()));
}

TEST(DeviceReports, a_long_report_fits_into_a_message) {
  DeviceReport report;
  for (std::uint64_t i = 1; i <= 10'000; ++i)
    report.erased["space " + std::to_string(i)].set(ReplicaId::from_words(i, i), i);
  EXPECT_LE(report.encoded().size(), transport::device_report_bytes_max);
  EXPECT_GT(DeviceReport::decode(report.encoded()).value_or(DeviceReport()).erased.size(), 1000U);
}

}  // namespace rejoin::node::worlds::core_device_status_test
