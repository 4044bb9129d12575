// Clock exchange: what idle peers say, how one that was away catches up, and with how much.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "core_world.h"

namespace rejoin::node::worlds {
namespace core_exchange_test {

using std::chrono::seconds;
using ::testing::ElementsAre;

// ---- Idle ----

TEST(CoreExchange, idle_peers_exchange_the_same_few_hundred_bytes_whatever_their_state) {
  std::vector<std::uint64_t> totals;
  for (const int keys : {1, 5000}) {
    World w(1);
    w.add_mesh({"a", "b"});
    w.check_gate = false;
    w.run_for(seconds(1));
    fill(w, "a", keys);
    ASSERT_TRUE(w.converge());
    w.run_for(seconds(10));
    w.forget_traffic();
    w.run_for(seconds(100));
    for (const auto& [what, count] : w.messages_sent) {
      EXPECT_EQ(what.second, "summary") << what.first << " sent " << count;
    }
    totals.push_back(w.sent_total());
  }
  EXPECT_EQ(totals[0], totals[1]);
  EXPECT_LE(totals[0], 100u * 300);  // both directions together, a second
}

TEST(CoreExchange, ten_thousand_spaces_cost_idle_peers_no_more_than_one) {
  World w(1);
  w.check_gate = false;
  SpaceList spaces;
  for (int i = 0; i < 10'000; ++i) spaces.emplace_back("space " + std::to_string(i), false);
  w.add_mesh({"a", "b"}, {}, spaces);
  for (int i = 0; i < 10'000; i += 100) w.put("a", "x", i, "space " + std::to_string(i));
  w.run_for(seconds(10));
  w.forget_traffic();
  w.run_for(seconds(100));
  for (const auto& [what, count] : w.messages_sent) {
    EXPECT_EQ(what.second, "summary") << what.first << " sent " << count;
  }
  EXPECT_LE(w.sent_total(), 100u * 300);  // both directions together, a second
  for (int i = 0; i < 10'000; i += 100) ASSERT_TRUE(w.converged("space " + std::to_string(i)));
}

TEST(CoreExchange, a_node_learns_what_its_peer_stores_while_other_spaces_keep_differing) {
  World w(1);
  w.add_mesh({"a", "b"}, {}, {{"s", true}, {"busy", true}});
  w.run_for(seconds(5));
  // The summaries never match, and `a` is the first to see equal digests of `s`.
  bool is_silent = true;
  w.tap = [&](const std::string& from, const Send& send) {
    if (std::string_view(send.kind) == "digests") return !is_silent || from != "a";
    return send.bytes.find("busy") == std::string::npos;
  };
  w.put("a", "x", 1, "busy");
  w.put("a", "x", 1);
  w.run_for(seconds(2));
  is_silent = false;
  w.run_for(seconds(6));
  const SpaceStatus status = w.core("b").status("s", w.now_of("b"));
  EXPECT_FALSE(status.clock.empty());
  EXPECT_EQ(status.peers.at(0).durable, status.clock);
}

TEST(CoreExchange, spaces_that_only_one_side_has_cost_nothing_when_idle) {
  World w(2);
  w.add("a", {"b"}, {}, {{"s", true}, {"only here", true}, {"ephemeral", false}});
  w.add("b", {"a"}, {}, {{"s", true}, {"only there", true}});
  w.put("a", "x", 1, "only here");
  w.put("a", "x", 1, "ephemeral");
  w.put("b", "x", 1, "only there");
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(10));
  w.forget_traffic();
  w.run_for(seconds(20));
  for (const auto& [what, count] : w.messages_sent) EXPECT_EQ(what.second, "summary");

  // Opened later, it is found.
  ASSERT_TRUE(w.core("b").open_space("only here", SpaceOptions{}, w.now_of("b")).ok());
  w.machine("b").spaces.emplace_back("only here", true);
  w.drain("b");
  ASSERT_TRUE(w.converge("only here", seconds(3)));
  EXPECT_EQ(w.document("b", "only here").root().reg("x").get()->as_integer(), 1);
  w.put("a", "x", 2, "only here");
  ASSERT_TRUE(w.converge("only here", milliseconds(100)));
}

TEST(CoreExchange, of_many_spaces_only_those_that_differ_are_compared) {
  World w(3);
  SpaceList spaces;
  for (int i = 0; i < 500; ++i) spaces.emplace_back("space " + std::to_string(i), true);
  w.check_gate = false;
  w.add_mesh({"a", "b"}, {}, spaces);
  w.run_for(seconds(5));
  w.cut("a", "b");
  w.put("a", "x", 1, "space 7");
  w.run_for(seconds(1));
  w.heal();
  w.forget_traffic();
  ASSERT_TRUE(w.converge("space 7"));
  w.run_for(seconds(5));
  EXPECT_LT(w.sent_total(), 6000u);
}

TEST(CoreExchange, silent_peer_costs_a_few_bytes_and_no_memory) {
  World w(4);
  w.check_gate = false;
  w.add_mesh({"a", "b"}, [](CoreOptions& o) { o.recent_bytes_max = 100'000; });
  w.run_for(seconds(2));
  w.isolate("b");
  w.run_for(seconds(10));
  w.forget_traffic();
  for (int i = 0; i < 5000; ++i) {
    w.put("a", "k", text(w.dice, 100));
    w.run_for(milliseconds(2));
  }
  EXPECT_LT(w.sent_total(), 4000u);
  EXPECT_EQ(w.core("a").buffered_bytes(), 0u);
  w.check_everything();
  w.heal();
  ASSERT_TRUE(w.converge());
}

// ---- Which way ----

TEST(CoreExchange, few_missing_events_are_sent_as_events) {
  World w(5);
  w.check_gate = false;
  w.add_mesh({"a", "b"});
  w.run_for(seconds(1));
  fill(w, "a", 1000);
  ASSERT_TRUE(w.converge());
  w.cut("a", "b");
  for (int i = 0; i < 5; ++i) w.put("a", "x" + std::to_string(i), i);
  w.run_for(seconds(2));
  w.heal();
  w.forget_traffic();
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(w.core("a").counters().event_catchups_sent, 1u);
  EXPECT_EQ(w.core("a").counters().deltas_sent, 0u);
  EXPECT_LT(w.sent_total(), 4000u);
}

TEST(CoreExchange, cell_written_100000_times_crosses_the_link_once) {
  World w(6);
  w.check_gate = false;
  w.add_mesh({"a", "b"});
  w.run_for(seconds(1));
  fill(w, "a", 1000);
  ASSERT_TRUE(w.converge());
  w.cut("a", "b");
  for (int i = 0; i < 100'000; ++i) {
    ASSERT_TRUE(w.core("a")
                    .transact(
                        "s", "", "", [&](Transaction& t) { return t.root().reg("hot").set(i); },
                        w.now_of("a"))
                    .ok());
    if (i % 1000 == 0) w.run_for(milliseconds(1));
  }
  w.drain("a");
  w.run_for(seconds(1));
  w.heal();
  w.forget_traffic();
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(w.document("b").root().reg("hot").get()->as_integer(), 99'999);
  EXPECT_EQ(w.core("a").counters().deltas_sent, 1u);
  EXPECT_LT(w.sent_total(), 4000u);
  w.check_everything();
}

TEST(CoreExchange, events_that_are_no_longer_in_memory_are_sent_as_cells) {
  World w(7);
  w.check_gate = false;
  w.add_mesh({"a", "b"}, [](CoreOptions& o) { o.recent_bytes_max = 5'000; });
  w.run_for(seconds(1));
  w.cut("a", "b");
  fill(w, "a", 2000);
  w.run_for(seconds(1));
  w.heal();
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(w.core("a").counters().deltas_sent, 1u);
  w.check_everything();
}

TEST(CoreExchange, many_missing_events_come_in_portions) {
  World w(8);
  w.check_gate = false;
  w.add_mesh({"a", "b"}, [](CoreOptions& o) { o.catchup_bytes_max = 20'000; });
  w.run_for(seconds(1));
  w.cut("a", "b");
  // Events that are cheaper than the cells they touch: each removes most of what it sees.
  for (int i = 0; i < 200; ++i) w.put("a", "k" + std::to_string(i), text(w.dice, 2000));
  w.run_for(seconds(1));
  std::uint64_t largest_burst = 0, burst = 0;
  w.tap = [&](const std::string& from, const Send& send) {
    if (from == "a" && std::string(send.kind) == "events") burst += send.bytes.size();
    if (from == "b") {
      largest_burst = std::max(largest_burst, burst);
      burst = 0;
    }
    return true;
  };
  w.heal();
  ASSERT_TRUE(w.converge());
  if (w.core("a").counters().deltas_sent == 0) {
    EXPECT_GT(w.core("a").counters().event_catchups_sent, 10u);
    EXPECT_LT(largest_burst, 50'000u);
  }
  w.check_everything();
}

TEST(CoreExchange, newcomer_gets_one_copy_although_two_peers_could_send_it) {
  World w(9);
  w.check_gate = false;
  w.add_mesh({"a", "b", "c"}, [](CoreOptions& o) {
    o.recent_bytes_max = 10'000;
    o.chunk_bytes = 20'000;
  });
  w.run_for(seconds(1));
  w.isolate("c");
  fill(w, "a", 10'000, "k", 50);
  w.run_for(seconds(5));
  const std::uint64_t size = w.document("a").delta_since(Clock{}).encoded().size();
  ASSERT_GT(size, 200'000u);
  w.forget_traffic();
  w.heal();
  ASSERT_TRUE(w.run_until([&] { return w.converged(); }));
  EXPECT_LT(of_kind(w, "chunk") + of_kind(w, "events"), size * 5 / 4);
}

// ---- Transfers ----

struct Interruption {
  const char* name;
  std::function<void(World&)> begin;
  std::function<void(World&)> end;
  bool resumes;  // without sending everything again
};

class CoreTransfer : public ::testing::TestWithParam<Interruption> {};

TEST_P(CoreTransfer, interrupted_at_any_chunk_it_ends_all_the_same) {
  constexpr std::size_t chunk = 2'000;
  for (int at = 1;; ++at) {
    SCOPED_TRACE("interrupted at chunk " + std::to_string(at));
    World w(static_cast<std::uint64_t>(at));
    w.check_gate = false;
    w.add_mesh({"a", "b"}, [](CoreOptions& o) {
      o.recent_bytes_max = 1'000;
      o.chunk_bytes = chunk;
      o.chunk_window = 2;
    });
    w.run_for(seconds(1));
    w.cut("a", "b");
    fill(w, "a", 1500);
    fill(w, "b", 3, "b");
    w.run_for(seconds(1));
    const std::uint64_t size = w.document("a").delta_since(Clock{}).encoded().size();
    ASSERT_GT(size, 4 * chunk);
    w.heal();
    int seen = 0;
    bool interrupt = false;
    w.tap = [&](const std::string& from, const Send& send) {
      if (from == "a" && std::string(send.kind) == "chunk" && ++seen == at) interrupt = true;
      return true;
    };
    const bool done = w.run_until([&] { return interrupt || w.converged(); });
    ASSERT_TRUE(done);
    if (!interrupt) break;  // there are no more chunks than that
    GetParam().begin(w);
    w.run_for(seconds(8));
    GetParam().end(w);
    ASSERT_TRUE(w.converge());
    w.check_everything();
    if (GetParam().resumes) {
      EXPECT_LT(of_kind(w, "chunk"), size + size / 10 + 8 * chunk);
    }
    ASSERT_FALSE(HasFailure());
  }
}

INSTANTIATE_TEST_SUITE_P(
    Kinds, CoreTransfer,
    ::testing::Values(
        Interruption{"link", [](World& w) { w.cut("a", "b"); }, [](World& w) { w.heal(); }, true},
        Interruption{"sender", [](World& w) { w.crash("a"); }, [](World& w) { w.start("a"); },
                     false},
        Interruption{"receiver", [](World& w) { w.crash("b"); }, [](World& w) { w.start("b"); },
                     false},
        Interruption{"write", [](World& w) { w.put("a", "during", 1); }, [](World&) {}, true},
        Interruption{"disk", [](World& w) { w.machine("b").disk_fails = true; },
                     [](World& w) { w.machine("b").disk_fails = false; }, true}),
    [](const auto& kind) { return std::string(kind.param.name); });

TEST(CoreExchange, transfer_survives_a_bad_link) {
  World w(10);
  w.check_gate = false;
  w.network.loss = 0.1;
  w.network.duplication = 0.1;
  w.add_mesh({"a", "b"}, [](CoreOptions& o) {
    o.recent_bytes_max = 1'000;
    o.chunk_bytes = 5'000;
  });
  w.cut("a", "b");
  fill(w, "a", 10'000);
  w.run_for(seconds(1));
  w.heal();
  ASSERT_TRUE(w.converge("s", seconds(60)));
  EXPECT_EQ(w.core("b").counters().deltas_joined, 1u);
}

TEST(CoreExchange, events_pushed_during_a_transfer_are_applied_after_it) {
  World w(11);
  w.check_gate = false;
  w.add_mesh({"a", "b"}, [](CoreOptions& o) {
    o.recent_bytes_max = 50'000;
    o.chunk_bytes = 1'000;
    o.chunk_window = 1;
  });
  w.cut("a", "b");
  fill(w, "a", 5'000);
  w.run_for(seconds(1));
  w.heal();
  int chunks = 0;
  w.tap = [&](const std::string&, const Send& send) {
    chunks += std::string(send.kind) == "chunk";
    return true;
  };
  ASSERT_TRUE(w.run_until([&] { return chunks > 3; }));
  for (int i = 0; i < 50; ++i) {
    w.put("a", "during", i);
    w.run_for(milliseconds(1));
  }
  ASSERT_FALSE(w.converged());
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(w.core("a").counters().deltas_sent, 1u);
  EXPECT_EQ(w.document("b").root().reg("during").get()->as_integer(), 49);
}

// ---- Forgetting removals ----

// A removal that wins over additions is an entry of its cell, and no touch.
TEST(CoreExchange, removals_that_leave_no_touch_are_forgotten_too) {
  World w(12);
  w.add_mesh({"a", "b"});
  w.run_for(seconds(1));
  for (int i = 0; i < 10; ++i) {
    w.write("a",
            [&](Transaction& t) { return t.root().set("s", Type::remove_wins_set).add(Value(i)); });
    w.write("a", [&](Transaction& t) {
      return t.root().set("s", Type::remove_wins_set).remove(Value(i));
    });
  }
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(20));
  for (const char* name : {"a", "b"}) {
    EXPECT_EQ(w.document(name).cell_hashes(0).size(), 0u) << name;
  }
  w.check_everything();
}

TEST(CoreExchange, removals_are_forgotten_when_every_member_keeps_them) {
  World w(12);
  w.add_mesh({"a", "b", "c"});
  w.run_for(seconds(1));
  fill(w, "a", 100);
  ASSERT_TRUE(w.converge());
  w.isolate("c");
  for (int i = 0; i < 100; ++i) {
    w.write("b",
            [&](Transaction& t) { return t.root().remove("k" + std::to_string(i), Type::reg); });
  }
  w.run_for(seconds(20));
  EXPECT_GT(w.document("a").touch_count(), 0u);  // c has not seen them
  w.heal();
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(5));
  for (const char* name : {"a", "b", "c"}) {
    EXPECT_EQ(w.document(name).touch_count(), 0u) << name;
    EXPECT_EQ(w.document(name).cell_count(), 0u) << name;
  }
  w.check_everything();
}

TEST(CoreExchange, member_that_crashes_before_it_kept_a_removal_does_not_bring_the_thing_back) {
  World w(13);
  w.add_mesh({"a", "b"});
  w.run_for(seconds(1));
  w.put("a", "x", 1);
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(2));
  w.machine("b").disk_hangs = true;
  w.write("a", [](Transaction& t) { return t.root().remove("x", Type::reg); });
  w.run_for(seconds(4));
  EXPECT_FALSE(w.document("b").root().reg("x").exists());
  w.crash("b");
  w.machine("b").disk_hangs = false;
  w.run_for(seconds(10));
  w.start("b");
  EXPECT_TRUE(w.document("b").root().reg("x").exists());
  ASSERT_TRUE(w.converge());
  EXPECT_FALSE(w.document("b").root().reg("x").exists());
  EXPECT_FALSE(w.document("a").root().reg("x").exists());
  w.check_everything();
}

// A removal that wins is remembered until no member can add without having seen it: b has applied
// it, but not kept it.
TEST(CoreExchange, addition_by_a_member_that_crashed_before_it_kept_the_removal_does_not_count) {
  World w(13);
  w.add_mesh({"a", "b"});
  w.run_for(seconds(1));
  const auto add = [](Transaction& t) { return t.root().set("s", Type::remove_wins_set).add("x"); };
  const auto has = [&](const char* name) {
    return w.document(name).root().set("s", Type::remove_wins_set).contains("x");
  };
  w.write("a", add);
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(2));
  w.machine("b").disk_hangs = true;
  w.write("a", [](Transaction& t) { return t.root().set("s", Type::remove_wins_set).remove("x"); });
  w.run_for(seconds(4));
  EXPECT_FALSE(has("b"));
  w.crash("b");
  w.machine("b").disk_hangs = false;
  w.run_for(seconds(10));
  w.isolate("b");
  w.start("b");
  EXPECT_TRUE(has("b"));
  w.write("b", add);
  w.run_for(seconds(2));
  w.heal();
  ASSERT_TRUE(w.converge());
  EXPECT_FALSE(has("a"));
  EXPECT_FALSE(has("b"));
  w.check_everything();
}

TEST(CoreExchange, member_that_was_never_heard_keeps_removals_remembered) {
  World w(14);
  w.add("a", {"b", "c"});
  w.add("b", {"a", "c"});
  w.put("a", "x", 1);
  w.write("a", [](Transaction& t) { return t.root().remove("x", Type::reg); });
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(20));
  EXPECT_GT(w.document("a").touch_count(), 0u);
}

// ---- Forgetting elements ----

// A text of which most is removed, in pieces.
void write_and_remove(World& w, const std::string& writer) {
  w.write(writer,
          [](Transaction& t) { return t.root().text("t").insert(0, std::string(90, 'x')); });
  for (std::size_t at = 80; at > 0; at -= 8) {
    w.write(writer, [&](Transaction& t) { return t.root().text("t").remove(at - 4, 4); });
  }
}

std::uint64_t elements_forgotten(World& w, const std::string& name) {
  return w.core(name).counters().elements_forgotten;
}

void name_members(CoreOptions& o) {
  o.members = {"a", "b", "c"};
  o.forget_after = seconds(5);
}

TEST(CoreExchange, removed_elements_are_forgotten_when_all_have_kept_their_removal_long_enough) {
  World w(28);
  w.add_mesh({"a", "b", "c"}, name_members);
  w.run_for(seconds(1));
  write_and_remove(w, "a");
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(4));
  for (const char* name : {"a", "b", "c"}) EXPECT_EQ(elements_forgotten(w, name), 0u) << name;
  w.run_for(seconds(10));
  for (const char* name : {"a", "b", "c"}) {
    EXPECT_EQ(elements_forgotten(w, name), 30u) << name;  // ten gaps of four, and one stays in each
    EXPECT_FALSE(w.document(name).remembers_elements()) << name;
    EXPECT_FALSE(w.document(name).remembers_removals()) << name;
  }
  w.check_everything();
  // Then nobody looks any more.
  const auto steps = w.core("a").counters().certificate_checks;
  w.run_for(seconds(30));
  EXPECT_EQ(w.core("a").counters().certificate_checks, steps);
}

TEST(CoreExchange, elements_are_kept_where_nobody_said_who_the_members_are) {
  World w(29);
  w.add_mesh({"a", "b", "c"}, [](CoreOptions& o) { o.forget_after = seconds(1); });
  write_and_remove(w, "a");
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(30));
  for (const char* name : {"a", "b", "c"}) {
    EXPECT_EQ(elements_forgotten(w, name), 0u) << name;
    EXPECT_FALSE(w.document(name).remembers_removals()) << name;
  }
}

// What c said before it crashed says nothing of what came of it: a disk that lies gives back less.
TEST(CoreExchange, elements_are_kept_while_a_member_is_down_and_may_come_back_with_less) {
  World w(30);
  w.add_mesh({"a", "b", "c"}, name_members);
  w.run_for(seconds(1));
  write_and_remove(w, "a");
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(2));
  w.crash("c");
  w.run_for(seconds(60));
  EXPECT_EQ(elements_forgotten(w, "a"), 0u);
  w.start("c");
  ASSERT_TRUE(w.run_until([&] { return elements_forgotten(w, "a") == 30; }, seconds(20)));
  w.check_everything();
}

// b has not heard that c's process is another one, and what it says of its state does not count: it
// may still take what the one before wrote. (A census would tell it.)
TEST(CoreExchange, elements_are_kept_until_a_stability_round_completes) {
  World w(31);
  w.tap = [](const std::string&, const Send& send) { return std::string(send.kind) != "census"; };
  w.add_mesh({"a", "b", "c"}, name_members);
  w.run_for(seconds(1));
  w.cut("b", "c");
  w.run_for(seconds(1));
  w.crash("c");
  w.start("c");
  write_and_remove(w, "a");
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(60));
  for (const char* name : {"a", "b", "c"}) {
    EXPECT_EQ(elements_forgotten(w, name), 0u) << name;
    EXPECT_EQ(w.document(name).touch_count(), 0u) << name;
  }
  w.heal();
  w.tap = {};
  ASSERT_TRUE(w.run_until([&] { return elements_forgotten(w, "a") == 30; }, seconds(60)));
  w.check_everything();
}

// It would be applied when its turn comes, after b has reported what it knows together with c's
// present process.
TEST(CoreExchange, what_waits_from_a_process_that_has_ended_is_dropped) {
  World w(32);
  w.check_gate = false;
  w.add_mesh({"a", "b", "c"}, name_members);
  w.run_for(seconds(2));
  w.cut("a", "b");
  w.tap = [&](const std::string& from, const Send& send) {
    return !(from == "c" && send.to == "b" && std::string(send.kind) == "events");
  };
  w.put("c", "x", 1);
  w.run_for(milliseconds(100));
  w.tap = nullptr;
  w.put("c", "y", 2);
  const auto waiting = [&] { return w.core("b").status("s", w.now_of("b")).waiting_events; };
  ASSERT_TRUE(w.run_until([&] { return waiting() == 1; }, seconds(1)));
  w.isolate("a");
  w.crash("c");
  w.machine("c").disk = FakeDisk();
  w.start("c");
  ASSERT_TRUE(w.run_until([&] { return waiting() == 0; }, seconds(5)));
  w.heal();
  ASSERT_TRUE(w.converge());
  w.check_everything();
}

// ---- Away for longer than removals are remembered ----

// b is away while most keys are removed, some of them set again, and all of it forgotten.
void stay_away(World& w, int keys, int removed, const Adjust& adjust = {}) {
  w.check_gate = false;
  w.add_mesh({"a", "b"}, [&](CoreOptions& o) {
    o.recent_bytes_max = 1'000;
    o.member_away_after = seconds(10);
    if (adjust) adjust(o);
  });
  w.run_for(seconds(1));
  fill(w, "a", keys);
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(3));
  w.cut("a", "b");
  for (int i = 0; i < removed; ++i) {
    w.write("a", [&](Transaction& t) {
      const std::string key = "k" + std::to_string(i);
      if (Status status = t.root().remove(key, Type::reg); !status.ok()) return status;
      return i % 2 == 0 ? t.root().reg("again " + key).set(i) : Status();
    });
  }
  w.put("b", "written while away", 7);
  w.run_for(seconds(30));
  ASSERT_EQ(w.document("a").touch_count(), 0u);
  w.forget_traffic();
  w.heal();
}

TEST(CoreExchange, member_that_was_away_is_compared_and_told_what_differs) {
  World w(21);
  stay_away(w, 20'000, 100);
  const std::uint64_t joined_before = w.core("b").counters().deltas_joined;
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(w.core("a").counters().comparisons, 1u);
  EXPECT_EQ(w.core("b").counters().deltas_joined, joined_before + 1);
  EXPECT_FALSE(w.document("b").root().reg("k1").exists());
  EXPECT_EQ(w.document("b").root().reg("again k98").get()->as_integer(), 98);
  EXPECT_EQ(w.document("a").root().reg("written while away").get()->as_integer(), 7);
  // 150 hashes differ: 256 symbols of about 13 bytes; then 50 hashes and as many cells.
  EXPECT_LT(of_kind(w, "sketch"), 5'000u);
  EXPECT_LT(of_kind(w, "sketch_answer") + of_kind(w, "chunk"), 4'000u);
  w.run_for(seconds(10));
  w.check_everything();
}

TEST(CoreExchange, small_state_is_sent_whole_instead) {
  World w(22);
  stay_away(w, 100, 90);
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(w.core("a").counters().comparisons, 0u);
  EXPECT_FALSE(w.document("b").root().reg("k1").exists());
  w.check_everything();
}

TEST(CoreExchange, where_most_differs_all_is_sent) {
  World w(23);
  stay_away(w, 2'000, 1'990);
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(w.document("b").cell_count(), w.document("a").cell_count());
  EXPECT_FALSE(w.document("b").root().reg("k1").exists());
  w.check_everything();
}

TEST(CoreExchange, comparison_survives_a_bad_link_and_writes_on_both_sides) {
  World w(24);
  w.network.loss = 0.3;
  w.network.duplication = 0.2;
  stay_away(w, 3'000, 300);
  for (int i = 0; i < 100; ++i) {
    w.put("a", "during", i);
    w.put("b", "k" + std::to_string(i), i);
    w.run_for(milliseconds(20));
  }
  ASSERT_TRUE(w.converge("s", seconds(120)));
  EXPECT_GT(w.core("a").counters().comparisons, 0u);
  EXPECT_EQ(w.document("b").root().reg("during").get()->as_integer(), 99);
  // Set again, by one that had not heard of the removal.
  EXPECT_EQ(w.document("a").root().reg("k1").get()->as_integer(), 1);
  EXPECT_FALSE(w.document("b").root().reg("k101").exists());
  w.check_everything();
}

TEST(CoreExchange, comparison_that_the_receiver_does_not_live_to_see_begins_anew) {
  World w(25);
  stay_away(w, 3'000, 300);
  bool sketched = false;
  w.tap = [&](const std::string&, const Send& send) {
    sketched |= std::string(send.kind) == "sketch";
    return true;
  };
  ASSERT_TRUE(w.run_until([&] { return sketched; }));
  w.crash("b");
  w.run_for(seconds(1));
  w.start("b");
  ASSERT_TRUE(w.converge());
  EXPECT_FALSE(w.document("b").root().reg("k1").exists());
  w.check_everything();
}

// ---- Beginning anew ----

TEST(CoreExchange, member_that_began_anew_takes_over_a_state_before_it_is_told_events) {
  World w(27);
  w.check_gate = false;
  w.add_mesh({"a", "b", "c"});
  w.run_for(seconds(1));
  for (int i = 0; i < 10; ++i) w.put(i % 2 == 0 ? "a" : "b", "x" + std::to_string(i % 3), i);
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(1));
  const Clock before = w.document("a").clock();
  w.crash("c");
  w.machine("c").disk = FakeDisk();
  w.start("c");
  std::uint64_t present = 0;  // c's incarnation
  int told_too_early = 0;
  w.tap = [&](const std::string& from, const Send& send) {
    const auto message = transport::decode(send.bytes);
    if (from == "c") present = message->incarnation;
    const bool event_to_c =
        send.to == "c" && message->receiver == present && std::string(send.kind) == "events";
    told_too_early += event_to_c && !w.document("c").clock().includes(before);
    return true;
  };
  for (int i = 0; i < 200; ++i) {
    w.put(i % 2 == 0 ? "a" : "b", "x" + std::to_string(i % 3), i);
    w.run_for(milliseconds(10));
  }
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(told_too_early, 0);
  EXPECT_GE(w.core("c").counters().deltas_joined, 1u);
  // Then it is one like the others.
  w.run_for(seconds(3));
  const std::uint64_t applied = w.core("c").counters().events_applied;
  w.put("a", "y", 1);
  w.run_for(milliseconds(50));
  EXPECT_EQ(w.core("c").counters().events_applied, applied + 1);
  w.check_everything();
}

// ---- The certificate ----

TEST(CoreExchange, states_that_differ_at_equal_clocks_are_reported) {
  World w(15);
  w.check_gate = false;
  w.add_mesh({"a", "b"}, [](CoreOptions& o) { o.confirm_replica_ids = false; });
  w.run_for(seconds(1));
  w.put("a", "x", 1);
  ASSERT_TRUE(w.converge());
  // A copy of a's directory is put back, and its id goes on to be used: what confirm_replica_ids is
  // there to prevent.
  w.cut("a", "b");
  w.crash("a");
  w.machine("a").disk.lose_last(1);
  w.start("a");
  w.put("a", "x", 2);
  w.heal();
  ASSERT_TRUE(w.converged());
  w.run_for(seconds(5));
  for (const char* name : {"a", "b"}) {
    EXPECT_GT(w.core(name).counters().divergences, 0u) << name;
    const auto& notices = w.machine(name).notices;
    EXPECT_EQ(std::ranges::count_if(
                  notices, [](const Notice& n) { return n.kind == Notice::Kind::divergence; }),
              1)
        << name;
  }
}

}  // namespace core_exchange_test
}  // namespace rejoin::node::worlds
