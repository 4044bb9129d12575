// Garbage collection among members that do not all hear each other.
#include <gtest/gtest.h>

#include <algorithm>

#include "core_world.h"

namespace rejoin::node::worlds {
namespace core_census_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

class CoreCensus : public ::testing::Test {
 protected:
  // A letter a member, and whom it dials.
  void start(const std::map<std::string, std::vector<std::string>>& peers) {
    for (const auto& [name, own] : peers) {
      w.add(name, own, [&](CoreOptions& o) {
        for (const auto& member : peers) o.members.push_back(member.first);
        adjust(o);
      });
    }
    write_text();
  }
  void start_line() { start({{"a", {"b"}}, {"b", {"a", "c"}}, {"c", {"b"}}}); }
  void start_overlay(int members) {
    w.check_gate = false;
    for (int i = 0; i < members; ++i) join(std::string(1, static_cast<char>('a' + i)), "a");
    w.run_for(minutes(1));
    write_text();
  }
  void join(const std::string& name, const std::string& seed) {
    w.add(name, name == seed ? std::vector<std::string>{} : std::vector{seed},
          [&](CoreOptions& o) {
            o.overlay = OverlayOptions{};
            adjust(o);
          },
          {{"s", true}, {members_space, true}});
  }
  void adjust(CoreOptions& o) const {
    o.forget_after = forget_after;
    o.idle_interval = defaults::idle_interval;
  }
  void write_text() {
    insert("a", 0, "abcdef");
    ASSERT_TRUE(w.converge());
    w.run_for(minutes(2));
  }
  void insert(const std::string& name, std::size_t at, const std::string& text) {
    w.write(name, [&](Transaction& t) { return t.root().text("t").insert(at, text); });
  }
  void erase_middle(const std::string& name = "a") {
    w.write(name, [](Transaction& t) { return t.root().text("t").remove(1, 4); });
  }
  std::size_t have_forgotten() {
    return static_cast<std::size_t>(std::ranges::count_if(w.machines, [](const auto& named) {
      return named.second.core && named.second.core->counters().elements_forgotten > 0;
    }));
  }
  bool all_forget(microseconds within = minutes(5)) {
    return w.run_until([&] { return have_forgotten() == w.machines.size(); }, within);
  }
  void expect_everywhere(const std::string& text) {
    ASSERT_TRUE(w.converge()) << w.describe();
    w.check_everything();
    EXPECT_EQ(w.document("a").root().text("t").to_string(), text);
  }
  void replace(const std::string& name) {
    w.crash(name);
    w.machine(name).disk = FakeDisk();
    w.start(name);
  }

  microseconds forget_after = seconds(5);
  World w{1};
};

TEST_F(CoreCensus, a_line_forgets_after_a_day_and_is_quiet_then) {
  forget_after = defaults::forget_after;
  start_line();
  erase_middle();
  w.run_for(hours(24));
  EXPECT_EQ(have_forgotten(), 0u);
  ASSERT_TRUE(all_forget(hours(7)));
  EXPECT_LT(of_kind(w, "census"), 10'000u);
  w.run_for(minutes(1));
  w.forget_traffic();
  w.run_for(hours(48));
  EXPECT_EQ(of_kind(w, "census"), 0u);
  expect_everywhere("af");
}

TEST_F(CoreCensus, none_is_taken_where_all_hear_each_other) {
  start({{"a", {"b", "c"}}, {"b", {"c"}}, {"c", {}}});
  erase_middle();
  EXPECT_TRUE(all_forget());
  EXPECT_EQ(of_kind(w, "census"), 0u);
}

TEST_F(CoreCensus, none_is_taken_while_a_restarted_member_meets_the_others) {
  forget_after = defaults::forget_after;
  start({{"a", {"b", "c"}}, {"b", {"a", "c"}}, {"c", {"a", "b"}}});
  erase_middle();
  w.run_for(hours(1));
  insert("a", 0, "X");
  w.cut("b", "c");
  w.crash("c");
  w.start("c");
  w.run_for(seconds(20));
  w.heal();
  w.run_for(hours(1));
  EXPECT_EQ(of_kind(w, "census"), 0u);
}

TEST_F(CoreCensus, waits_for_what_a_member_writes_that_is_cut_off) {
  start_line();
  w.isolate("c");
  erase_middle();
  insert("c", 3, "X");
  w.run_for(minutes(10));
  EXPECT_EQ(have_forgotten(), 0u);
  w.heal();
  EXPECT_TRUE(all_forget());
  expect_everywhere("aXf");
}

TEST_F(CoreCensus, members_need_never_be_connected_all_at_once) {
  start_line();
  w.isolate("b");
  erase_middle();
  for (int turn = 0; turn < 20; ++turn) {
    w.heal();
    w.cut("b", turn % 2 == 0 ? "a" : "c");
    w.run_for(minutes(3));
  }
  EXPECT_EQ(have_forgotten(), 3u);
}

TEST_F(CoreCensus, a_tally_that_overtakes_writes_waits_for_them) {
  start_line();
  w.tap = [](const std::string& from, const Send& send) {
    const std::string_view kind = send.kind;
    return from != "c" || (kind != "events" && kind != "chunk");
  };
  insert("c", 3, "X");
  erase_middle();
  w.run_for(minutes(5));
  EXPECT_EQ(have_forgotten(), 0u);
  w.tap = {};
  EXPECT_TRUE(all_forget());
  expect_everywhere("aXf");
}

TEST_F(CoreCensus, what_an_ended_process_wrote_is_not_taken_after_it) {
  start({{"a", {"b", "d"}}, {"b", {"a", "c"}}, {"c", {"b", "d"}}, {"d", {"c", "a"}}});
  std::string late;
  w.tap = [&](const std::string& from, const Send& send) {
    if (from == "c" && send.to == "b" && std::string_view(send.kind) == "events") late = send.bytes;
    return from != "c";
  };
  insert("c", 3, "X");
  ASSERT_TRUE(w.run_until([&] { return !late.empty(); }));
  // b never hears c's next process.
  w.cut("b", "c");
  replace("c");
  w.tap = {};
  erase_middle();
  ASSERT_TRUE(all_forget());
  w.core("b").receive("c", late, w.now_of("b"));
  w.drain("b");
  expect_everywhere("af");
}

TEST_F(CoreCensus, one_that_joins_meanwhile_is_waited_for) {
  start_overlay(10);
  // The census that the removal brings about waits for j, which meanwhile gives z the state without
  // it.
  w.isolate("j");
  w.write("a", [](Transaction& t) { return t.root().reg("k").set(Value(1)); });
  w.write("a", [](Transaction& t) { return t.root().remove("k", Type::reg); });
  erase_middle();
  w.run_for(minutes(1));
  join("z", "j");
  w.isolate("z");
  w.cuts.erase({"z", "j"});
  w.cuts.erase({"j", "z"});
  ASSERT_TRUE(w.run_until([&] { return w.document("z").hash() == w.document("j").hash(); }));
  w.heal();
  w.isolate("z");
  insert("z", 3, "X");
  w.run_for(minutes(10));
  EXPECT_EQ(have_forgotten(), 0u);
  EXPECT_EQ(w.core("a").counters().touches_pruned, 0u);
  w.heal();
  EXPECT_TRUE(all_forget());
  expect_everywhere("aXf");
}

TEST_F(CoreCensus, one_that_is_lost_is_waited_for_until_it_is_taken_out) {
  start_overlay(10);
  w.crash("j");
  erase_middle();
  w.run_for(minutes(5));
  EXPECT_EQ(have_forgotten(), 0u);
  ASSERT_TRUE(w.core("b").remove_member("j", "operator", w.now_of("b")).ok());
  w.drain("b");
  EXPECT_TRUE(w.run_until([&] { return have_forgotten() == 9; }));
}

TEST_F(CoreCensus, clocks_of_a_large_overlay_stay_small_while_members_are_replaced) {
  start_overlay(12);
  for (int i = 0; i < 44; ++i) {
    const std::string name(1, static_cast<char>('b' + i % 11));
    replace(name);
    w.put(name, "k", Value(std::int64_t{i}));
    ASSERT_TRUE(w.converge());
  }
  w.put("a", "k", Value("after all"));
  EXPECT_TRUE(w.run_until([&] {
    return std::ranges::all_of(w.machines, [](const auto& named) {
      const Document& document = named.second.core->document("s");
      return document.clock().size() == 12 && document.retired().size() == 33;
    });
  })) << w.describe();
  w.check_everything();
}

}  // namespace core_census_test
}  // namespace rejoin::node::worlds
