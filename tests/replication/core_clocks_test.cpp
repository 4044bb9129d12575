// Wall clocks that were wrong: whose they are, and that they stop mattering once they are right.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "core_world.h"

namespace rejoin::node::worlds {
namespace core_clocks_test {

using std::chrono::seconds;
using ::testing::HasSubstr;

constexpr std::int64_t four_years_ms = 4ll * 365 * 24 * 3600 * 1000;

Adjust with_badge() {
  return [](CoreOptions& options) {
    options.badge = Badge{hash_bytes(options.name).low, 1, false};
  };
}

std::vector<std::string> wrong_clocks(World& w, const std::string& at) {
  std::vector<std::string> sentences;
  for (const ClockFlaw& flaw : w.core(at).wrong_clocks(w.now_of(at))) {
    sentences.push_back(flaw.what);
  }
  return sentences;
}

Value title(World& w, const std::string& at) { return *w.document(at).root().reg("title").get(); }

std::size_t noticed(World& w, const std::string& at, Notice::Kind kind) {
  return static_cast<std::size_t>(std::ranges::count(w.machine(at).notices, kind, &Notice::kind));
}

// After its clock was right again, the later of two writes counts, whoever made it.
void expect_right_times(World& w) {
  ASSERT_TRUE(w.converge());
  w.isolate("b");
  w.put("b", "title", "b, first");
  w.run_for(seconds(1));
  w.put("a", "title", "a, a second later");
  w.heal();
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(title(w, "a"), Value("a, a second later"));
  EXPECT_EQ(title(w, "b"), Value("a, a second later"));
  w.check_everything();
}

TEST(CoreClocks, a_clock_that_was_ahead_and_is_repaired_stops_mattering) {
  for (const bool restarts : {false, true}) {
    World w(1);
    w.machines["b"].clock_skew_millis = four_years_ms;
    w.add_mesh({"a", "b"}, with_badge());
    w.run_for(seconds(2));
    w.put("b", "title", "draft");
    ASSERT_TRUE(w.converge());
    w.put("a", "title", "final");  // it saw the one from the future
    ASSERT_TRUE(w.converge());
    EXPECT_EQ(title(w, "b"), Value("final"));
    w.run_for(seconds(3));
    w.machine("b").clock_skew_millis = 0;
    if (restarts) {
      w.crash("b");
      w.start("b");
    }
    w.run_for(seconds(3));
    expect_right_times(w);
  }
}

TEST(CoreClocks, a_clock_that_falls_behind_does_not_make_writes_old) {
  World w(2);
  w.add_mesh({"a", "b"}, with_badge());
  w.put("a", "title", "one");
  w.put("b", "x", 1);
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(3));
  w.crash("b");
  w.machine("b").clock_skew_millis = -four_years_ms;  // no battery, and no time server yet
  w.start("b");
  w.isolate("b");
  w.put("a", "title", "two");
  w.run_for(seconds(5));
  const Committed late = w.put("b", "title", "three");
  EXPECT_GT(late.event->time().millis() + 10'000, w.now_of("a").wall_millis);
}

TEST(CoreWrongClocks, all_name_the_one_that_is_wrong_until_it_is_right) {
  World w(3);
  w.machines["b"].clock_skew_millis = four_years_ms;
  w.add_mesh({"a", "b", "c"}, with_badge());
  w.run_for(seconds(3));
  const std::vector<std::string> sentence{"the clock of b is 1460 days ahead of those of a, c"};
  for (const std::string at : {"a", "b", "c"}) {
    EXPECT_EQ(wrong_clocks(w, at), sentence) << at;
    EXPECT_EQ(noticed(w, at, Notice::Kind::clock_ahead), 1u) << at;
  }
  for (const PeerStatus& peer : w.core("a").status("s", w.now_of("a")).peers) {
    EXPECT_EQ(peer.trouble, peer.name == "b" ? sentence[0] : "");
  }
  w.machine("b").clock_skew_millis = 0;
  w.run_for(seconds(5));
  for (const std::string at : {"a", "b", "c"}) {
    EXPECT_TRUE(wrong_clocks(w, at).empty()) << at;
    EXPECT_EQ(noticed(w, at, Notice::Kind::clock_right), 1u) << at;
  }
  // One that jumps while it runs is noticed as well.
  w.machine("c").clock_skew_millis = -4'000'000;
  w.run_for(seconds(5));
  for (const std::string at : {"a", "b", "c"}) {
    EXPECT_EQ(wrong_clocks(w, at),
              std::vector<std::string>{"the clock of c is 4000 s behind those of a, b"});
  }
}

TEST(CoreWrongClocks, an_old_event_does_not_confirm_a_clock_that_peers_contradict) {
  for (const bool has_majority : {true, false}) {
    World w(5);
    w.add_mesh({"a", "b", "c"}, [](CoreOptions& options) {
      with_badge()(options);
      options.clock_ahead_max = seconds(1);
    });
    w.run_for(seconds(3));
    if (!has_majority) w.isolate("c");
    w.run_for(seconds(30));
    w.put("a", "title", "old");
    w.run_for(seconds(3));
    const HybridTime before = w.put("b", "title", "one").event->time();
    w.machine("b").clock_skew_millis = -3000;  // back to the time of a's write
    EXPECT_GT(w.put("b", "title", "two").event->time(), before) << "majority: " << has_majority;
  }
}

TEST(CoreWrongClocks, timestamps_increase_when_two_tolerated_skews_add_up) {
  for (const bool restarts : {false, true}) {
    World w(1);
    w.machines["a"].clock_skew_millis = 55'000;
    w.add_mesh({"a", "b", "c"}, with_badge());
    w.run_for(seconds(3));
    const HybridTime before = w.put("b", "title", "one").event->time();
    w.put("a", "x", 1);  // b adopts this timestamp
    ASSERT_TRUE(w.converge());
    if (restarts) w.put("b", "x", 2);  // and stores it
    w.run_for(seconds(1));
    w.machine("b").clock_skew_millis = -55'000;
    if (restarts) {
      w.crash("b");
      w.start("b");
    }
    w.run_for(seconds(3));
    EXPECT_GT(w.put("b", "title", "two").event->time(), before) << "restarts: " << restarts;
  }
}

TEST(CoreWrongClocks, timestamps_increase_after_a_crash_before_the_first_write_of_a_new_id) {
  World w(1);
  w.add("a", {});
  const EventPtr before = w.put("a", "title", "one").event;
  w.run_for(seconds(1));
  w.crash("a");
  w.start("a");
  w.write("a", [](Transaction&) { return Status(); });
  w.run_for(seconds(1));
  ASSERT_NE(w.machine("a").disk.load().at(0).replica, before->writer());

  w.crash("a");
  w.machine("a").clock_skew_millis = -10'000;
  w.start("a");
  EXPECT_GT(w.put("a", "title", "two").event->time(), before->time());
}

TEST(CoreWrongClocks, timestamps_are_reset_from_beyond_twice_the_tolerated_skew) {
  World w(1);
  w.machines["b"].clock_skew_millis = 130'000;
  w.add_mesh({"a", "b"}, with_badge());
  w.run_for(seconds(3));
  w.put("b", "title", "draft");
  w.machine("b").clock_skew_millis = 0;
  w.run_for(seconds(3));
  expect_right_times(w);
}

TEST(CoreWrongClocks, of_two_nobody_can_tell_which_is_right_and_both_say_the_same) {
  World w(4);
  w.machines["b"].clock_skew_millis = 3'600'000;
  w.add_mesh({"a", "b"}, with_badge());
  w.run_for(seconds(3));
  for (const std::string at : {"a", "b"}) {
    const auto flaws = w.core(at).wrong_clocks(w.now_of(at));
    ASSERT_EQ(flaws.size(), 1u);
    EXPECT_FALSE(flaws[0].is_certain);
    EXPECT_EQ(flaws[0].what,
              "the clock of b is 3600 s ahead of that of a; one of the two is wrong");
  }
}

}  // namespace core_clocks_test
}  // namespace rejoin::node::worlds
