// Who is who beyond the name: copied disks, two processes of one name, clusters of one name.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "core_world.h"

namespace rejoin::node::worlds {
namespace core_badge_test {

using std::chrono::seconds;
using ::testing::HasSubstr;

Adjust with_badge(std::uint64_t cluster = 1, bool settled = false) {
  return [=](CoreOptions& options) {
    options.badge = Badge{hash_bytes(options.name).low, cluster, settled};
  };
}

const Notice* noticed(World& w, const std::string& name, Notice::Kind kind) {
  const auto& notices = w.machine(name).notices;
  const auto found = std::ranges::find(notices, kind, &Notice::kind);
  return found == notices.end() ? nullptr : &*found;
}

std::string trouble(World& w, const std::string& at, const std::string& peer) {
  for (const PeerStatus& there : w.core(at).status("s", w.now_of(at)).peers) {
    if (there.name == peer) return there.trouble;
  }
  return "no peer";
}

// Each writes where the others do, and for itself.
void write_everywhere(World& w, const std::string& key) {
  for (auto& [name, machine] : w.machines) {
    w.put(name, key, name);
    w.put(name, key + " of " + name, name);
  }
}

// ---- Copied disks ----

TEST(CoreBadge, a_node_on_a_copied_disk_takes_new_ids_before_anybody_is_harmed) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    World w(seed);
    w.add_mesh({"a", "b", "c"}, with_badge());
    write_everywhere(w, "before");
    ASSERT_TRUE(w.converge());
    w.run_for(seconds(3));  // all is durable, and all know it
    const ReplicaId id = w.document("b").self();
    w.add_copy("copy", "b", {"a", "b", "c"});
    // As soon as it goes on under its id, or a new one.
    ASSERT_TRUE(w.run_until([&] { return w.core("copy").keeps_replica_id("s"); }));
    write_everywhere(w, "after");
    EXPECT_TRUE(w.converge()) << w.describe();
    w.check_everything();
    EXPECT_EQ(w.document("b").self(), id);  // and its rights in bounded counters
    EXPECT_NE(w.document("copy").self(), id);
    ASSERT_TRUE(noticed(w, "b", Notice::Kind::disk_copied));
    const Notice* told = noticed(w, "copy", Notice::Kind::disk_copied);
    ASSERT_TRUE(told);
    EXPECT_THAT(told->detail, HasSubstr("This node is switching to new replica ids"));
    ASSERT_FALSE(HasFailure()) << "seed " << seed;
  }
}

// The original has lost its disk since, with writes that nobody else had.
TEST(CoreBadge, a_copy_uses_no_dot_again_that_was_lost_with_the_original) {
  World w(5);
  w.add_mesh({"a", "b"}, with_badge());
  write_everywhere(w, "before");
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(3));
  const ReplicaId id = w.document("b").self();
  w.isolate("b");
  w.copies_name_their_owner = true;
  const Dot lost = w.put("b", "lost", 1).event->id();
  w.crash("b");
  w.add_copy("copy", "b", {"a"});
  EXPECT_NE(w.document("copy").self(), id);
  w.put("copy", "x", 2);
  ASSERT_TRUE(w.run_until([&] { return w.document("a").root().reg("x").get().has_value(); }));
  EXPECT_LT(w.document("a").clock().get(id), lost.sequence);
  const Notice* told = noticed(w, "copy", Notice::Kind::disk_copied);
  ASSERT_TRUE(told);
  EXPECT_THAT(told->detail, HasSubstr("was copied from, 'b'"));
}

TEST(CoreBadge, copies_that_hear_only_a_third_node_are_told_apart) {
  World w(3);
  w.add("hub", {}, with_badge());
  w.add("b", {"hub"}, with_badge());
  w.put("b", "x", 1);
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(3));
  for (const std::string copy : {"copy", "other copy"}) w.add_copy(copy, "b", {"hub"});
  ASSERT_TRUE(w.run_until([&] {
    return w.core("copy").keeps_replica_id("s") && w.core("other copy").keeps_replica_id("s");
  }));
  write_everywhere(w, "after");
  EXPECT_TRUE(w.converge()) << w.describe();
  w.check_everything();
  const std::set<ReplicaId> ids{w.document("b").self(), w.document("copy").self(),
                                w.document("other copy").self()};
  EXPECT_EQ(ids.size(), 3u);
}

TEST(CoreBadge, the_copy_of_a_node_that_is_gone_goes_on_in_its_place) {
  World w(4);
  w.add_mesh({"a", "b"}, with_badge());
  write_everywhere(w, "before");
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(3));
  const ReplicaId id = w.document("b").self();
  w.crash("b");
  w.start("b");  // as after a move of its directory
  ASSERT_TRUE(w.run_until([&] { return w.core("b").keeps_replica_id("s"); }));
  w.run_for(seconds(10));
  EXPECT_EQ(w.document("b").self(), id);
  EXPECT_FALSE(noticed(w, "a", Notice::Kind::name_doubled));
}

TEST(CoreBadge, late_messages_of_a_process_that_has_ended_are_no_second_one) {
  World w(7);
  w.add_mesh({"a", "b"}, with_badge());
  std::string last;
  w.tap = [&](const std::string& from, const Send& send) {
    if (from == "a") last = send.bytes;
    return true;
  };
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(3));
  w.tap = nullptr;
  w.crash("a");
  w.start("a");
  w.run_for(seconds(3));
  for (int i = 0; i < 3; ++i) {
    w.deliver("a", "b", last);
    w.run_for(seconds(10));
  }
  EXPECT_FALSE(noticed(w, "b", Notice::Kind::name_doubled));
}

// Somebody copied the store alone, without what tells it from others.
TEST(CoreBadge, a_node_that_is_sent_a_write_under_its_own_id_takes_another) {
  World w(5);
  w.check_gate = false;  // takes the other's writes for its own
  w.add_mesh({"a", "b"});
  write_everywhere(w, "before");
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(3));
  const ReplicaId id = w.document("b").self();
  w.add_copy("copy", "b", {"a", "b"});
  ASSERT_TRUE(w.run_until([&] { return w.core("copy").keeps_replica_id("s"); }));
  w.put("copy", "x", 1);
  w.run_for(seconds(3));
  EXPECT_TRUE(w.document("copy").self() != id || w.document("b").self() != id);
  write_everywhere(w, "after");
  EXPECT_TRUE(w.converge()) << w.describe();
  w.check_everything();
}

// ---- Two processes of one name ----

TEST(CoreBadge, two_processes_of_one_name_are_reported_and_do_not_share_ids) {
  World w(6);
  w.add("hub", {}, with_badge());
  w.add("b", {"hub"}, with_badge());
  w.put("b", "x", 1);
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(3));
  w.add_copy("second b", "b", {"hub"}, "b");
  ASSERT_TRUE(w.run_until([&] {
    return noticed(w, "hub", Notice::Kind::name_doubled) &&
           w.document("b").self() != w.document("second b").self();
  }));
  EXPECT_THAT(noticed(w, "hub", Notice::Kind::name_doubled)->detail, HasSubstr("stop one of them"));
  EXPECT_THAT(trouble(w, "hub", "b"), HasSubstr("2 processes are running under the name 'b'"));
  w.put("b", "y", 1);
  w.put("second b", "y", 2);
  EXPECT_TRUE(w.converge()) << w.describe();
  w.check_everything();
}

TEST(CoreBadge, a_node_that_is_restarted_again_and_again_is_one_process) {
  World w(7);
  w.add_mesh({"a", "b"}, with_badge());
  for (int i = 0; i < 30; ++i) {
    w.run_for(milliseconds(w.dice.below(3000)));
    w.crash("b");
    w.run_for(milliseconds(w.dice.below(1000)));
    w.start("b");
  }
  EXPECT_TRUE(w.converge());
  EXPECT_FALSE(noticed(w, "a", Notice::Kind::name_doubled));
}

// ---- Clusters of one name ----

TEST(CoreBadge, nodes_that_begin_apart_come_together) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    World w(seed);
    const std::vector<std::string> names{"a", "b", "c", "d"};
    for (const std::string& name : names) {
      std::vector<std::string> others = names;
      std::erase(others, name);
      w.add(name, others, with_badge(1 + w.dice.below(1000)));
    }
    // Two pairs at first, each of which writes.
    for (const std::string one : {"a", "b"}) {
      for (const std::string other : {"c", "d"}) w.cut(one, other);
    }
    write_everywhere(w, "apart");
    w.run_for(seconds(20));
    w.heal();
    EXPECT_TRUE(w.converge());
    EXPECT_TRUE(w.run_until([&] {
      return std::ranges::all_of(names, [&](const std::string& name) {
        return w.core(name).badge()->cluster == w.core("a").badge()->cluster;
      });
    }));
    w.check_everything();
  }
}

TEST(CoreBadge, clusters_of_one_name_do_not_mix_once_they_have_settled) {
  World w(8);
  const auto soon = [](CoreOptions& options) { options.settle_after = seconds(30); };
  const auto of = [&](std::uint64_t cluster) {
    return [=](CoreOptions& options) {
      with_badge(cluster)(options);
      soon(options);
    };
  };
  w.add_mesh({"a", "b"}, of(1));
  w.add_mesh({"x", "y"}, of(2));
  w.put("a", "mine", 1);
  w.put("x", "theirs", 1);
  w.run_for(seconds(60));
  for (const std::string name : {"a", "b", "x", "y"}) EXPECT_TRUE(w.core(name).badge()->settled);
  // By a wrong address.
  w.core("a").add_peer("x", w.now_of("a"));
  w.drain("a");
  w.run_for(seconds(60));
  for (const std::string name : {"a", "b"}) {
    EXPECT_FALSE(w.document(name).root().reg("theirs").get());
    EXPECT_EQ(w.core(name).badge()->cluster, 1u);
  }
  for (const std::string name : {"x", "y"}) EXPECT_FALSE(w.document(name).root().reg("mine").get());
  for (const std::string name : {"a", "x"}) {
    const Notice* told = noticed(w, name, Notice::Kind::rejected);
    ASSERT_TRUE(told);
    EXPECT_THAT(told->detail, HasSubstr("two different clusters that are both named 'rejoin'"));
  }
  EXPECT_THAT(trouble(w, "a", "x"), HasSubstr("correct the peer address"));
  // Refusing costs little.
  w.forget_traffic();
  w.run_for(seconds(100));
  EXPECT_LT(w.bytes_sent[std::pair(std::string("a"), std::string("reject"))], 30'000u);

  // Whoever is new belongs to those whom it meets first.
  w.add("new", {"a"}, of(3));
  w.run_for(seconds(5));
  EXPECT_TRUE(w.document("new").root().reg("mine").get());
  EXPECT_EQ(w.core("new").badge()->cluster, 1u);
  EXPECT_TRUE(w.core("new").badge()->settled);
  w.core("new").add_peer("y", w.now_of("new"));
  w.drain("new");
  w.run_for(seconds(30));
  EXPECT_FALSE(w.document("new").root().reg("theirs").get());
}

TEST(CoreBadge, a_settled_cluster_knows_a_member_that_was_away_since_its_first_minute) {
  World w(9);
  w.add_mesh({"a", "b", "c"}, [](CoreOptions& options) {
    with_badge(hash_bytes(options.name).low)(options);
    options.settle_after = seconds(30);
  });
  w.isolate("c");  // has met nobody, and writes
  write_everywhere(w, "apart");
  w.run_for(seconds(100));
  w.crash("c");
  w.start("c");
  w.heal();
  EXPECT_TRUE(w.converge());
  w.check_everything();
}

TEST(CoreBadge, a_wrong_address_is_named) {
  World w(10);
  w.add("a", {"b"}, with_badge());
  w.machines["b"].options.name = "b";  // never started
  const std::string hello =
      transport::encode({"rejoin", "c", 7, 0, transport::Hello{.challenge = 1}});
  w.core("a").receive("b", hello, w.now_of("a"));
  w.drain("a");
  EXPECT_EQ(trouble(w, "a", "b"), "the node at its address is 'c'");
}

}  // namespace core_badge_test
}  // namespace rejoin::node::worlds
