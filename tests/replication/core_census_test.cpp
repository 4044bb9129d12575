// Garbage collection among members that do not all hear each other.
#include <gtest/gtest.h>

#include <algorithm>

#include "text_cluster.h"

namespace rejoin::node::worlds {
namespace core_census_test {

using CoreCensus = TextCluster;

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

TEST_F(CoreCensus, what_is_collected_leaves_the_store_without_further_writes) {
  start_line();
  erase_middle();
  ASSERT_TRUE(all_forget());
  w.run_for(seconds(1));
  EXPECT_FALSE(w.machine("b").disk.load().at(0).document.remembers_removals());
}

TEST_F(CoreCensus, a_node_without_peers_collects_by_itself) {
  start({{"a", {}}});
  erase_middle();
  EXPECT_TRUE(all_forget());
}

TEST_F(CoreCensus, a_text_is_compacted_only_when_it_has_enough_removed_elements) {
  w.add("a", {}, [&](CoreOptions& o) {
    o.members = {"a"};
    o.compact_after_removals = 5;
    adjust(o);
  });
  write_text();
  erase_middle();
  EXPECT_FALSE(all_forget());
  w.write("a", [](Transaction& t) { return t.root().text("t").remove(1, 1); });
  EXPECT_TRUE(all_forget());
}

// Neither a report nor a finished batch prompts the collection.
TEST_F(CoreCensus, a_node_without_peers_collects_in_an_ephemeral_space) {
  const auto as_only_member = [&](CoreOptions& o) {
    o.members = {"a"};
    adjust(o);
  };
  w.add("a", {}, as_only_member, {{"s", false}});
  write_text();
  erase_middle();
  EXPECT_TRUE(all_forget());
}

TEST_F(CoreCensus, one_is_taken_for_a_member_that_shook_hands_but_is_no_neighbour) {
  w.check_gate = false;
  forget_after = seconds(60);  // so that it needs a round after the others have finished
  join("a", "a");
  forget_after = seconds(5);
  join("b", "a");
  w.run_for(seconds(10));
  bool has_shaken_hands = false;
  w.tap = [&](const std::string& from, const Send& send) {
    const bool asks_a = from == "leaf" && send.to == "a" && std::string(send.kind) == "neighbour";
    has_shaken_hands |= asks_a;
    return !asks_a;
  };
  const auto as_leaf = [&](CoreOptions& o) {
    o.overlay.emplace().leaf = true;
    o.overlay->neighbours = 1;
    adjust(o);
  };
  w.add("leaf", {"a", "b"}, as_leaf, {{"s", true}, {members_space, true}});
  write_text();
  ASSERT_TRUE(has_shaken_hands);
  ASSERT_EQ(w.core("a").neighbours(), std::vector<std::string>{"b"});

  erase_middle();
  EXPECT_TRUE(all_forget(hours(1)));
}

TEST_F(CoreCensus, a_full_mesh_collects_garbage) {
  start({{"a", {"b", "c"}}, {"b", {"c"}}, {"c", {}}});
  erase_middle();
  EXPECT_TRUE(all_forget());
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

// The members that a round on request still waits for, when it is complete or `within` has passed.
std::vector<std::string> awaited_by_round(World& w, const std::string& at, microseconds within) {
  const microseconds since = w.now_of(at).monotonic;
  std::vector<std::string> awaited;
  w.run_until(
      [&] {
        awaited = *w.core(at).run_stability_round("s", since, w.now_of(at));
        w.drain(at);
        return awaited.empty();
      },
      within);
  return awaited;
}

TEST_F(CoreCensus, a_requested_round_waits_for_an_indirect_member_and_brings_its_writes) {
  forget_after = defaults::forget_after;
  start_line();
  ASSERT_TRUE(awaited_by_round(w, "a", seconds(10)).empty());
  w.isolate("c");
  insert("c", 3, "X");
  insert("a", 0, "Y");
  EXPECT_EQ(awaited_by_round(w, "a", seconds(30)), std::vector<std::string>{"c"});
  w.heal();
  ASSERT_TRUE(awaited_by_round(w, "a", seconds(30)).empty());
  for (const char* name : {"a", "c"})
    EXPECT_EQ(w.document(name).root().text("t").to_string(), "YabcXdef");
}

TEST_F(CoreCensus, requested_rounds_cross_an_overlay_and_do_not_shorten_the_grace_period) {
  forget_after = minutes(1);
  start_overlay(12);
  erase_middle();
  for (const char* at : {"a", "l", "a"}) ASSERT_TRUE(awaited_by_round(w, at, seconds(10)).empty());
  EXPECT_EQ(have_forgotten(), 0u);
  EXPECT_TRUE(all_forget());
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
  take_out("j", "b");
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

TEST_F(CoreCensus, members_need_never_run_at_the_same_time) {
  start_line();
  w.crash("a");
  w.crash("c");
  erase_middle("b");
  for (int turn = 0; turn < 20; ++turn) {
    const std::string name = turn % 2 == 0 ? "a" : "c";
    w.start(name);
    w.run_for(minutes(3));
    w.crash(name);
  }
  EXPECT_EQ(have_forgotten(), 1u);
}

TEST_F(CoreCensus, goes_on_while_there_is_always_a_dead_member) {
  start_overlay(10);
  std::string dead = "j";
  w.crash(dead);
  erase_middle();
  for (int i = 0; i < 20; ++i) {
    const std::string next = "n" + std::to_string(i);
    join(next, "a");
    w.run_for(minutes(1));
    w.crash(next);
    take_out(std::exchange(dead, next));
  }
  EXPECT_EQ(have_forgotten(), 9u);
}

TEST_F(CoreCensus, what_a_restarted_member_wrote_is_not_stable_by_the_word_of_before) {
  start_line();
  erase_middle();
  ASSERT_TRUE(all_forget());
  w.put("a", "k", Value(1));
  w.run_for(minutes(1));
  w.isolate("c");
  w.isolate("a");
  restart("a");
  w.write("a", [](Transaction& t) { return t.root().remove("k", Type::reg); });
  w.run_for(seconds(1));
  // It hears of the last census, which is complete, before b begins the next.
  w.tap = [](const std::string& from, const Send& send) {
    const std::string_view kind = send.kind;
    return from != "a" || (kind != "events" && kind != "chunk");
  };
  w.heal();
  w.isolate("c");
  w.run_for(minutes(5));
  EXPECT_EQ(w.document("a").touch_count(), 1u);
}

TEST_F(CoreCensus, a_member_that_lacks_the_space_holds_nothing_up_and_hears_nothing) {
  overlay.reset();
  start_overlay(2);
  w.add("c", {"a"}, [&](CoreOptions& o) { adjust(o); }, {{members_space, true}});
  w.run_for(minutes(5));
  int told = 0;
  w.tap = [&](const std::string&, const Send& send) {
    told += send.to == "c" && std::string_view(send.kind) == "census" ? 1 : 0;
    return true;
  };
  erase_middle();
  EXPECT_TRUE(w.run_until([&] { return have_forgotten() == 2; }));
  EXPECT_EQ(told, 0);
}

TEST_F(CoreCensus, a_space_that_nobody_else_has_is_collected) {
  overlay.reset();
  w.add("b", {"a"}, [&](CoreOptions& o) { adjust(o); }, {{members_space, true}});
  start_overlay(1);
  erase_middle();
  EXPECT_TRUE(w.run_until([&] { return have_forgotten() == 1; }));
}

}  // namespace core_census_test
}  // namespace rejoin::node::worlds
