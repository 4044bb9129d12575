// A node that was restored from a backup does not spend its escrow rights a second time.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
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
};

TEST_F(CoreRestores, a_hub_waits_for_its_devices) {
  start_hub_and_shop();
  ASSERT_NO_FATAL_FAILURE(spend_and_restore("hub", "shop"));
  w.run_for(3 * patience);
  EXPECT_FALSE(can_spend_soon("hub"));
  EXPECT_NE(remarks("hub").find("spaces of shop until"), std::string::npos) << remarks("hub");

  w.start("shop");
  EXPECT_TRUE(can_spend_soon("hub"));
  EXPECT_EQ(budget("hub"), 39);
  EXPECT_EQ(remarks("hub").find("escrow"), std::string::npos);
  EXPECT_NE(remarks("hub").find("revocations"), std::string::npos);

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
  ASSERT_TRUE(w.core("hub").confirm_restore(w.now_of("hub")).ok());
  EXPECT_TRUE(can_spend_soon("hub"));
  EXPECT_EQ(remarks("hub"), "");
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
