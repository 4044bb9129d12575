// Hubs and devices whose backlogs are too large for a delta.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "fleet_cluster.h"

namespace rejoin::node::worlds::core_merge_test {

class CoreMerge : public FleetCluster {
 protected:
  void start(std::uint64_t space_bytes_max = DeviceRule().space_bytes_max) {
    for (const std::string name : {"hub", "shop"}) {
      const auto adjust = [&](CoreOptions& options) {
        options.delta_bytes_max = 10'000;
        options.part_bytes = options.checkpoint_log_bytes = 4000;
        options.overlay->leaf = name == "shop";
        if (name == "hub") options.devices = {{"shop", {}, {"s"}, space_bytes_max}};
      };
      add(name, name == "hub" ? std::vector<std::string>{} : std::vector<std::string>{"hub"},
          adjust);
    }
    ASSERT_TRUE(insert("hub", 0, "ac"));
    ASSERT_TRUE(w.converge());
    w.run_for(seconds(5));
  }
  Status insert(const std::string& name, std::size_t at, const std::string& text) {
    const auto write = [&](Transaction& t) { return t.root().text("note").insert(at, text); };
    Status done = w.core(name).transact("s", "", "", write, w.now_of(name));
    w.drain(name);
    return done;
  }
  void write_apart(microseconds span, int on_hub = 500) {
    w.isolate("shop");
    w.run_for(seconds(6));
    ASSERT_TRUE(insert("shop", 1, "b"));
    fill(w, "shop", 500, "sale", 100);
    fill(w, "hub", on_hub, "price", 100);
    w.run_for(span);
    w.forget_traffic();
    w.heal();
  }
  // Makes the node's disk hang from the batch on in which it duplicates its cells.
  bool hangs_in_merge(const std::string& name) {
    World::Machine& machine = w.machine(name);
    machine.on_write = [&machine, has_hung = false](const PersistBatch& batch) mutable {
      const auto is_duplicate = [](const CellsRecord& record) { return record.space == "\1\1s"; };
      if (!has_hung) machine.disk_hangs = has_hung = std::ranges::any_of(batch.cells, is_duplicate);
    };
    return w.run_until([&] { return machine.disk_hangs; });
  }
  const CoreCounters& counters(const std::string& name) { return w.core(name).counters(); }
  void expect_converged() {
    ASSERT_TRUE(w.converge()) << w.describe();
    EXPECT_EQ(w.document("hub").hash(), w.document("shop").hash());
    EXPECT_EQ(w.document("hub").root().text("note").to_string(), "abc");
  }
};

TEST_F(CoreMerge, each_side_sends_only_its_own_backlog) {
  start();
  fill(w, "hub", 3000, "stock", 100);
  ASSERT_TRUE(w.converge());
  const std::uint64_t adopted = counters("shop").copies_adopted;
  write_apart(seconds(1));
  expect_converged();
  EXPECT_EQ(counters("hub").copies_adopted, 1U);
  EXPECT_EQ(counters("shop").copies_adopted, adopted + 1);
  for (const char* name : {"hub", "shop"}) EXPECT_LT((w.bytes_sent[{name, "chunk"}]), 100'000U);
}

TEST_F(CoreMerge, a_node_takes_local_writes_while_it_merges) {
  start();
  write_apart(seconds(1), 0);
  ASSERT_TRUE(hangs_in_merge("hub"));
  w.machine("hub").disk_hangs = false;
  int writes = 0;
  for (; counters("hub").copies_adopted == 0 && writes < 10'000; w.run_for(milliseconds(1))) {
    w.put("hub", "live" + std::to_string(writes++), 1);
  }
  EXPECT_EQ(counters("hub").copies_adopted, 1U);
  expect_converged();
  EXPECT_EQ(w.document("shop").cell_count(), 501U + writes);
}

TEST_F(CoreMerge, a_stale_device_rebases_on_a_copy) {
  start();
  write_apart(patience);
  expect_converged();
  EXPECT_EQ(counters("shop").rebases, 1U);
  EXPECT_EQ(counters("shop").copies_adopted, 1U);
  EXPECT_EQ(w.document("hub").root().children().size(), 1001U);
}

TEST_F(CoreMerge, a_device_is_current_after_a_copy_that_took_longer_than_its_patience) {
  start();
  write_apart(patience, 3000);
  World::Machine& shop = w.machine("shop");
  shop.on_write = [&shop](const PersistBatch& batch) {
    const auto is_page = [](const CellsRecord& record) { return record.space == "\1s"; };
    shop.disk_hangs = std::ranges::any_of(batch.cells, is_page);
  };
  microseconds waited(0);
  for (; counters("shop").rebases == 0 && w.run_until([&] { return shop.disk_hangs; });
       waited += seconds(1)) {
    w.run_for(seconds(1));
    shop.disk_hangs = false;
    w.run_until([&] { return shop.disk_hangs || counters("shop").rebases > 0; });
  }
  EXPECT_GT(waited, patience);
  expect_converged();
  EXPECT_EQ(counters("shop").rebases, 1U);
}

TEST_F(CoreMerge, round_trips_do_not_make_a_device_stale_during_its_upload) {
  w.network.latency_min = w.network.latency_max = milliseconds(300);
  start();
  w.run_for(seconds(10));
  write_apart(seconds(1), 0);
  w.isolate("shop");
  fill(w, "shop", 4000, "receipt", 100);
  w.heal();
  expect_converged();
  EXPECT_EQ(counters("shop").rebases, 0U);
}

TEST_F(CoreMerge, a_hub_does_not_take_a_copy_that_the_device_may_have_rebased) {
  start();
  write_apart(seconds(1), 0);
  ASSERT_TRUE(hangs_in_merge("hub"));
  w.isolate("shop");
  w.run_for(patience);
  w.machine("hub").disk_hangs = false;
  w.run_for(patience);
  EXPECT_EQ(counters("hub").copies_adopted, 0U);
  w.heal();
  expect_converged();
}

TEST_F(CoreMerge, a_hub_ends_a_merge_only_when_the_device_has_confirmed_its_copy) {
  start();
  write_apart(seconds(1), 0);
  ASSERT_TRUE(hangs_in_merge("hub"));
  w.isolate("shop");
  w.machine("hub").disk_hangs = false;
  w.run_for(seconds(2));
  EXPECT_EQ(counters("hub").copies_adopted, 0U);
  w.heal();
  expect_converged();
}

TEST_F(CoreMerge, a_device_cannot_stage_more_than_its_space_may_hold) {
  start(30'000);
  write_apart(seconds(1), 0);
  w.run_for(seconds(15));
  EXPECT_EQ(counters("hub").copies_adopted, 0U);
  EXPECT_GT(counters("hub").messages_denied, 0U);
  EXPECT_EQ(w.document("hub").cell_count(), 1U);
}

}  // namespace rejoin::node::worlds::core_merge_test
