// Dormant spaces on whole cores (docs/internals/dormant-spaces.md).
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "dormant_cluster.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/types/bounded_counter.h"
#include "rejoin/crdt/types/log.h"
#include "rejoin/crdt/types/text.h"

namespace rejoin::node::dormant_spaces_test {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

class DormantSpaces : public DormantCluster {
 protected:
  Status add_rights(const std::string& name, std::int64_t amount) {
    return write(name, "t", [&](Transaction& transaction) {
      return transaction.root().bounded_counter("budget").increment(amount);
    });
  }
  Status spend(const std::string& name, std::int64_t amount) {
    return write(name, "t", [&](Transaction& transaction) {
      return transaction.root().bounded_counter("budget").decrement(amount);
    });
  }
  Status remove_key(const std::string& name) {
    return write(name, "t", [](Transaction& t) { return t.root().remove("k", Type::reg); });
  }
  // Unlike the removal of a key, this is collected only after stability rounds.
  void remove_element(const std::string& name) {
    ASSERT_TRUE(
        write(name, "t", [](Transaction& t) { return t.root().text("x").insert(0, "ab"); }));
    ASSERT_TRUE(write(name, "t", [](Transaction& t) { return t.root().text("x").remove(0, 1); }));
  }
  bool sends_tally() {
    return run_until([&, before = bytes_sent["census"]] { return bytes_sent["census"] > before; });
  }
  std::uint64_t woken(const std::string& name) { return core(name).counters().spaces_woken; }
};

// ---- One node ----

TEST_F(DormantSpaces, an_idle_space_leaves_memory_and_wakes_with_its_state) {
  start_all({"a"});
  put("a", "t", 7);
  const SpaceStatus before = status("a", "t");
  ASSERT_TRUE(falls_asleep());
  const SpaceStatus dormant = status("a", "t");
  EXPECT_TRUE(dormant.dormant);
  EXPECT_EQ(dormant.hash, before.hash);
  EXPECT_EQ(dormant.clock, before.clock);
  EXPECT_EQ(core("a").spaces(), (std::vector<std::string>{members_space, "t"}));
  EXPECT_EQ(woken("a"), 0U);

  EXPECT_EQ(read("a", "t").root().reg("k").get(), Value(7));
  put("a", "t", 8);
  EXPECT_EQ(status("a", "t").clock.size(), 1U) << "it took a new replica id";
}

TEST_F(DormantSpaces, a_space_stays_awake_until_its_writes_are_durable) {
  start_all({"a"});
  put("a", "t", 7);
  machines["a"].is_disk_stalled = true;
  put("a", "t", 8);
  run_for(minutes(1));
  EXPECT_FALSE(status("a", "t").dormant);

  machines["a"].is_disk_stalled = false;
  run_for(seconds(1));
  ASSERT_TRUE(falls_asleep());
  EXPECT_EQ(read("a", "t").root().reg("k").get(), Value(8));
}

TEST_F(DormantSpaces, a_node_with_few_spaces_stores_no_catalog) {
  configure({"a"});
  machines["a"].options.awake_spaces_max = defaults::awake_spaces_max;
  start("a");
  create("a", 64);
  run_for(minutes(5));
  EXPECT_EQ(machines["a"].disk.bytes_of(catalog_space), 0U);
  put("a", "one more", 1);
  EXPECT_TRUE(run_until([&] { return core("a").dormant_count() == 1; }));
}

TEST_F(DormantSpaces, the_number_of_awake_spaces_is_bounded) {
  configure({"a"});
  machines["a"].options.dormant_after = hours(1);
  machines["a"].options.awake_spaces_max = 200;
  start("a");
  create("a", 1000);
  EXPECT_LE(core("a").awake_count(), 220U);
  EXPECT_EQ(core("a").awake_count() + core("a").dormant_count(), 1001U);
}

TEST_F(DormantSpaces, the_number_of_awake_spaces_follows_the_size_of_the_cache) {
  configure({"a"});
  machines["a"].options.dormant_after = hours(1);
  machines["a"].options.awake_spaces_max = 200;
  start("a");
  create("a", 150);
  run_for(minutes(1));
  EXPECT_EQ(core("a").dormant_count(), 0U);
  const std::size_t full_size = core("a").cache()->bytes_max;
  core("a").resize_cache(full_size / 4);
  EXPECT_TRUE(run_until([&] { return core("a").awake_count() <= 51; }));
  core("a").resize_cache(2 * full_size);
  EXPECT_EQ(core("a").cache()->bytes_max, full_size);
  for (int number = 0; number < 150; ++number) put("a", "t" + std::to_string(number), 0);
  run_for(minutes(1));
  EXPECT_EQ(core("a").dormant_count(), 0U);
}

TEST_F(DormantSpaces, a_start_loads_only_the_spaces_that_were_awake) {
  start_all({"a"});
  create("a", 20);
  ASSERT_TRUE(falls_asleep());
  put("a", "t3", "changed");
  put("a", "new", 1);
  start("a");
  EXPECT_EQ(core("a").awake_spaces(), (std::vector<std::string>{"new", members_space, "t3"}));
  EXPECT_EQ(core("a").dormant_count(), 19U);
  EXPECT_EQ(read("a", "t3").root().reg("k").get(), Value("changed"));
  EXPECT_EQ(read("a", "t4").root().reg("k").get(), Value(4));
}

TEST_F(DormantSpaces, the_catalog_covers_spaces_that_were_open_before_it) {
  start_all({"a"});
  create("a", 2);
  const SpacePin pin = core("a").pin("t1");
  ASSERT_TRUE(run_until([&] { return core("a").dormant_count() == 1; }));
  run_for(minutes(1));
  EXPECT_TRUE(core("a").is_awake("t1"));
  start("a");
  EXPECT_EQ(read("a", "t1").root().reg("k").get(), Value(1));
}

TEST_F(DormantSpaces, names_come_in_pages) {
  start_all({"a"});
  create("a", 5);
  ASSERT_TRUE(falls_asleep());
  ASSERT_TRUE(core("a").open_space("t1-ephemeral", {.durable = false}, now("a")));
  EXPECT_EQ(core("a").space_names("t0", 3).value(),
            (std::vector<std::string>{"t1", "t1-ephemeral", "t2"}));
  EXPECT_TRUE(core("a").space_names("t4", 3).value().empty());
}

TEST_F(DormantSpaces, a_deadline_of_the_host_survives_a_restart) {
  start_all({"a"});
  put("a", "t", 1);
  core("a").wake_by("t", now("a").wall_millis + 100'000);
  ASSERT_TRUE(falls_asleep());
  start("a");
  run_for(seconds(80));
  EXPECT_EQ(woken("a"), 0U);
  run_for(seconds(25));
  EXPECT_EQ(woken("a"), 1U);
}

TEST_F(DormantSpaces, write_times_do_not_go_back_after_a_restart) {
  start_all({"a"});
  const HybridTime before = put("a", "t", 1).event->time();
  ASSERT_TRUE(falls_asleep());
  machines["a"].clock_skew_millis = -30'000;
  start("a");
  EXPECT_GT(put("a", "other", 1).event->time(), before);
}

// ---- Replica ids and escrow rights ----

TEST_F(DormantSpaces, rights_are_usable_on_waking_also_after_a_restart) {
  start_all({"a", "b"});
  ASSERT_TRUE(add_rights("a", 10));
  ASSERT_TRUE(falls_asleep());
  EXPECT_TRUE(spend("a", 1));
  ASSERT_TRUE(falls_asleep());
  start("a");
  run_for(seconds(10));
  EXPECT_TRUE(spend("a", 1));
  ASSERT_TRUE(falls_asleep());
  stop("b");  // what was inherited needs no further confirmation
  EXPECT_TRUE(spend("a", 8));
}

TEST_F(DormantSpaces, inherited_rights_that_were_not_used_yet_outlast_dormancy) {
  start_all({"a", "b"});
  ASSERT_TRUE(add_rights("a", 10));
  ASSERT_TRUE(falls_asleep());
  start("a");
  run_for(seconds(10));
  put("a", "t", 1);
  ASSERT_TRUE(falls_asleep());
  stop("b");
  EXPECT_TRUE(spend("a", 10));
}

TEST_F(DormantSpaces, ids_are_retired_although_the_space_sleeps_between_writes) {
  configure({"a", "b", "c"});
  for (auto& [name, machine] : machines) machine.options.dormant_after = milliseconds(100);
  for (const char* name : {"a", "b", "c"}) start(name);
  for (int i = 0; i < 8; ++i) {
    start("a");
    run_for(seconds(10));
    put("a", "t", i);
    run_for(minutes(3));
  }
  for (const char* name : {"a", "b", "c"}) EXPECT_LE(status(name, "t").clock.size(), 3U) << name;
}

TEST_F(DormantSpaces, waking_does_not_confirm_the_rights_of_a_restarted_node) {
  start_all({"a", "b"});
  ASSERT_TRUE(add_rights("a", 10));
  ASSERT_TRUE(falls_asleep());
  stop("b");
  start("a");
  EXPECT_FALSE(spend("a", 1));
  ASSERT_TRUE(falls_asleep());
  EXPECT_FALSE(spend("a", 1));
}

TEST_F(DormantSpaces, a_store_of_another_node_leaves_its_rights_to_that_node) {
  start_all({"a"});
  ASSERT_TRUE(add_rights("a", 10));
  const ReplicaId before = status("a", "t").replica;
  ASSERT_TRUE(falls_asleep());
  machines["a"].options.badge = Badge{.store = 1, .cluster = 1, .owner = "original"};
  start("a");
  machines["a"].options.badge = core("a").badge();
  start("a");
  EXPECT_FALSE(read("a", "t").self().is_kin_of(before));
}

TEST_F(DormantSpaces, a_store_in_doubt_writes_under_new_ids) {
  configure({"a"});
  machines["a"].options.confirm_replica_ids = false;
  start("a");
  const ReplicaId before = put("a", "t", 1).event->writer();
  ASSERT_TRUE(falls_asleep());
  machines["a"].is_in_doubt = true;
  start("a");
  start("a");
  EXPECT_NE(put("a", "t", 2).event->writer(), before);
}

// ---- Anti-entropy ----

TEST_F(DormantSpaces, peers_that_agree_wake_nothing_after_a_restart) {
  start_all({"a", "b"});
  create("a", 100);
  ASSERT_TRUE(falls_asleep());
  EXPECT_EQ(core("b").dormant_count(), 100U);
  start("a");
  EXPECT_GT(status("a", "t5").peers.at(0).lag, 0U);
  run_for(minutes(1));
  EXPECT_EQ(woken("a"), 0U);
  EXPECT_EQ(status("a", "t5").peers.at(0).lag, 0U);
  EXPECT_FALSE(core("a").is_comparing_spaces());

  // The peer's copy is known, so a write needs no report first.
  bytes_sent.clear();
  const Committed written = put("a", "t5", "new");
  run_for(milliseconds(5));
  EXPECT_EQ(core("a").durable_at("t5", written.clock), std::vector<std::string>{"b"});
}

TEST_F(DormantSpaces, a_new_process_of_a_peer_is_not_assumed_to_have_anything) {
  start_all({"a", "b"});
  put("a", "t", 1);
  ASSERT_TRUE(falls_asleep());
  ASSERT_EQ(status("a", "t").peers.at(0).lag, 0U);
  stop("b");
  machines["b"].disk.wipe();
  start("b");
  EXPECT_TRUE(run_until([&] { return status("a", "t").peers.at(0).lag > 0; }, seconds(10)));
}

TEST_F(DormantSpaces, one_difference_among_many_costs_little) {
  start_all({"a", "b"});
  create("a", 3000);
  ASSERT_TRUE(falls_asleep());
  stop("b");
  put("a", "t1234", "new");
  ASSERT_TRUE(falls_asleep());
  bytes_sent.clear();
  start("a");
  start("b");
  run_for(seconds(5));
  EXPECT_EQ(status("b", "t1234").hash, status("a", "t1234").hash);
  EXPECT_EQ(woken("b"), 1U);
  EXPECT_LT(bytes_in_all(), 10'000U);
}

TEST_F(DormantSpaces, a_new_peer_gets_all_with_few_awake_at_a_time) {
  configure({"a", "b"});
  start("a");
  create("a", 3000);
  ASSERT_TRUE(falls_asleep());
  start("b");
  std::size_t most = 0;
  ASSERT_TRUE(run_until([&] {
    most = std::max(most, core("b").awake_count());
    return core("b").dormant_count() == 3000;
  }));
  EXPECT_EQ(read("b", "t2999").root().reg("k").get(), Value(2999));
  EXPECT_LT(most, 1000U);
}

TEST_F(DormantSpaces, a_space_that_the_peer_has_not_fetched_is_not_counted_as_stored_there) {
  configure({"a", "b"});
  start("a");
  create("a", 600);
  ASSERT_TRUE(falls_asleep());
  machines["b"].options.carried.clear();
  start("b");
  for (int i = 0; i < 5000; ++i) {
    run_for(milliseconds(1));
    const PeerStatus peer = status("a", "t7").peers.at(0);
    ASSERT_TRUE(peer.durable.empty());
  }
}

TEST_F(DormantSpaces, spaces_that_a_peer_lacks_cost_nothing_until_it_opens_one) {
  configure({"a", "b"});
  machines["b"].options.carried.clear();
  start("a");
  create("a", 200);
  ASSERT_TRUE(falls_asleep());
  start("b");
  run_for(seconds(20));
  bytes_sent.clear();
  run_for(minutes(1));
  EXPECT_EQ(bytes_sent.size(), 1U) << "only summaries";
  EXPECT_EQ(woken("a"), 0U);
  EXPECT_FALSE(status("a", "t9").peers.at(0).carries);

  ASSERT_TRUE(core("b").open_space("t9", {}, now("b")));
  ASSERT_TRUE(run_until([&] { return status("b", "t9").hash == status("a", "t9").hash; }));
  ASSERT_TRUE(falls_asleep());
  run_for(seconds(10));
  bytes_sent.clear();
  run_for(minutes(1));
  EXPECT_EQ(bytes_sent.size(), 1U) << "only summaries";
}

TEST_F(DormantSpaces, a_new_device_gets_the_dormant_spaces_that_its_rule_matches) {
  configure({"hub", "shop"});
  for (auto& [name, machine] : machines) {
    machine.options.overlay.emplace().leaf = name == "shop";
    machine.options.members = {};
    machine.options.peers =
        name == "shop" ? std::vector<std::string>{"hub"} : std::vector<std::string>{};
  }
  machines["hub"].options.devices = {{.names = "shop", .read = {"t*"}}};
  start("hub");
  create("hub", 3);
  ASSERT_TRUE(run_until([&] { return core("hub").dormant_count() == 3; }));
  start("shop");
  EXPECT_TRUE(run_until([&] { return core("shop").has_space("t2"); }));
}

TEST_F(DormantSpaces, a_stop_waits_until_a_peer_has_the_dormant_spaces) {
  start_all({"a", "b"});
  machines["a"].is_cut_off = true;
  put("a", "t", 1);
  ASSERT_TRUE(falls_asleep());
  EXPECT_TRUE(core("a").hand_over(now("a")).has_dormant);
  machines["a"].is_cut_off = false;
  ASSERT_TRUE(run_until([&] { return core("b").has_space("t"); }));
  ASSERT_TRUE(falls_asleep());
  EXPECT_FALSE(core("a").hand_over(now("a")).has_dormant);
}

// ---- Deadlines ----

TEST_F(DormantSpaces, an_entry_expires_although_nobody_reads_it) {
  start_all({"a", "b"});
  ASSERT_TRUE(write("a", "t", [](Transaction& transaction) -> Status {
    REJOIN_TRY(transaction.root().reg("k").set(1));
    return expire_after(transaction, Path().child(Type::reg, Value("k")), minutes(10));
  }));
  const std::size_t cells = status("a", "t").cells;
  run_for(minutes(5));
  start("a");
  start("b");
  run_for(minutes(4));
  EXPECT_EQ(status("a", "t").cells, cells);
  EXPECT_EQ(woken("a"), 0U);
  run_for(minutes(2));
  EXPECT_EQ(status("a", "t").cells, 0U);
  EXPECT_EQ(status("b", "t").cells, 0U);
}

TEST_F(DormantSpaces, a_failed_read_delays_a_deadline_by_a_few_intervals) {
  start_all({"a"});
  const Span interval = core("a").options().exchange_interval;
  simulation::Disk& disk = machines.at("a").disk;
  for (std::uint64_t reads = 0; reads < 8; ++reads) {
    const std::string space = "t" + std::to_string(reads);
    ASSERT_TRUE(write("a", space, [](Transaction& transaction) -> Status {
      REJOIN_TRY(transaction.root().reg("k").set(1));
      return expire_after(transaction, Path().child(Type::reg, Value("k")), minutes(10));
    }));
    run_for(minutes(10) - interval);
    const std::uint64_t before = woken("a");
    disk.fail_read_after(reads);
    EXPECT_TRUE(run_until([&] { return woken("a") > before; }, 5 * interval)) << reads;
    disk.fail_read_after(std::nullopt);
    run_for(minutes(10));
  }
}

TEST_F(DormantSpaces, garbage_is_collected_and_then_the_space_stays_dormant) {
  start_all({"a", "b", "c"});
  put("a", "t", 1);
  ASSERT_TRUE(remove_key("a"));
  run_for(minutes(5));
  const std::uint64_t settled = woken("a");
  run_for(minutes(30));
  EXPECT_EQ(woken("a"), settled);
  for (const char* name : {"a", "b", "c"}) EXPECT_FALSE(read(name, "t").remembers_removals());
}

TEST_F(DormantSpaces, a_log_without_removals_has_no_deadline) {
  configure({"a", "b"});
  for (const char* name : {"a", "b"}) {
    machines[name].options.forget_after = defaults::forget_after;
    start(name);
  }
  for (int turn = 0; turn < 3; ++turn)
    ASSERT_TRUE(
        write("a", "t", [&](Transaction& t) { return t.root().log("turns").append(turn); }));
  ASSERT_TRUE(falls_asleep());
  run_for(hours(4));
  EXPECT_EQ(woken("a") + woken("b"), 0U);
}

TEST_F(DormantSpaces, a_round_continues_when_a_member_returns) {
  start_all({"a", "b"});
  put("a", "t", 1);
  run_for(seconds(5));
  machines["b"].is_cut_off = true;
  ASSERT_TRUE(remove_key("a"));
  run_for(minutes(5));
  EXPECT_GT(status("a", "t").touches, 0U);
  EXPECT_GT(core("a").counters().spaces_suspended, 0U);
  machines["b"].is_cut_off = false;
  run_for(minutes(5));
  for (const char* name : {"a", "b"}) EXPECT_FALSE(read(name, "t").remembers_removals());
}

// The replicas are equal, so only their own deadlines wake them.
TEST_F(DormantSpaces, a_round_continues_when_a_member_returns_that_has_all_writes) {
  start_all({"a", "b"});
  remove_element("a");
  ASSERT_TRUE(sends_tally());
  ASSERT_EQ(status("a", "t").hash, status("b", "t").hash);
  machines["b"].is_cut_off = true;
  run_for(minutes(5));
  machines["b"].is_cut_off = false;
  run_for(minutes(5));
  for (const char* name : {"a", "b"}) EXPECT_FALSE(read(name, "t").remembers_removals()) << name;
}

TEST_F(DormantSpaces, a_member_that_missed_the_end_of_a_round_collects_when_it_returns) {
  for (int cut_after = 0;; ++cut_after) {
    ASSERT_LT(cut_after, 100) << "the rounds never end";
    machines.clear();
    configure({"a", "b"});
    machines["b"].options.dormant_after = seconds(1);
    machines["a"].options.dormant_after = hours(1);
    for (const char* name : {"a", "b"}) start(name);
    remove_element("a");
    for (int tallies = 0; tallies <= cut_after; ++tallies) {
      if (sends_tally()) continue;
      EXPECT_GT(tallies, 0);
      return;  // every tally has been the last one before a cut
    }
    machines["b"].is_cut_off = true;
    run_for(minutes(1));
    machines["b"].is_cut_off = false;
    run_for(minutes(2));
    EXPECT_FALSE(read("b", "t").remembers_removals()) << cut_after;
  }
}

TEST_F(DormantSpaces, a_deletion_removes_a_dormant_space) {
  start_all({"a", "b"});
  create("a", 3);
  ASSERT_TRUE(falls_asleep());
  ASSERT_TRUE(core("a").delete_space("t1", "", now("a")));
  ASSERT_TRUE(run_until([&] { return !core("b").has_space("t1"); }));
  run_for(seconds(1));
  start("b");
  EXPECT_EQ(core("b").spaces(), (std::vector<std::string>{members_space, "t0", "t2"}));
  EXPECT_EQ(machines["b"].disk.bytes_of("t1"), 0U);
}

TEST_F(DormantSpaces, a_space_that_cannot_wake_is_dropped_and_fetched_again) {
  start_all({"a", "b"});
  create("a", 2);
  ASSERT_TRUE(falls_asleep());
  PersistBatch damage;
  damage.log.push_back({"t1", RecordKind::retired, "not a clock"});
  ASSERT_TRUE(machines["a"].disk.write(damage));
  EXPECT_EQ(core("a").wake("t1", now("a")).error().code, ErrorCode::corrupt);
  EXPECT_EQ(read("a", "t0").root().reg("k").get(), Value(0));

  EXPECT_EQ(core("a").drop_space("t1", "b", now("a")).error().code, ErrorCode::corrupt);
  ASSERT_TRUE(core("a").drop_space("t1", "b", now("a"), {.discards = true}));
  run_for(seconds(1));
  start("a");
  ASSERT_TRUE(run_until([&] { return status("a", "t1").hash == status("b", "t1").hash; }));
  EXPECT_EQ(read("a", "t1").root().reg("k").get(), Value(1));
}

}  // namespace rejoin::node::dormant_spaces_test
