// Hubs and devices whose backlogs are too large for a delta.
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <set>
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
  // Makes the node's disk hang from the batch on in which it begins a patch.
  bool hangs_in_merge(const std::string& name) {
    World::Machine& machine = w.machine(name);
    machine.on_write = [&machine, has_hung = false](const PersistBatch& batch) mutable {
      const auto is_patch = [](const CellsRecord& record) { return record.space == "\1\1s"; };
      if (!has_hung) machine.disk_hangs = has_hung = std::ranges::any_of(batch.cells, is_patch);
    };
    return w.run_until([&] { return machine.disk_hangs; });
  }
  std::optional<CatchUpStatus> catch_up(const std::string& name) {
    return w.core(name).status("s", w.now_of(name)).catch_up;
  }
  bool reaches(const std::string& name, CatchUpStatus::Phase phase) {
    return w.run_until([&] { return catch_up(name) && catch_up(name)->phase == phase; });
  }
  std::size_t bytes_written_to(const std::string& name, const std::string& stored_name) {
    std::size_t bytes = 0;
    for (const auto& batch : w.machine(name).disk.batches()) {
      for (const CellsRecord& record : batch->cells) {
        if (record.space != stored_name) continue;
        for (const auto& [key, cell] : record.cells) bytes += key.size() + cell.size();
      }
    }
    return bytes;
  }
  bool has_cells(const std::string& name, const std::string& stored_name) {
    bool has = false;
    EXPECT_TRUE(w.machine(name).cells->cells_of(stored_name)->scan("", [&](auto, auto) {
      has = true;
      return false;
    }));
    return has;
  }
  // Without the others, so that they cannot repair it.
  void expect_disk_has_its_state(const std::string& name) {
    w.isolate(name);
    w.run_for(seconds(1));
    const StateHash hash = w.document(name).hash();
    w.crash(name);
    w.start(name);
    EXPECT_EQ(w.document(name).hash(), hash);
    w.heal();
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

TEST_F(CoreMerge, a_merge_and_a_rebase_write_only_the_cells_that_change) {
  start();
  fill(w, "hub", 10'000, "stock", 100);
  ASSERT_TRUE(w.converge());
  write_apart(patience);
  expect_converged();
  EXPECT_EQ(counters("shop").rebases, 1U);
  for (const char* name : {"hub", "shop"}) {
    EXPECT_GT(bytes_written_to(name, "\1\1s"), 50'000U) << name;
    EXPECT_LT(bytes_written_to(name, "\1\1s"), 200'000U) << name;
  }
}

TEST_F(CoreMerge, checkpoints_change_any_cell_while_a_patch_is_written_and_folded_in) {
  start();
  fill(w, "hub", 500, "stock", 100);
  ASSERT_TRUE(w.converge());
  write_apart(seconds(1), 0);
  ASSERT_TRUE(reaches("hub", CatchUpStatus::Phase::merging));
  int stored_meanwhile = 0;
  for (int round = 0; round < 10'000 && catch_up("hub"); ++round) {
    const bool is_storing =
        catch_up("hub").value_or(CatchUpStatus()).phase == CatchUpStatus::Phase::storing;
    stored_meanwhile += is_storing ? 1 : 0;
    for (int i = round % 20; i < 500; i += 20)
      w.put("hub", (is_storing ? "sale" : "stock") + std::to_string(i), round);
    w.core("hub").checkpoint("s", false);
    w.drain("hub");
    w.run_for(milliseconds(3));
  }
  EXPECT_GT(stored_meanwhile, 1);
  EXPECT_EQ(counters("hub").copies_adopted, 1U);
  expect_disk_has_its_state("hub");
  expect_converged();
}

TEST_F(CoreMerge, a_checkpoint_outranks_the_part_of_a_patch_in_its_batch) {
  start();
  write_apart(seconds(1), 0);
  ASSERT_TRUE(reaches("hub", CatchUpStatus::Phase::storing));
  World::Machine& hub = w.machine("hub");
  ASSERT_TRUE(w.run_until([&] { return hub.writing && hub.writing->checkpoints.empty(); }));
  // The next part is queued while this write's batch is on its way to the disk.
  w.put("hub", "first", 1);
  ASSERT_TRUE(w.run_until([&] { return hub.writing && !hub.writing->log.empty(); }));
  hub.disk_hangs = true;
  w.run_for(milliseconds(5));
  fill(w, "hub", 500, "sale");
  hub.disk_hangs = false;
  expect_disk_has_its_state("hub");
}

TEST_F(CoreMerge, a_restart_at_any_time_leaves_all_of_a_merge_or_nothing) {
  start();
  write_apart(seconds(1), 0);
  ASSERT_TRUE(reaches("hub", CatchUpStatus::Phase::storing));
  ASSERT_TRUE(w.run_until([&] { return !catch_up("hub"); }));
  w.run_for(seconds(1));
  std::set<std::size_t> cell_counts;
  for (FakeDisk disk = w.machine("hub").disk; !cell_counts.contains(1); disk.lose_last(1)) {
    for (const StoredSpace& space : disk.load()) {  // which verifies the state hash
      if (space.name == "s") cell_counts.insert(space.document.cell_count());
    }
    ASSERT_FALSE(HasFailure());
  }
  EXPECT_EQ(cell_counts, (std::set<std::size_t>{1, 501}));
}

TEST_F(CoreMerge, a_patch_is_folded_in_after_a_restart_and_before_an_erasure) {
  start();
  write_apart(seconds(1), 0);
  ASSERT_TRUE(reaches("hub", CatchUpStatus::Phase::storing));
  w.isolate("hub");
  const std::size_t batches = w.machine("hub").disk.batches().size();
  ASSERT_TRUE(w.run_until([&] { return w.machine("hub").disk.batches().size() > batches + 3; }));
  w.crash("hub");
  w.start("hub");
  EXPECT_EQ(w.core("hub").forget_deleted("s").error().code, ErrorCode::busy);
  w.run_for(seconds(1));
  EXPECT_TRUE(w.core("hub").forget_deleted("s"));
  EXPECT_FALSE(has_cells("hub", "\1\1s"));
  expect_disk_has_its_state("hub");
  EXPECT_EQ(w.document("hub").cell_count(), 501U);
}

TEST_F(CoreMerge, an_upload_continues_after_each_rebase) {
  start();
  write_apart(patience, 0);
  w.isolate("shop");
  fill(w, "shop", 12'000, "receipt", 100);
  w.network.bytes_per_second = 10'000;
  w.heal();
  for (int i = 0; i < 100 && counters("hub").copies_adopted == 0; ++i) {
    w.put("hub", "price", i);
    w.run_for(seconds(5));
  }
  EXPECT_EQ(counters("hub").copies_adopted, 1U);
  EXPECT_GT(counters("shop").rebases, 2U);
  EXPECT_LT((w.bytes_sent[{"shop", "chunk"}]), 1'500'000U);
  expect_converged();
}

TEST_F(CoreMerge, the_status_estimates_when_an_upload_ends) {
  start();
  write_apart(seconds(1), 0);
  w.network.bytes_per_second = 4000;
  ASSERT_TRUE(w.run_until([&] { return catch_up("hub") && catch_up("hub")->percent >= 30; }));
  const CatchUpStatus seen = catch_up("hub").value_or(CatchUpStatus());
  EXPECT_EQ(seen.peer, "shop");
  EXPECT_LT(seen.percent, 60U);
  EXPECT_NE(w.core("hub").devices(w.now_of("hub")).at(0).reason.find("% done"), std::string::npos);
  const microseconds seen_at = w.now;
  ASSERT_TRUE(reaches("hub", CatchUpStatus::Phase::merging));
  const double taken = std::chrono::duration<double>(w.now - seen_at).count();
  EXPECT_NEAR(static_cast<double>(seen.seconds_left.value_or(0)), taken, taken / 2);
}

TEST_F(CoreMerge, a_copy_waits_for_disk_space_and_then_continues) {
  start();
  write_apart(seconds(1), 0);
  ASSERT_TRUE(w.run_until([&] { return catch_up("hub") && catch_up("hub")->percent >= 50; }));
  w.machine("hub").cells->spare.bytes = -3'000'000;
  ASSERT_TRUE(reaches("hub", CatchUpStatus::Phase::waiting_for_disk));
  const std::size_t staged = bytes_written_to("hub", "\1s");
  w.run_for(seconds(8));
  EXPECT_LT(bytes_written_to("hub", "\1s"), staged + 5000);
  EXPECT_EQ(w.core("hub").peer_problems(w.now_of("hub")),
            std::vector<std::string>{"'s' cannot catch up with 'shop', and is waiting for at least "
                                     "4 MB more free disk space"});
  w.machine("hub").cells->spare = {};
  expect_converged();
  EXPECT_EQ(counters("hub").copies_resumed, 1U);
  EXPECT_TRUE(w.core("hub").peer_problems(w.now_of("hub")).empty());
}

TEST_F(CoreMerge, a_copy_gives_its_disk_space_to_local_writes_and_does_not_take_it_again) {
  start();
  write_apart(seconds(1), 0);
  ASSERT_TRUE(w.run_until([&] { return catch_up("hub") && catch_up("hub")->percent >= 50; }));
  w.machine("hub").cells->spare = {-3'000'000, true};
  ASSERT_TRUE(w.run_until([&] { return !has_cells("hub", "\1s"); }));
  w.machine("hub").cells->spare = {20'000, false};
  w.run_for(seconds(8));
  EXPECT_FALSE(has_cells("hub", "\1s"));
  w.machine("hub").cells->spare = {};
  expect_converged();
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
