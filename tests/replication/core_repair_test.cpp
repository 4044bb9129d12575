// Diverged states, and writes of a read-only space that the hubs have lost.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <tuple>

#include "fleet_cluster.h"
#include "host/repair.h"
#include "rejoin/crdt/limits.h"

namespace rejoin::node::worlds::core_repair_test {

using Reason = HeldWrite::Reason;
using Write = std::function<Status(Transaction&)>;
using Values = std::map<std::string, std::string>;  // JSON by name

Write set_register(const std::string& name, const Value& value) {
  return [=](Transaction& t) { return t.root().reg(name).set(value); };
}

Values values_of(const std::vector<HeldWrite>& writes, Reason reason) {
  Values values;
  for (const HeldWrite& write : writes) {
    EXPECT_EQ(write.reason, reason);
    EXPECT_TRUE(values.emplace(write.path.steps().back().key.contents(), write.json).second);
  }
  return values;
}

class CoreRepair : public FleetCluster {
 protected:
  void add_node(const std::string& name, const std::vector<std::string>& peers, bool is_durable,
                const Adjust& adjust) {
    const auto set_up = [&](CoreOptions& options) {
      options.part_bytes = options.checkpoint_log_bytes = 4000;
      adjust(options);
    };
    add(name, peers, set_up, {{"s", is_durable}, {members_space, true}});
  }
  static void as_hub(CoreOptions& options) {
    options.devices = {{.names = "shop", .write = {"s"}}, {.names = "reader", .read = {"s"}}};
  }
  static void as_leaf(CoreOptions& options) { options.overlay.emplace().leaf = true; }

  // Gives each node another event with the same dots.
  void diverge(const std::map<std::string, Write>& writes) {
    const ReplicaId writer = ReplicaId::from_words(1, w.dice.next());
    for (const auto& [name, write] : writes) {
      Document document(writer);
      Transaction transaction = document.begin({HybridTime{1}});
      ASSERT_TRUE(write(transaction).ok());
      ASSERT_TRUE(w.core(name).take_up("s", transaction.commit(), w.now_of(name)).ok());
    }
    for (const auto& [name, write] : writes) w.drain(name);
  }
  bool are_equal() {
    const Document& first = w.document(w.machines.begin()->first);
    return w.converged() && std::ranges::all_of(w.machines, [&](const auto& machine) {
             return !machine.second.core || w.document(machine.first).hash() == first.hash();
           });
  }
  bool become_equal() {
    return w.run_until([&] { return are_equal(); });
  }
  std::uint64_t repairs(const std::string& name) { return w.core(name).counters().repairs; }
  Values held(const std::string& name) {
    return values_of(held_writes(w.document(name)), Reason::diverged);
  }
  std::optional<Value> value(const std::string& name, const std::string& key) {
    return w.document(name).root().reg(key).get();
  }
};

// The parameters: whether the hub and the other node page the space.
class CoreRepairOfTwo : public CoreRepair,
                        public ::testing::WithParamInterface<std::tuple<bool, bool>> {
 protected:
  void start(const std::string& other, const Adjust& adjust) {
    add_node("hub", {}, std::get<0>(GetParam()), as_hub);
    add_node(other, {"hub"}, std::get<1>(GetParam()), adjust);
    fill(w, "hub", 500);
    ASSERT_TRUE(w.converge());
    w.run_for(seconds(5));
  }
};
INSTANTIATE_TEST_SUITE_P(, CoreRepairOfTwo,
                         ::testing::Combine(::testing::Bool(), ::testing::Bool()));

TEST_P(CoreRepairOfTwo, a_device_yields_to_its_hub_and_its_values_are_held) {
  start("shop", as_leaf);
  diverge({{"hub", set_register("tea", 1)}, {"shop", set_register("tea", 2)}});
  diverge({{"hub", set_register("only on the hub", 1)}, {"shop", set_register("only here", 2)}});
  ASSERT_TRUE(become_equal()) << w.describe();
  EXPECT_EQ(value("shop", "tea"), Value(1));
  EXPECT_EQ(held("hub"), (Values{{"tea", "2"}, {"only here", "2"}, {"only on the hub", "null"}}));
  EXPECT_EQ(repairs("hub"), 0U);
  EXPECT_EQ(repairs("shop"), 1U);
  EXPECT_EQ(std::ranges::count(w.machine("shop").notices, Notice::Kind::repaired, &Notice::kind),
            1);
}

TEST_P(CoreRepairOfTwo, writes_during_a_repair_survive_and_are_not_held) {
  start("other", as_hub);
  diverge({{"hub", set_register("tea", 1)}, {"other", set_register("tea", 2)}});
  // The node that must yield is the one that asks for a state.
  w.forget_traffic();
  ASSERT_TRUE(w.run_until([&] { return of_kind(w, "copy") > 0; }));
  std::int64_t added = 0;
  for (; repairs("hub") + repairs("other") == 0 && added < 20'000; w.run_for(milliseconds(1))) {
    for (const std::string name : {"hub", "other"}) {
      w.write(name, [](Transaction& t) { return t.root().log("sales").append(Value(1)); });
      ++added;
    }
  }
  EXPECT_LT(added, 20'000);
  ASSERT_TRUE(become_equal()) << w.describe();
  EXPECT_EQ(std::ssize(w.document("hub").root().log("sales").values()), added);
  const std::string lost = value("hub", "tea") == Value(1) ? "2" : "1";
  EXPECT_EQ(held("hub"), (Values{{"tea", lost}}));
}

// Sets the registers `prefix`0, `prefix`1, ... in one event.
Write set_registers(const std::string& prefix, std::size_t count, const Value& value) {
  return [=](Transaction& t) -> Status {
    for (std::size_t i = 0; i < count; ++i)
      REJOIN_TRY(t.root().reg(prefix + std::to_string(i)).set(value));
    return {};
  };
}

// The parameter: whether the space is durable.
class CoreLargeRepair : public CoreRepair, public ::testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    const auto with_large_parts = [](const Adjust& adjust) {
      return [=](CoreOptions& options) {
        adjust(options);
        options.part_bytes = options.checkpoint_log_bytes = 1U << 20;
      };
    };
    add_node("hub", {}, GetParam(), with_large_parts(as_hub));
    add_node("shop", {"hub"}, GetParam(), with_large_parts(as_leaf));
    w.run_for(seconds(5));
  }
};
INSTANTIATE_TEST_SUITE_P(, CoreLargeRepair, ::testing::Bool());

TEST_P(CoreLargeRepair, more_entries_than_one_batch_are_all_held) {
  constexpr std::size_t count = repaired_entries_max + 5;
  diverge({{"hub", set_registers("k", count, 1)}, {"shop", set_registers("k", count, 2)}});
  ASSERT_TRUE(become_equal()) << w.describe();
  EXPECT_EQ(value("shop", "k0"), Value(1));
  EXPECT_EQ(held("hub").size(), count);
  EXPECT_EQ(w.core("shop").counters().writes_held, count);
}

TEST_P(CoreLargeRepair, more_bytes_than_one_batch_are_all_held) {
  const std::string large(repaired_bytes_max, 'x');
  diverge({{"hub", set_registers("k", 2, 1)}, {"shop", set_registers("k", 2, Value(large))}});
  ASSERT_TRUE(become_equal()) << w.describe();
  EXPECT_EQ(value("shop", "k0"), Value(1));
  EXPECT_TRUE(held("hub") == (Values{{"k0", '"' + large + '"'}, {"k1", '"' + large + '"'}}));
}

TEST_P(CoreLargeRepair, an_entry_that_cannot_be_held_stays_until_it_is_removed) {
  Path parent;
  while (parent.depth() < limits::path_depth_max - 1) parent = parent.map("deep");
  const auto set_deep = [&](int number) -> Write {
    return [=](Transaction& t) { return t.root().at(parent).reg("x").set(number); };
  };
  diverge({{"hub", set_deep(1)}, {"shop", set_deep(2)}});
  ASSERT_TRUE(w.run_until([&] {
    return std::ranges::any_of(w.machine("shop").notices, [](const Notice& notice) {
      return notice.detail.find("too deep to be held") != std::string::npos;
    });
  }));
  EXPECT_EQ(w.document("shop").root().at(parent).reg("x").get(), Value(2));
  w.write("hub", [](Transaction& t) { return t.root().remove("deep", Type::map); });
  EXPECT_TRUE(become_equal()) << w.describe();
}

class CoreRepairAfterRestore : public CoreRepairOfTwo {};
INSTANTIATE_TEST_SUITE_P(, CoreRepairAfterRestore,
                         ::testing::Combine(::testing::Values(true), ::testing::Bool()));

TEST_P(CoreRepairAfterRestore, a_device_ends_with_the_state_of_its_hub) {
  start("reader", as_leaf);
  const FakeDisk backup = w.machine("hub").disk;
  const std::optional<Value> before = value("hub", "k1");
  w.put("hub", "k1", "new price");
  w.write("hub", [](Transaction& t) { return t.root().remove("k2", Type::reg); });
  ASSERT_TRUE(w.converge());
  w.run_for(4 * patience);  // the removal is collected
  w.crash("hub");
  w.machine("hub").disk = backup;
  w.start("hub");
  w.put("hub", "cake", 5);

  ASSERT_TRUE(become_equal()) << w.describe();
  EXPECT_EQ(value("reader", "k1"), before);
  EXPECT_EQ(value("reader", "cake"), Value(5));
  EXPECT_EQ(values_of(w.core("reader").local_held_writes("s"), Reason::lost_by_hubs),
            (Values{{"k1", "\"new price\""}, {"k2", "null"}}));
  EXPECT_TRUE(held("hub").empty());
  EXPECT_EQ(w.core("reader").counters().divergences, 0U);
}

TEST_F(CoreRepair, one_state_spreads_along_a_line_and_equal_values_are_held_once) {
  const auto without_overlay = [](CoreOptions& options) { options.overlay.reset(); };
  add_node("a", {"b"}, false, without_overlay);
  add_node("b", {"a", "c"}, true, without_overlay);
  add_node("c", {"b", "d"}, false, without_overlay);
  add_node("d", {"c"}, true, without_overlay);
  w.run_for(seconds(5));
  diverge({{"a", set_register("x", 1)},
           {"b", set_register("x", 2)},
           {"c", set_register("x", 2)},
           {"d", set_register("x", 1)}});
  ASSERT_TRUE(become_equal()) << w.describe();
  const std::vector<HeldWrite> writes = held_writes(w.document("a"));
  const std::string lost = value("a", "x") == Value(1) ? "2" : "1";
  EXPECT_EQ(std::ranges::count(writes, lost, &HeldWrite::json), 1);
}

// Each batch changes both hashes, and with them the member that yields.
TEST_F(CoreRepair, two_members_converge_after_several_batches) {
  const auto with_large_parts = [](CoreOptions& options) {
    options.part_bytes = options.checkpoint_log_bytes = 1U << 20;
  };
  add_node("a", {}, false, with_large_parts);
  add_node("b", {"a"}, false, with_large_parts);
  w.run_for(seconds(5));
  const Value of_a(std::string(repaired_bytes_max / 2, 'a'));
  const Value of_b(std::string(repaired_bytes_max / 2, 'b'));
  diverge({{"a", set_registers("k", 3, of_a)}, {"b", set_registers("k", 3, of_b)}});
  ASSERT_TRUE(become_equal()) << w.describe();
  const Value& lost = value("a", "k0") == of_a ? of_b : of_a;
  const std::string json = '"' + std::string(lost.as_string()) + '"';
  EXPECT_EQ(std::ranges::count(held_writes(w.document("a")), json, &HeldWrite::json), 3);
}

TEST_F(CoreRepair, a_read_only_device_does_not_hold_what_the_space_holds) {
  add_node("hub", {}, true, as_hub);
  add_node("other", {"hub"}, true, as_hub);
  w.cut("reader", "other");
  add_node("reader", {"hub"}, true, as_leaf);
  w.run_for(seconds(5));
  // The device has the value of "hub", which yields if its hash is the lesser one.
  std::string key;
  while (repairs("reader") == 0 && key.size() < 20) {
    key += 'x';
    diverge({{"hub", set_register(key, 1)}, {"other", set_register(key, 2)}});
    ASSERT_TRUE(become_equal()) << w.describe();
  }
  EXPECT_EQ(value("reader", key), Value(2));
  EXPECT_EQ(held("reader")[key], "1");
  EXPECT_TRUE(w.core("reader").local_held_writes("s").empty());
}

TEST_F(CoreRepair, a_repaired_state_is_what_a_restart_loads) {
  start_hub_and_shop();
  diverge({{"hub", set_register("theirs", 1)}, {"shop", set_register("ours", 2)}});
  w.core("shop").checkpoint("s", false);
  w.drain("shop");
  ASSERT_TRUE(become_equal());
  w.run_for(seconds(1));
  restart("shop");
  EXPECT_TRUE(are_equal());
  EXPECT_EQ(value("shop", "ours"), std::nullopt);
}

TEST_F(CoreRepair, the_alarm_ends_after_the_repair_and_a_note_stays) {
  start_hub_and_shop();
  const auto has_alarm = [&] { return !w.core("shop").peer_problems(w.now_of("shop")).empty(); };
  diverge({{"hub", set_register("x", 1)}, {"shop", set_register("x", 2)}});
  ASSERT_TRUE(w.run_until(has_alarm));
  ASSERT_TRUE(w.run_until([&] { return !has_alarm(); }));
  EXPECT_TRUE(are_equal());
  EXPECT_EQ(w.core("shop").remarks().size(), 1U);
}

TEST_F(CoreRepair, erased_content_is_neither_adopted_nor_held) {
  start_hub_and_shop();
  for (const std::string name : {"kept by the hub", "kept by the shop"}) {
    w.write("hub", [&](Transaction& t) {
      const HiddenPlace place = HiddenPlace::of(Path().child(Type::reg, Value(name)));
      return t.root().map(erasures_map).map(name).reg("place").set(Value(place.to_string()));
    });
  }
  ASSERT_TRUE(w.converge());
  diverge({{"hub", set_register("kept by the hub", "secret")},
           {"shop", set_register("kept by the shop", "secret")}});
  ASSERT_TRUE(become_equal());
  EXPECT_EQ(w.document("hub").canonical_state().find("secret"), std::string::npos);
  EXPECT_TRUE(held("hub").empty());
}

class CoreLostWrites : public CoreRepair {
 protected:
  // Only the first hub and the device get the writes.
  void write_apart(const std::function<void()>& write) {
    add_node("hub", {}, true, as_hub);
    add_node("other", {"hub"}, true, as_hub);
    w.cut("reader", "other");
    add_node("reader", {"hub", "other"}, true, as_leaf);
    w.put("hub", "tea", 1);
    ASSERT_TRUE(w.converge());
    w.run_for(seconds(5));
    backup = w.machine("hub").disk;
    w.isolate("other");
    write();
    ASSERT_TRUE(
        w.run_until([&] { return w.document("reader").hash() == w.document("hub").hash(); }));
  }
  void lose_them() {
    w.crash("hub");
    w.machine("hub").disk = backup;
    w.start("hub");
    w.heal();
  }
  void lose_a_price() {
    write_apart([&] { w.put("hub", "tea", 2); });
    lose_them();
    ASSERT_TRUE(become_equal()) << w.describe();
    ASSERT_EQ(lost(), (Values{{"tea", "2"}}));
  }
  Values lost() { return values_of(w.core("reader").local_held_writes("s"), Reason::lost_by_hubs); }
  bool is_listed_as(DeviceStatus::State state) {
    return w.run_until(
        [&] { return state_of("reader") == state || state_of("reader", "other") == state; });
  }

  FakeDisk backup;
};

TEST_F(CoreLostWrites, a_device_keeps_them_while_an_unreachable_hub_may_have_them) {
  write_apart([&] { w.put("hub", "tea", 2); });
  w.heal();
  w.isolate("hub");
  w.run_for(10 * patience);
  EXPECT_EQ(state_of("reader", "other"), DeviceStatus::State::behind);
  w.heal();
  ASSERT_TRUE(become_equal());
  EXPECT_EQ(value("other", "tea"), Value(2));
  EXPECT_EQ(repairs("reader"), 0U);
}

constexpr std::int64_t year_millis = 365LL * 24 * 3600 * 1000;

TEST_F(CoreLostWrites, a_device_keeps_them_although_the_clock_of_its_hub_goes_back) {
  write_apart([&] {
    w.heal();
    w.machine("other").clock_skew_millis = year_millis;
    w.run_for(patience);
    w.isolate("other");
    w.put("hub", "tea", 2);
  });
  w.machine("other").clock_skew_millis = 0;
  w.heal();
  w.isolate("hub");
  w.run_for(10 * patience);
  EXPECT_EQ(value("reader", "tea"), Value(2));
}

TEST_F(CoreLostWrites, a_device_gives_them_up_although_the_clock_of_its_hub_goes_back) {
  write_apart([&] { w.put("hub", "tea", 2); });
  w.machine("hub").clock_skew_millis = year_millis;
  lose_them();
  w.cut("reader", "other");
  w.isolate("other");
  w.run_for(patience);
  w.machine("hub").clock_skew_millis = 0;
  w.heal();
  w.cut("reader", "other");
  ASSERT_TRUE(w.run_until([&] { return !lost().empty(); }));
  EXPECT_EQ(value("reader", "tea"), Value(1));
}

TEST_F(CoreLostWrites, they_are_reported_across_a_restart_until_they_are_discarded) {
  lose_a_price();
  w.run_for(seconds(1));
  restart("reader");
  w.run_for(seconds(20));
  EXPECT_TRUE(is_listed_as(DeviceStatus::State::behind));
  Core& reader = w.core("reader");
  ASSERT_EQ(reader.local_held_writes("s").size(), 1U);
  const std::string id = reader.local_held_writes("s").front().id;
  EXPECT_FALSE(reader.discard_local_held_write("another", id, w.now_of("reader")).ok());
  ASSERT_TRUE(reader.discard_local_held_write("s", id, w.now_of("reader")).ok());
  w.drain("reader");
  EXPECT_TRUE(is_listed_as(DeviceStatus::State::synced));
}

TEST_F(CoreLostWrites, one_is_discarded_when_a_hub_writes_its_value_again) {
  lose_a_price();
  w.put("hub", "tea", 3);
  w.run_for(seconds(20));
  EXPECT_EQ(lost().size(), 1U);
  w.put("hub", "tea", 2);
  EXPECT_TRUE(w.run_until([&] { return lost().empty(); }));
}

TEST_F(CoreLostWrites, a_device_keeps_more_of_them_than_it_can_hold) {
  write_apart([&] { fill(w, "hub", repaired_entries_max + 1); });
  lose_them();
  const auto& notices = w.machine("reader").notices;
  ASSERT_TRUE(w.run_until([&] {
    return !notices.empty() && std::ranges::any_of(notices, [](const Notice& notice) {
      return notice.detail.find("than this device can hold") != std::string::npos;
    });
  }));
  w.put("hub", "cake", 5);
  EXPECT_TRUE(w.run_until([&] { return value("reader", "cake").has_value(); }));
  EXPECT_TRUE(value("reader", "k1").has_value());
  EXPECT_EQ(repairs("reader"), 0U);
}

}  // namespace rejoin::node::worlds::core_repair_test
