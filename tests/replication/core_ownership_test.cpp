// Which node may make exclusive writes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "core_world.h"

namespace rejoin::node::worlds {
namespace core_ownership_test {

using std::chrono::seconds;
using testing::HasSubstr;

class CoreOwnership : public testing::Test {
 protected:
  void start_mesh(bool is_durable = true) {
    w.add_mesh(names, {}, {{members_space, true}, {"s", is_durable}});
    w.run_for(seconds(3));
  }
  SpacePin want(const std::string& name) {
    SpacePin turn = w.core(name).want_ownership("s", w.now_of(name)).value();
    w.drain(name);
    return turn;
  }
  void end_turn(const std::string& name, SpacePin& turn) {
    turn.reset();
    w.core(name).end_turn("s", w.now_of(name));
    w.drain(name);
  }
  bool owns(const std::string& name) {
    const std::optional<Status> answer = w.core(name).owns("s");
    return answer && answer->ok();
  }
  Status answer(const std::string& name) {
    EXPECT_TRUE(w.run_until([&] { return w.core(name).owns("s").has_value(); }));
    return w.core(name).owns("s").value_or(make_error(ErrorCode::timeout, "no answer"));
  }
  // An exclusive write, which must see all earlier ones.
  Status draw(const std::string& name) {
    SpacePin turn = want(name);
    const Status owned = answer(name);
    if (owned) {
      EXPECT_EQ(w.document(name).root().reg("n").get().value_or(Value(0)), Value(drawn)) << name;
      w.put(name, "n", Value(++drawn));
    }
    end_turn(name, turn);
    return owned;
  }
  void stop(const std::string& name) {
    ASSERT_TRUE(w.run_until([&] {
      const bool is_done = w.core(name).hand_over(w.now_of(name)).peers.empty();
      w.drain(name);
      return is_done;
    }));
    w.crash(name);
  }

  const std::vector<std::string> names{"a", "b", "c"};
  World w{1};
  std::int64_t drawn = 0;
};

TEST_F(CoreOwnership, a_node_without_peers_owns_without_a_record) {
  w.add("a", {}, {}, {{members_space, true}, {"s", true}});
  const SpacePin turn = want("a");
  EXPECT_TRUE(owns("a"));
  EXPECT_TRUE(w.document("a").clock().empty());
}

TEST_F(CoreOwnership, moves_to_where_it_is_used_and_stays_there_without_writes) {
  start_mesh();
  for (const char* name : {"a", "b", "c", "b"}) ASSERT_TRUE(draw(name));
  ASSERT_TRUE(w.converge());
  const Clock before = w.document("b").clock();
  w.run_for(seconds(30));
  EXPECT_TRUE(owns("b"));
  EXPECT_FALSE(owns("a") || owns("c"));
  EXPECT_EQ(w.document("b").clock(), before);
  EXPECT_EQ(w.document("b").root().children().size(), 1U) << "the record is hidden";
}

TEST_F(CoreOwnership, nodes_that_keep_asking_take_turns) {
  start_mesh();
  std::map<std::string, SpacePin> turns;
  std::map<std::string, int> served;
  for (const std::string& name : names) turns[name] = want(name);
  for (int round = 0; round < 90; ++round) {
    const auto is_owner = [&](const std::string& name) { return owns(name); };
    ASSERT_TRUE(w.run_until([&] { return std::ranges::any_of(names, is_owner); }));
    ASSERT_EQ(std::ranges::count_if(names, is_owner), 1);
    const std::string owner = *std::ranges::find_if(names, is_owner);
    ++served[owner];
    w.run_for(milliseconds(20));
    end_turn(owner, turns[owner]);
    turns[owner] = want(owner);
  }
  for (const std::string& name : names) EXPECT_NEAR(served[name], 30, 1) << name;
}

TEST_F(CoreOwnership, a_write_waits_for_a_silent_owner_once) {
  start_mesh();
  ASSERT_TRUE(draw("a"));
  ASSERT_TRUE(w.converge());
  w.isolate("a");
  const microseconds cut_at = w.now;
  EXPECT_THAT(draw("b").error().message, HasSubstr("'a' has not answered"));
  EXPECT_EQ(w.now - cut_at, defaults::exclusive_wait);
  EXPECT_FALSE(draw("b"));
  EXPECT_EQ(w.now - cut_at, defaults::exclusive_wait);
  w.run_for(seconds(10));
  const microseconds known_at = w.now;
  EXPECT_THAT(draw("c").error().message, HasSubstr("'a' is unreachable"));
  EXPECT_EQ(w.now, known_at);
  EXPECT_TRUE(draw("a"));
  w.heal();
  w.run_for(seconds(3));
  EXPECT_TRUE(draw("c"));
}

TEST_F(CoreOwnership, a_restarted_owner_resumes_without_its_peers) {
  start_mesh();
  ASSERT_TRUE(draw("a"));
  ASSERT_TRUE(w.converge());
  w.isolate("a");
  w.crash("a");
  w.start("a");
  EXPECT_TRUE(draw("a"));
}

TEST_F(CoreOwnership, an_ephemeral_space_is_not_resumed_without_all_members) {
  start_mesh(false);
  for (const std::string& name : names) {
    ASSERT_TRUE(draw(name));
    ASSERT_TRUE(w.converge());
    w.isolate(name);
    w.crash(name);
    w.start(name);
    EXPECT_FALSE(draw(name));
    w.heal();
    w.run_for(seconds(10));
    EXPECT_TRUE(draw(name));
  }
}

TEST_F(CoreOwnership, a_rolling_restart_refuses_nothing_and_keeps_one_seat_for_each_member) {
  start_mesh();
  for (std::size_t round = 0; round < 9; ++round) {
    const std::string& name = names[round % 3];
    ASSERT_TRUE(draw(name));
    stop(name);
    EXPECT_TRUE(draw(names[(round + 1) % 3]));
    w.start(name);
    EXPECT_TRUE(draw(name));
    w.run_for(seconds(5));
  }
  EXPECT_EQ(w.document("a", members_space).root().map("rejoin.seats").children().size(), 3U);
}

TEST_F(CoreOwnership, a_node_that_returns_in_a_partition_does_not_take_back_what_it_passed_on) {
  start_mesh();
  ASSERT_TRUE(draw("a"));
  stop("a");
  ASSERT_TRUE(draw("b"));
  w.isolate("a");
  w.start("a");
  EXPECT_FALSE(draw("a"));
}

TEST_F(CoreOwnership, the_first_owner_is_a_node_that_has_the_space) {
  w.add_mesh(names, {}, {{members_space, true}});
  w.run_for(seconds(3));
  for (const std::string& name : names) {
    ASSERT_TRUE(w.core(name).open_space("s", {}, w.now_of(name)));
    w.drain(name);
    w.run_for(seconds(3));
    EXPECT_TRUE(draw(name));
  }
}

TEST_F(CoreOwnership, nodes_that_open_a_space_together_do_not_both_take_it) {
  w.check_gate = false;  // it knows no state between a report and a claim of the same input
  w.add_mesh(names, {}, {{members_space, true}});
  w.run_for(seconds(3));
  for (int number = 0; number < 40; ++number) {
    const std::string space = "s" + std::to_string(number);
    std::vector<SpacePin> turns;
    for (const std::string& name : names) {
      ASSERT_TRUE(w.core(name).open_space(space, {}, w.now_of(name)));
      turns.push_back(w.core(name).want_ownership(space, w.now_of(name)).value());
      w.drain(name);
      w.run_for(microseconds(w.dice.below(40'000)));
    }
    w.run_for(seconds(3));
    EXPECT_EQ(std::ranges::count_if(names,
                                    [&](const std::string& name) {
                                      const std::optional<Status> owned = w.core(name).owns(space);
                                      return owned && owned->ok();
                                    }),
              1);
  }
  for (const std::string& name : names) EXPECT_EQ(w.core(name).counters().owners_met, 0U);
}

TEST_F(CoreOwnership, an_evicted_owner_is_replaced) {
  start_mesh();
  ASSERT_TRUE(draw("a"));
  ASSERT_TRUE(w.converge());
  w.crash("a");
  ASSERT_TRUE(w.core("b").remove_member("a", "operator", w.now_of("b")));
  w.drain("b");
  w.run_for(seconds(1));
  EXPECT_TRUE(draw("c"));
}

TEST_F(CoreOwnership, a_reclaimed_owner_that_returns_is_counted_and_one_owner_stays) {
  start_mesh();
  ASSERT_TRUE(draw("a"));
  ASSERT_TRUE(w.converge());
  EXPECT_THAT(w.core("b").reclaim_ownership("s", w.now_of("b")).error().message,
              HasSubstr("is running"));
  for (const char* name : {"a", "c"}) w.cut("b", name);
  w.run_for(seconds(10));
  ASSERT_TRUE(w.core("b").reclaim_ownership("s", w.now_of("b")));
  w.drain("b");
  ASSERT_TRUE(draw("c"));
  ASSERT_TRUE(owns("b") && owns("c"));
  w.heal();
  w.run_for(seconds(10));
  EXPECT_NE(owns("b"), owns("c"));
  EXPECT_GE(w.core("b").counters().owners_met + w.core("c").counters().owners_met, 1U);
}

}  // namespace core_ownership_test
}  // namespace rejoin::node::worlds
