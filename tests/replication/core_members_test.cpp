// Who the members are where nobody lists them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "text_cluster.h"

namespace rejoin::node::worlds {
namespace core_members_test {

using testing::ElementsAre;
using testing::HasSubstr;

class CoreMembers : public TextCluster {
 protected:
  // All dial a, which is told of nobody.
  void start_star(int members) {
    overlay.reset();
    start_overlay(members);
  }
  const std::vector<std::string>& members_at(const std::string& name) {
    return w.core(name).options().members;
  }
  std::string told(const std::string& name, Notice::Kind kind) {
    std::string all;
    for (const Notice& notice : w.machine(name).notices) {
      if (notice.kind == kind) all += notice.peer + ": " + notice.detail + '\n';
    }
    return all;
  }
};

TEST_F(CoreMembers, one_address_is_enough_to_be_known_and_waited_for) {
  start_star(3);
  EXPECT_THAT(members_at("b"), ElementsAre("a", "b", "c"));
  EXPECT_THAT(w.core("b").neighbours(), ElementsAre("a"));
  w.isolate("c");
  restart("a");
  erase_middle();
  insert("c", 3, "X");
  w.run_for(minutes(10));
  EXPECT_EQ(have_forgotten(), 0u);
  w.heal();
  EXPECT_TRUE(all_forget());
  expect_everywhere("aXf");
}

TEST_F(CoreMembers, a_tombstone_waits_for_peers_alone) {
  start_star(3);
  w.put("b", "k", Value(1));
  ASSERT_TRUE(w.converge());
  w.isolate("c");
  w.write("b", [](Transaction& t) { return t.root().remove("k", Type::reg); });
  EXPECT_TRUE(w.run_until([&] { return w.document("b").touch_count() == 0; }));
  EXPECT_EQ(w.document("a").touch_count(), 1u);
}

TEST_F(CoreMembers, a_node_that_is_alone_forgets) {
  start_star(1);
  erase_middle();
  EXPECT_TRUE(all_forget());
}

TEST_F(CoreMembers, one_that_left_is_not_waited_for) {
  start_star(3);
  take_out("c", "c");
  w.run_for(seconds(10));
  w.crash("c");
  erase_middle();
  EXPECT_TRUE(w.run_until([&] { return have_forgotten() == 2; }));
  EXPECT_THAT(members_at("b"), ElementsAre("a", "b"));
}

TEST_F(CoreMembers, one_that_knows_no_members_space_is_waited_for_until_it_does) {
  start_star(2);
  w.add("old", {"a"}, [&](CoreOptions& o) { adjust(o); });
  ASSERT_TRUE(w.converge());
  erase_middle();
  w.run_for(minutes(10));
  EXPECT_THAT(members_at("b"), ElementsAre("a", "b", "old"));
  EXPECT_EQ(have_forgotten(), 0u) << "who dials it is not known";
  w.machine("old").spaces.emplace_back(members_space, true);
  restart("old");
  EXPECT_TRUE(all_forget());
}

TEST_F(CoreMembers, those_of_a_store_that_knew_none_have_a_week_to_show_also_over_restarts) {
  forget_after = hours(1);
  start_star(2);
  ASSERT_TRUE(w.core("a").recall_members({"b"}, w.now_of("a")).ok());
  erase_middle();
  w.run_for(hours(24));
  restart("a");
  w.run_for(hours(5 * 24));
  EXPECT_EQ(have_forgotten(), 0u);
  EXPECT_TRUE(all_forget(hours(27)));
}

TEST_F(CoreMembers, one_that_holds_up_collection_is_named_and_loses_nothing) {
  forget_after = defaults::forget_after;
  start_star(3);
  w.put("a", "k", Value(1));
  ASSERT_TRUE(w.converge());
  w.isolate("c");
  insert("c", 3, "X");
  w.run_for(seconds(1));
  w.crash("c");
  erase_middle();
  w.write("a", [](Transaction& t) { return t.root().remove("k", Type::reg); });
  w.run_for(hours(9 * 24));
  for (const char* name : {"a", "b"}) {
    EXPECT_THAT(told(name, Notice::Kind::member_dead),
                HasSubstr("c: it has blocked garbage collection"));
    EXPECT_EQ(w.document(name).touch_count(), 0u) << name;
  }
  w.heal();
  w.start("c");
  expect_everywhere("aXf");
  EXPECT_FALSE(w.document("c").root().reg("k").get());
}

TEST_F(CoreMembers, more_dial_in_at_once_than_there_may_be_strangers) {
  start_star(1);
  w.machine("a").options.strangers_max = 2;
  restart("a");
  for (int i = 0; i < 12; ++i) join("n" + std::to_string(i), "a");
  expect_everywhere("abcdef");
  EXPECT_EQ(w.core("a").heard("s").size(), 12u);
}

TEST_F(CoreMembers, entries_of_processes_that_began_anew_do_not_pile_up) {
  start_star(3);
  for (int i = 0; i < 40; ++i) {
    replace("c");
    w.run_for(minutes(1));
  }
  const Document& members = w.document("a", members_space);
  EXPECT_LE(members.clock().size(), 5u);
  EXPECT_LE(members.root().reg("a").siblings().size(), 2u);
}

TEST_F(CoreMembers, the_dead_are_taken_out_in_time_by_a_majority_alone) {
  overlay->remove_dead_after = minutes(30);
  forget_after = hours(2);
  start_overlay(5);
  for (const char* few : {"d", "e"}) {
    for (const char* many : {"a", "b", "c"}) w.cut(few, many);
  }
  w.run_for(minutes(29));
  EXPECT_EQ(members_at("b").size(), 5u);
  w.run_for(minutes(20));
  EXPECT_THAT(members_at("b"), ElementsAre("a", "b", "c"));
  EXPECT_EQ(members_at("d").size(), 5u);
  w.heal();
  EXPECT_TRUE(w.run_until([&] { return members_at("b").size() == 5; }));
}

TEST_F(CoreMembers, no_island_stays_behind_when_members_leave) {
  overlay->neighbours = 1;
  start_overlay(26);
  for (char gone = 'b'; gone < 'p'; ++gone) {
    w.crash({gone});
    w.run_for(minutes(5));
    w.put("z", "k", Value(std::string{gone}));
    ASSERT_TRUE(w.converge()) << gone;
  }
}

TEST_F(CoreMembers, a_seed_that_never_answers_stays_in_the_status) {
  join("b", "nobody");
  for (int i = 0; i < 60; ++i) {
    w.run_for(seconds(1));
    ASSERT_EQ(w.core("b").status("s", w.now_of("b")).peers.size(), 1u) << i;
  }
}

TEST_F(CoreMembers, two_of_one_name_on_two_disks_are_both_told_and_keep_their_ids) {
  std::uint64_t disks = 0;
  const auto called = [&](const char* name) {
    return [&disks, name](CoreOptions& o) {
      o.name = name;
      o.badge = Badge{++disks, 1};
    };
  };
  w.add("a", {}, called("a"));
  w.add("b", {"a"}, called("b"));
  w.add("twin", {"a"}, called("b"));
  w.run_for(minutes(2));
  for (const char* name : {"b", "twin"}) {
    EXPECT_THAT(told(name, Notice::Kind::name_doubled), HasSubstr("under this node's name"))
        << name;
    EXPECT_EQ(told(name, Notice::Kind::disk_copied), "") << name;
  }
}

TEST_F(CoreMembers, one_whose_entry_a_double_overwrites_says_so_and_slows_down) {
  start_overlay(2);
  const std::uint64_t before = w.core("b").counters().events_committed;
  for (int i = 0; i < 50; ++i) {
    w.put("a", "b", Value("tcp://double:7000"), members_space);
    w.run_for(seconds(1));
  }
  EXPECT_THAT(told("b", Notice::Kind::name_doubled), HasSubstr("tcp://double:7000"));
  EXPECT_LT(w.core("b").counters().events_committed - before, 6u);
  EXPECT_TRUE(w.run_until([&] { return w.core("a").members()[1].endpoint.empty(); }));
}

}  // namespace core_members_test
}  // namespace rejoin::node::worlds
