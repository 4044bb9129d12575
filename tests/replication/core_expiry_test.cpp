// Expiry among nodes that are cut off, crash, and have wrong clocks.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <nlohmann/json.hpp>

#include "core_world.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/json.h"

namespace rejoin::node::worlds {
namespace core_expiry_test {

using std::chrono::seconds;

constexpr std::int64_t a_year_ms = 365ll * 24 * 3600 * 1000;
const std::vector<std::string> all = {"a", "b", "c"};

struct Cluster : World {
  // Only nodes that have an identity report their clocks to each other.
  explicit Cluster(std::uint64_t seed = 1) : World(seed) {
    add_mesh(all, [this](CoreOptions& o) { o.badge = Badge{.store = dice.next(), .cluster = 1}; });
  }

  void push(const std::string& node, int turn, std::optional<seconds> life = {},
            const std::string& name = "x") {
    write(node, [&](Transaction& t) {
      const Status pushed = t.root().list(name).push(turn);
      return pushed && life ? expire_after(t, Path().map(name), *life) : pushed;
    });
  }
  void expire(const std::string& node, seconds life, const std::string& name = "x") {
    write(node, [&](Transaction& t) { return expire_after(t, Path().map(name), life); });
  }
  void set_clock(const std::string& node, std::int64_t skew_ms) {
    machine(node).clock_skew_millis = skew_ms;
    core(node).tick(now_of(node));
    drain(node);
  }
  std::string shown(const std::string& node) { return to_json(document(node))->dump(); }
  // What all show; where they differ, what each does.
  std::string shown() {
    const bool is_same = shown("a") == shown("b") && shown("a") == shown("c");
    return is_same ? shown("a") : shown("a") + shown("b") + shown("c");
  }
  void heal_and_settle() {
    heal();
    EXPECT_TRUE(converge());
    run_for(seconds(10));
    check_everything();
  }
};

// In memory, and of what the disks would load.
bool comes_to_hold(World& w, const std::vector<std::string>& nodes, std::size_t cells) {
  const auto holds = [&](const std::string& node) {
    return w.document(node).cell_count() == cells;
  };
  if (!w.run_until([&] { return std::ranges::all_of(nodes, holds); })) return false;
  w.run_for(seconds(5));
  for (const std::string& node : nodes) {
    for (const StoredSpace& space : w.machine(node).disk.load()) {
      if (space.name == "s" && space.document.cell_count() != cells) return false;
    }
  }
  return true;
}

// [1] is everywhere, and expires 100 s from now.
class CoreExpiry : public testing::Test {
 protected:
  CoreExpiry() {
    w.push("a", 1, seconds(110));
    w.run_for(seconds(10));
  }
  Cluster w;
};

TEST_F(CoreExpiry, is_gone_at_its_time_at_nodes_that_hear_nobody_and_leaves_when_they_meet) {
  for (const std::string& node : all) w.isolate(node);
  w.run_for(seconds(100) - milliseconds(1));
  EXPECT_EQ(w.shown(), R"({"x":[1]})");
  w.run_for(milliseconds(2));  // a core is told the wall clock in whole milliseconds
  EXPECT_EQ(w.shown(), "{}");
  w.crash("b");
  w.start("b");
  EXPECT_EQ(w.shown(), "{}");
  w.heal_and_settle();
  EXPECT_TRUE(comes_to_hold(w, all, 0));
}

TEST_F(CoreExpiry, of_two_concurrent_ones_the_later_time_wins_whichever_was_written_last) {
  w.isolate("a");
  w.expire("a", seconds(500));
  w.run_for(seconds(1));
  w.expire("b", seconds(5));
  w.run_for(seconds(200));
  EXPECT_EQ(w.shown("c"), "{}");
  w.heal_and_settle();
  EXPECT_EQ(w.shown(), R"({"x":[1]})");
  w.run_for(seconds(300));
  EXPECT_EQ(w.shown(), "{}");
}

TEST_F(CoreExpiry, persist_wins_over_a_concurrent_one_and_leaves_no_record) {
  w.isolate("a");
  w.write("a", [](Transaction& t) { return persist(t, Path().map("x")); });
  w.expire("b", seconds(5));
  w.run_for(seconds(200));
  w.heal_and_settle();
  EXPECT_TRUE(comes_to_hold(w, all, 1));
  EXPECT_EQ(w.shown(), R"({"x":[1]})");
}

TEST_F(CoreExpiry, a_vote_does_not_count_for_an_expiry_that_it_had_not_seen) {
  w.push("a", 1, seconds(1), "y");
  w.run_for(seconds(20));
  w.isolate("a");
  w.expire("a", seconds(-60));
  w.expire("b", seconds(500));
  w.run_for(seconds(20));
  w.heal_and_settle();
  EXPECT_EQ(w.shown(), R"({"x":[1]})");
}

TEST_F(CoreExpiry, a_write_after_it_begins_anew_also_in_a_cut) {
  w.isolate("b");
  w.expire("a", seconds(150));  // which has passed, too, by then
  w.run_for(seconds(200));
  w.push("b", 2);
  EXPECT_EQ(w.shown("b"), R"({"x":[2]})");
  w.heal_and_settle();
  EXPECT_TRUE(comes_to_hold(w, all, 1));
  EXPECT_EQ(w.shown(), R"({"x":[2]})");
}

TEST_F(CoreExpiry, a_renewal_keeps_what_another_node_began_anew_meanwhile) {
  w.isolate("b");
  w.expire("a", seconds(900));
  w.run_for(seconds(200));
  w.push("b", 2, seconds(100));
  w.heal_and_settle();
  EXPECT_EQ(w.shown(), R"({"x":[1,2]})");
}

TEST_F(CoreExpiry, clocks_that_are_ahead_destroy_nothing_even_as_the_majority) {
  for (const char* node : {"b", "c"}) w.set_clock(node, a_year_ms);
  w.run_for(seconds(30));
  EXPECT_EQ(w.shown("a"), R"({"x":[1]})");
  EXPECT_EQ(w.shown("b"), "{}");
  w.check_everything();
  w.push("b", 2);
  w.run_for(seconds(30));
  for (const char* node : {"b", "c"}) w.set_clock(node, 0);
  w.heal_and_settle();
  EXPECT_EQ(w.shown(), R"({"x":[1,2]})");
}

TEST_F(CoreExpiry, a_repaired_clock_takes_its_vote_back) {
  for (const std::string& node : all) {
    w.set_clock(node, a_year_ms);
    w.run_for(seconds(10));
    w.set_clock(node, 0);
    w.run_for(seconds(10));
  }
  EXPECT_EQ(w.shown(), R"({"x":[1]})");
}

TEST_F(CoreExpiry, what_was_removed_on_purpose_does_not_come_back) {
  w.set_clock("b", a_year_ms);
  w.push("b", 2);
  ASSERT_TRUE(w.converge());
  w.write("a", [](Transaction& t) { return t.root().remove("x", Type::list); });
  ASSERT_TRUE(w.converge());
  w.set_clock("b", 0);
  w.heal_and_settle();
  EXPECT_EQ(w.shown(), "{}");
}

TEST_F(CoreExpiry, nothing_is_written_while_a_member_is_waited_for) {
  w.crash("c");
  w.run_for(seconds(120));
  const Clock before = w.document("a").clock_with_retired();
  w.run_for(seconds(120));
  EXPECT_EQ(w.document("a").clock_with_retired(), before);
  EXPECT_GT(w.document("a").cell_count(), 0u);
}

void write_expiring(World& w, int count) {
  w.write("a", [&](Transaction& t) {
    for (int i = 0; i < count; ++i) {
      EXPECT_TRUE(t.root().reg(std::to_string(i)).set(i));
      EXPECT_TRUE(expire_after(t, Path().map(std::to_string(i)), seconds(20)));
    }
    return Status();
  });
}

TEST(CoreExpiryMembers, a_node_alone_removes_thousands) {
  World w(2);
  w.add("a", {});
  write_expiring(w, 3500);
  EXPECT_TRUE(comes_to_hold(w, {"a"}, 0));
}

TEST(CoreExpiryMembers, votes_pass_along_a_line_and_who_lacks_the_space_needs_none) {
  World w(3);
  const Adjust listed = [](CoreOptions& options) { options.members = {"a", "b", "c", "d", "e"}; };
  w.add("d", {"a"}, listed, {});
  w.add("a", {"d", "b"}, listed);
  w.add("b", {"a", "c"}, listed);
  w.add("c", {"b", "e"}, listed);
  w.add("e", {"c"}, listed, {});
  write_expiring(w, 3);
  EXPECT_TRUE(comes_to_hold(w, all, 0));
}

// "a" has a right clock and renews each list in time. Whatever the others believe and write, no
// element is lost; none is there twice where one alone began anew; and in the end nothing is left.
void run_renewals(std::uint64_t seed) {
  Cluster w(seed);
  std::map<std::string, std::multiset<Value>> pushed{{"b", {}}, {"c", {}}, {"both", {}}};
  int turn = 0;
  const auto push = [&](const std::string& node, const std::string& name,
                        std::optional<seconds> life) {
    w.push(node, ++turn, life, name);
    pushed[name].insert(turn);
  };
  for (int step = 0; step < 60; ++step) {
    for (const auto& [name, turns] : pushed) push("a", name, seconds(12));
    const std::string& node = all[1 + w.dice.below(2)];
    const std::int64_t skews_ms[] = {0, 0, 20'000, -20'000, a_year_ms, -a_year_ms};
    switch (w.dice.below(8)) {
      case 0:
        w.isolate(all[w.dice.below(3)]);
        break;
      case 1:
        w.heal();
        break;
      case 2:
        w.set_clock(node, skews_ms[w.dice.below(6)]);
        break;
      case 3:
        w.crash(node);
        w.start(node);
        break;
      default:
        push(node, w.dice.chance(0.5) ? node : "both", std::nullopt);
    }
    w.run_for(milliseconds(100 + w.dice.below(5000)));
    w.check_everything();
  }
  for (const auto& [name, turns] : pushed) push("a", name, seconds(1000));
  for (const std::string& node : all) w.set_clock(node, 0);
  w.heal_and_settle();
  EXPECT_EQ(w.shown(), w.shown("a"));
  for (const auto& [name, turns] : pushed) {
    const std::vector<Value> values = w.document("a").root().list(name).values();
    const std::multiset<Value> there(values.begin(), values.end());
    EXPECT_TRUE(name == "both" ? std::ranges::includes(there, turns) : there == turns)
        << name << w.shown("a");
    w.expire("a", seconds(1), name);
  }
  EXPECT_TRUE(comes_to_hold(w, all, 0));
}

TEST(CoreExpiryProperty, what_is_renewed_in_time_survives_cuts_crashes_and_wrong_clocks) {
  const char* runs = std::getenv("REJOIN_PROPERTY_RUNS");
  const std::uint64_t seeds = 40 * (runs == nullptr ? 1 : std::strtoul(runs, nullptr, 10));
  for (std::uint64_t seed = 1; seed <= seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    run_renewals(seed);
  }
}

}  // namespace core_expiry_test
}  // namespace rejoin::node::worlds
