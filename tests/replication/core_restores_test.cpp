// A node that was restored from a backup does not spend its escrow rights a second time, and a hub
// does not serve the devices that it has revoked since.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "fleet_cluster.h"
#include "rejoin/crdt/types/bounded_counter.h"

namespace rejoin::node::worlds::core_restores_test {

class CoreRestores : public FleetCluster {
 protected:
  Status spend(const std::string& node, std::int64_t amount) {
    const auto decrement = [&](Transaction& t) {
      return t.root().bounded_counter("budget").decrement(amount);
    };
    const Status spent = w.core(node).transact("s", "", "", decrement, w.now_of(node));
    w.drain(node);
    return spent;
  }
  bool can_spend_soon(const std::string& node) {
    w.run_for(seconds(30));
    return spend(node, 1).ok();
  }
  // The node spends 60 of 100 after its backup. Only `witness` knows that, and it is switched off.
  void spend_and_restore(const std::string& node, const std::string& witness,
                         const std::vector<std::string>& members = {}) {
    w.write(node, [](Transaction& t) { return t.root().bounded_counter("budget").increment(100); });
    ASSERT_TRUE(w.converge());
    w.run_for(seconds(5));
    const FakeDisk backup = w.machine(node).disk;
    for (const auto& [name, machine] : w.machines) {
      if (name != witness) w.cut(node, name);
    }
    for (const auto& [name, machine] : w.machines) {
      if (name != node) w.cut(witness, name);
    }
    ASSERT_TRUE(spend(node, 60).ok());
    ASSERT_TRUE(w.run_until([&] { return budget(witness) == 40; }));
    w.run_for(seconds(1));
    w.crash(witness);
    w.crash(node);
    w.heal();
    w.machine(node).disk = backup;
    w.machine(node).options.badge = Badge{.store = 5, .cluster = 1, .restore = {{1, members}}};
    w.start(node);
  }
  std::int64_t budget(const std::string& node) {
    return w.document(node).root().bounded_counter("budget").value();
  }
  std::string remarks(const std::string& node) {
    std::string all;
    for (const std::string& remark : w.core(node).remarks()) all += remark + '\n';
    return all;
  }
  bool reports(const std::string& node, const std::string& text) {
    return std::ranges::any_of(w.core(node).peer_problems(w.now_of(node)),
                               [&](const auto& one) { return one.find(text) != one.npos; });
  }
  void confirm(const std::string& node, bool releases_rights = false) {
    ASSERT_TRUE(w.core(node).confirm_restore(w.now_of(node), releases_rights).ok());
    w.drain(node);
  }
  void restore(const std::string& node, const FakeDisk& backup) {
    w.crash(node);
    w.machine(node).disk = backup;
    w.machine(node).options.badge = Badge{.store = w.dice.next(), .cluster = 1, .restore = {{1}}};
    w.start(node);
  }
  // Whether "shop" gets a new write of the hub.
  bool serves_shop(const std::string& hub) {
    const Dot written = w.put(hub, "news", 1).event->id();
    return w.run_until([&] { return w.document("shop").clock().includes(written); }, seconds(50));
  }
  // Returns the disks of "hub" and "south".
  std::pair<FakeDisk, FakeDisk> start_two_hubs_and_back_up() {
    start_hub_and_shop();
    add_hub("south", {"hub"});
    w.run_for(seconds(10));
    return {w.machine("hub").disk, w.machine("south").disk};
  }
};

TEST_F(CoreRestores, a_hub_waits_for_its_devices) {
  start_hub_and_shop();
  ASSERT_NO_FATAL_FAILURE(spend_and_restore("hub", "shop"));
  confirm("hub");
  w.run_for(3 * patience);
  EXPECT_FALSE(can_spend_soon("hub"));
  EXPECT_NE(remarks("hub").find("spaces of shop until"), std::string::npos) << remarks("hub");

  w.start("shop");
  EXPECT_TRUE(can_spend_soon("hub"));
  EXPECT_EQ(budget("hub"), 39);
  EXPECT_EQ(remarks("hub"), "");

  w.crash("shop");
  w.machine("hub").options.badge = w.core("hub").badge();
  restart("hub");
  EXPECT_TRUE(can_spend_soon("hub")) << "an ordinary restart waits for no device";
}

TEST_F(CoreRestores, the_operator_can_end_the_wait) {
  start_hub_and_shop();
  EXPECT_EQ(w.core("hub").confirm_restore(w.now_of("hub")).error().code, ErrorCode::not_found);
  ASSERT_NO_FATAL_FAILURE(spend_and_restore("hub", "shop"));
  EXPECT_FALSE(can_spend_soon("hub"));
  confirm("hub", true);
  EXPECT_TRUE(can_spend_soon("hub"));
  EXPECT_EQ(remarks("hub"), "");
}

TEST_F(CoreRestores, a_lone_hub_admits_no_device_until_the_operator_confirms) {
  start_hub_and_shop();
  for (int restores = 0; restores < 2; ++restores) {  // the second backup contains a confirmation
    restore("hub", FakeDisk(w.machine("hub").disk));
    EXPECT_FALSE(serves_shop("hub"));
    restart("hub");
    EXPECT_FALSE(serves_shop("hub"));
    EXPECT_TRUE(reports("hub", "rejoin confirm-restore"));
    confirm("hub");
    EXPECT_TRUE(serves_shop("hub"));
    restart("hub");
    EXPECT_TRUE(serves_shop("hub"));
  }
}

TEST_F(CoreRestores, another_hub_confirms_with_its_revocations) {
  const FakeDisk backup = start_two_hubs_and_back_up().first;
  revoke("shop");
  w.run_for(seconds(5));
  w.isolate("south");
  restore("hub", backup);
  EXPECT_FALSE(serves_shop("hub"));
  w.heal();
  ASSERT_TRUE(w.run_until([&] { return !reports("hub", "admits no device"); }));
  EXPECT_EQ(state_of("shop"), DeviceStatus::State::revoked);
  EXPECT_FALSE(reports("south", "admits no device"));

  w.run_for(seconds(1));
  w.crash("south");
  restart("hub");
  w.run_for(seconds(1));
  EXPECT_FALSE(reports("hub", "admits no device"));
}

TEST_F(CoreRestores, two_restored_hubs_do_not_confirm_each_other) {
  const auto [backup, of_south] = start_two_hubs_and_back_up();
  restore("hub", backup);
  restore("south", of_south);
  EXPECT_FALSE(serves_shop("hub"));
  confirm("south");
  EXPECT_TRUE(serves_shop("hub"));
  EXPECT_FALSE(reports("hub", "admits no device"));
}

TEST_F(CoreRestores, a_hub_that_starts_empty_shares_the_doubt) {
  const FakeDisk backup = start_two_hubs_and_back_up().first;
  w.isolate("shop");
  w.crash("south");
  w.machine("south").disk = FakeDisk();
  restore("hub", backup);
  w.start("south");
  w.run_for(seconds(10));
  w.heal();
  EXPECT_FALSE(serves_shop("hub"));
  EXPECT_TRUE(reports("south", "admits no device"));
  confirm("south");
  EXPECT_TRUE(serves_shop("hub"));
}

TEST_F(CoreRestores, a_rolled_back_disk_raises_an_alarm_until_the_counter_is_within_its_bound) {
  start_hub_and_shop();
  const auto increase = [&](std::int64_t amount) {
    w.write("hub",
            [&](Transaction& t) { return t.root().bounded_counter("budget").increment(amount); });
    w.run_for(seconds(5));
  };
  increase(100);
  const FakeDisk snapshot = w.machine("hub").disk;
  ASSERT_TRUE(spend("hub", 60).ok());
  ASSERT_TRUE(w.converge());
  w.isolate("shop");
  w.crash("hub");
  w.machine("hub").disk = snapshot;
  w.start("hub");
  w.run_for(seconds(5));
  ASSERT_TRUE(spend("hub", 100).ok());
  w.heal();
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(1));
  restart("hub");
  increase(59);
  for (const char* node : {"hub", "shop"}) {
    EXPECT_TRUE(w.run_until([&] { return budget(node) == -1; })) << node;
    EXPECT_TRUE(reports(node, "is overspent")) << node;
  }
  increase(1);
  EXPECT_FALSE(reports("hub", "is overspent") || reports("shop", "is overspent"));
}

TEST_F(CoreRestores, a_revoked_device_is_not_waited_for) {
  start_hub_and_shop();
  ASSERT_NO_FATAL_FAILURE(spend_and_restore("hub", "shop"));
  EXPECT_FALSE(can_spend_soon("hub"));
  revoke("shop");
  EXPECT_TRUE(can_spend_soon("hub"));
}

TEST_F(CoreRestores, a_member_waits_for_all_others_however_long_they_are_away) {
  for (const char* name : {"a", "b", "c"}) add(name, {"a", "b", "c"}, [](CoreOptions&) {});
  ASSERT_NO_FATAL_FAILURE(spend_and_restore("a", "c", {"a", "b", "c"}));
  w.run_for(3 * patience);
  EXPECT_FALSE(can_spend_soon("a"));
  w.start("c");
  EXPECT_TRUE(can_spend_soon("a"));
  EXPECT_EQ(budget("a"), 39);
  EXPECT_EQ(remarks("a"), "");
}

class CoreRestoresAfterRestart : public CoreRestores {
 protected:
  // "a" restarts after its backup, while only `witnesses` can store its claim.
  void restart_and_restore(const std::vector<std::string>& witnesses) {
    for (const char* name : {"a", "b", "c"}) add(name, {"a", "b", "c"}, [](CoreOptions&) {});
    w.write("a", [](Transaction& t) { return t.root().bounded_counter("budget").increment(100); });
    ASSERT_TRUE(w.converge());
    w.run_for(seconds(5));
    const FakeDisk backup = w.machine("a").disk;
    if (witnesses.size() == 1) w.isolate(witnesses[0] == "b" ? "c" : "b");
    restart("a");
    w.run_for(seconds(30));
    for (const char* name : {"a", "b", "c"}) w.crash(name);
    w.heal();
    w.machine("a").disk = backup;
    w.machine("a").options.badge = Badge{.store = 5, .cluster = 1, .restore = {{1, witnesses}}};
    w.start("a");
  }
  bool has_found_a_copy(const std::string& node) {
    return std::ranges::count(w.machine(node).notices, Notice::Kind::disk_copied, &Notice::kind) >
           0;
  }
};

TEST_F(CoreRestoresAfterRestart, the_claim_of_the_lost_disk_is_no_rival) {
  ASSERT_NO_FATAL_FAILURE(restart_and_restore({"c"}));
  w.start("b");
  EXPECT_FALSE(can_spend_soon("a"));
  w.start("c");
  EXPECT_TRUE(can_spend_soon("a"));
  EXPECT_FALSE(has_found_a_copy("a"));
}

TEST_F(CoreRestoresAfterRestart, nor_if_the_operator_confirms_before_a_member_is_reachable) {
  ASSERT_NO_FATAL_FAILURE(restart_and_restore({"b", "c"}));
  ASSERT_TRUE(w.core("a").confirm_restore(w.now_of("a")).ok());
  w.start("b");
  w.start("c");
  EXPECT_TRUE(can_spend_soon("a"));
  EXPECT_FALSE(has_found_a_copy("a"));
}

TEST_F(CoreRestoresAfterRestart, a_later_claim_is_a_rival_again) {
  ASSERT_NO_FATAL_FAILURE(restart_and_restore({"b", "c"}));
  w.start("b");
  w.start("c");
  ASSERT_TRUE(can_spend_soon("a"));
  w.run_for(seconds(5));
  w.machine("a").options.badge = w.core("a").badge();
  const FakeDisk image = w.machine("a").disk;
  restart("a");
  ASSERT_TRUE(can_spend_soon("a"));
  w.crash("a");
  w.machine("a").disk = image;
  w.start("a");
  EXPECT_FALSE(can_spend_soon("a"));
  EXPECT_TRUE(has_found_a_copy("a"));
}

TEST_F(CoreRestores, a_device_waits_for_the_others_at_its_site) {
  add("hub", {}, [](CoreOptions& o) { o.devices = {{.names = "shop-{site}-*", .write = {"s"}}}; });
  add_device("shop-1-a", "a");
  add_device("shop-1-b", "b");
  w.run_for(seconds(20));
  ASSERT_NO_FATAL_FAILURE(spend_and_restore("shop-1-a", "shop-1-b"));
  w.run_for(seconds(10));
  EXPECT_FALSE(spend("shop-1-a", 1).ok());
  w.start("shop-1-b");
  EXPECT_TRUE(can_spend_soon("shop-1-a"));
  EXPECT_EQ(budget("shop-1-a"), 39);
}

}  // namespace rejoin::node::worlds::core_restores_test
