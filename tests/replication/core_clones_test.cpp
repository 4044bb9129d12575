// Clones of a disk image and restored snapshots: no write is lost, and no right is spent twice.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "core_world.h"

namespace rejoin::node::worlds::core_clones_test {

using std::chrono::hours;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

const std::vector<std::string> clone_names{"one", "two", "three"};

// A hub and a stopped shop that holds ten rights in one of the spaces "s" and "t".
class Fleet : public World {
 public:
  explicit Fleet(std::uint64_t seed, const std::string& space = "s") : World(seed) {
    check_gate = false;
    add_member("hub", {});
    add_member("shop", {"hub"});
    restock(space);
    run_for(seconds(5));
    crash("shop");
  }

  void restock(const std::string& space) {
    const auto add = [](Transaction& t) { return t.root().bounded_counter("stock").increment(10); };
    write("shop", add, space);
  }

  void start_clone(const std::string& name) {
    Machine& clone = machines[name];
    clone.options = machine("shop").options;
    clone.spaces = machine("shop").spaces;
    clone.disk = machine("shop").disk;
    start(name);
  }

  // Returns a function that restarts the shop and the hub from their current disks.
  auto snapshot() {
    return [this, shop = machine("shop").disk, hub = machine("hub").disk] {
      for (const char* name : {"shop", "hub"}) crash(name);
      machine("shop").disk = shop;
      machine("hub").disk = hub;
      for (const char* name : {"shop", "hub"}) start(name);
    };
  }

  // Returns how many of `wanted` rights the machine could spend.
  std::int64_t spend(const std::string& name, std::int64_t wanted) {
    std::int64_t spent = 0;
    write(name, [&](Transaction& t) {
      BoundedCounterRef stock = t.root().bounded_counter("stock");
      spent = std::min(stock.rights_here(), wanted);
      return stock.decrement(spent);
    });
    return spent;
  }

  std::vector<std::string> problems(const std::string& name) {
    return core(name).peer_problems(now_of(name));
  }

  void add_member(const std::string& name, const std::vector<std::string>& peers) {
    const auto adjust = [](CoreOptions& options) {
      options.badge = Badge{hash_bytes(options.name).low, 1, false};
      options.forget_after = hours(1);
      options.idle_interval = defaults::idle_interval;
    };
    add(name, peers, adjust, {{"s", true}, {"t", true}, {members_space, true}});
  }
};

TEST(CoreClones, simultaneous_clones_converge_and_report_their_name) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Fleet w(seed);
    for (const std::string& name : clone_names) w.start_clone(name);
    std::int64_t spent = 0;
    for (int sale = 0; sale < 10; ++sale) {
      w.run_for(milliseconds(w.dice.below(600)));
      for (const std::string& name : clone_names) {
        w.write(name, [&](Transaction& t) { return t.root().counter(name).add(1); });
        spent += w.spend(name, 1);
      }
    }
    ASSERT_TRUE(w.converge()) << "seed " << seed << '\n' << w.describe();
    w.run_for(seconds(5));
    w.check_everything();
    EXPECT_LE(spent, 10);
    EXPECT_THAT(w.problems("hub"), ElementsAre(HasSubstr("3 processes are running under")));
    for (const std::string& name : clone_names) {
      EXPECT_EQ(w.document("hub").root().counter(name).value(), 10);
      EXPECT_THAT(w.problems(name), ElementsAre(HasSubstr("this node's name 'shop'")));
    }

    w.crash("one");
    w.crash("two");
    w.put("three", "last", 1);
    w.run_for(seconds(30));
    EXPECT_THAT(w.problems("hub"), IsEmpty());
    EXPECT_THAT(w.problems("three"), IsEmpty());
    EXPECT_TRUE(w.converged());
  }
}

TEST(CoreClones, a_clone_learns_of_one_that_starts_just_as_another_is_found_dead) {
  for (const auto& [stopped, running] : {std::pair("one", "two"), std::pair("two", "one")}) {
    Fleet w(1);
    w.start_clone("one");
    w.start_clone("two");
    w.run_for(seconds(10));
    w.crash(stopped);
    w.put("hub", "price", 1);
    // The new process connects before the running one has answered the hub.
    w.tap = [&](const std::string& from, const Send&) {
      w.network.latency_min = w.network.latency_max = milliseconds(from == running ? 50 : 1);
      return true;
    };
    ASSERT_TRUE(w.run_until([&] { return w.problems(running).empty(); }));
    w.start_clone("three");
    w.run_for(seconds(30));
    EXPECT_THAT(w.problems(running), ElementsAre(HasSubstr("this node's name"))) << running;
  }
}

TEST(CoreClones, only_the_first_of_successive_clones_inherits_the_rights) {
  Fleet w(1);
  w.start_clone("one");
  w.run_for(seconds(5));
  w.isolate("one");
  w.cut("one", "two");
  EXPECT_EQ(w.spend("one", 10), 10);  // the hub does not learn this
  w.run_for(seconds(200));
  w.start_clone("two");
  w.run_for(seconds(5));
  EXPECT_EQ(w.spend("two", 10), 0);
  w.crash("two");
  w.start("two");
  w.run_for(hours(2));
  EXPECT_EQ(w.spend("two", 10), 0);
  w.heal();
  EXPECT_TRUE(w.converge());
  w.check_everything();
}

TEST(CoreClones, a_witness_that_learns_of_more_spending_must_confirm_again) {
  Fleet w(1);
  w.add_member("other", {"hub"});
  w.start("shop");
  w.run_for(seconds(5));
  const auto roll_back = w.snapshot();
  ASSERT_EQ(w.spend("shop", 6), 6);
  ASSERT_TRUE(w.converge());
  w.isolate("other");
  roll_back();

  bool delivers_claim = false;
  w.tap = [&](const std::string& from, const Send& send) {
    const std::string_view kind = send.kind;
    if (kind != "events" && kind != "chunk") return true;
    return from == "shop" ? delivers_claim : send.to != "shop";
  };
  w.run_for(seconds(3));
  w.heal();
  w.run_for(seconds(10));
  delivers_claim = true;
  w.run_for(seconds(30));
  EXPECT_EQ(w.spend("shop", 10), 0);

  w.tap = nullptr;
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(5));
  EXPECT_EQ(w.spend("shop", 10), 4);
}

TEST(CoreClones, spending_reported_before_the_first_counter_arrives_blocks_inheritance) {
  Fleet w(1, "t");
  w.add_member("early", {"shop"});
  w.add_member("late", {"hub"});
  w.start("shop");
  w.put("shop", "price", 1);
  w.run_for(seconds(5));
  const auto roll_back = w.snapshot();
  w.restock("s");
  ASSERT_TRUE(w.converge());
  w.isolate("early");
  ASSERT_EQ(w.spend("shop", 6), 6);
  w.run_for(seconds(5));
  w.isolate("late");
  roll_back();
  w.put("shop", "price", 2);

  // The hub confirms and then reports both writes. Only the first write reaches the shop.
  bool delivers_claim = false;
  w.tap = [&](const std::string& from, const Send& send) {
    const std::string_view kind = send.kind;
    if (from == "early" || (kind != "events" && kind != "chunk")) return true;
    return from == "shop" ? delivers_claim : send.to != "shop";
  };
  w.run_for(seconds(3));
  w.heal();
  w.isolate("early");
  w.run_for(seconds(10));
  delivers_claim = true;
  w.run_for(seconds(30));
  w.heal();
  for (const char* name : {"hub", "late"}) w.cut("early", name);
  w.run_for(seconds(60));
  ASSERT_EQ(w.document("shop").root().bounded_counter("stock").value(), 10);
  EXPECT_EQ(w.spend("shop", 10), 0);

  w.tap = nullptr;
  w.heal();
  ASSERT_TRUE(w.converge());
  w.run_for(seconds(5));
  EXPECT_EQ(w.spend("shop", 10), 4);
}

TEST(CoreClones, a_late_clone_does_not_take_the_rights_of_a_stopped_winner) {
  Fleet w(2);
  w.start_clone("one");
  w.run_for(seconds(5));
  EXPECT_EQ(w.spend("one", 3), 3);
  w.run_for(seconds(1));
  w.crash("one");
  w.start_clone("two");
  w.put("two", "early", 1);
  w.run_for(seconds(5));
  w.crash("two");
  w.start("one");
  w.run_for(seconds(10));
  EXPECT_EQ(w.spend("one", 10), 7);
}

TEST(CoreClones, a_clone_that_has_reached_no_member_never_inherits) {
  Fleet w(3);
  w.cut("one", "hub");
  w.start_clone("one");
  w.run_for(hours(3));
  EXPECT_EQ(w.spend("one", 10), 0);
  w.heal();
  w.run_for(seconds(5));
  EXPECT_EQ(w.spend("one", 10), 10);
}

TEST(CoreClones, a_running_original_and_its_clone_do_not_both_spend) {
  Fleet w(4);
  w.start("shop");
  w.run_for(seconds(300));  // the link is idle by now
  w.start_clone("one");
  std::int64_t spent = 0;
  for (int step = 0; step < 200; ++step) {
    w.run_for(milliseconds(20));
    if (step > 0) spent += w.spend("one", 10);
  }
  EXPECT_EQ(spent, 0);
  EXPECT_EQ(w.spend("shop", 10), 10);
}

TEST(CoreClones, a_confirmed_original_without_rights_keeps_its_id_when_a_clone_writes) {
  World w(1);
  w.check_gate = false;
  const SpaceList spaces{{"s", true}, {members_space, true}};
  w.add_mesh({"hub", "shop"}, {}, spaces);
  w.run_for(seconds(5));
  w.crash("shop");
  w.start("shop");
  w.put("shop", "price", 1);
  w.run_for(seconds(5));
  const ReplicaId id = w.document("shop").self();

  // The hub reports the clone's write, and a new peer makes the shop review its confirmations.
  w.tap = [](const std::string&, const Send& send) {
    const std::string_view kind = send.kind;
    return send.to != "shop" || (kind != "events" && kind != "chunk");
  };
  w.cut("clone", "shop");
  w.add_copy("clone", "shop", {"hub", "shop"});
  w.put("clone", "price", 2);
  w.run_for(seconds(5));
  w.add("newcomer", {"shop"}, {}, spaces);
  w.run_for(seconds(5));
  ASSERT_TRUE(w.document("clone").self().is_kin_of(id));

  // The shop must hear of the clone's id before its own report makes the clone yield.
  bool has_clone_reported = false;
  w.tap = [&, others = w.tap](const std::string& from, const Send& send) {
    const transport::Message message = transport::decode(send.bytes).value();
    const auto* report = std::get_if<transport::ClockReport>(&message.body);
    if (report == nullptr) return others(from, send);
    has_clone_reported |= from == "clone" && send.to == "shop" && report->space == "s";
    return has_clone_reported || from != "shop" || send.to != "clone";
  };
  w.heal();
  w.run_for(seconds(30));
  ASSERT_TRUE(has_clone_reported);
  EXPECT_EQ(w.document("shop").self(), id);
  EXPECT_FALSE(w.document("clone").self().is_kin_of(id));
  w.tap = nullptr;
  EXPECT_TRUE(w.converge());
}

TEST(CoreClones, the_rejection_of_an_impostor_does_not_concern_the_real_node) {
  Fleet w(6);
  w.start("shop");
  w.run_for(seconds(5));
  const transport::Message hello{"another cluster", "shop", 77, 0,
                                 transport::Hello{.challenge = 1}};
  w.core("hub").receive("shop", transport::encode(hello), w.now_of("hub"));
  w.drain("hub");
  w.run_for(seconds(1));
  EXPECT_EQ((w.messages_sent[{"hub", "reject"}]), 1U);
  EXPECT_EQ(w.core("shop").counters().messages_rejected, 0U);
}

TEST(CoreClones, the_clock_of_a_node_without_peers_stays_small_over_many_restarts) {
  World w(5);
  w.add("alone", {}, {}, {{"s", true}, {members_space, true}});
  for (int start = 0; start < 100; ++start) {
    w.write("alone", [](Transaction& t) { return t.root().counter("starts").add(1); });
    w.run_for(milliseconds(50));
    w.crash("alone");
    w.start("alone");
  }
  EXPECT_EQ(w.document("alone").root().counter("starts").value(), 100);
  EXPECT_LE(w.document("alone").clock().size(), 9U);
}

}  // namespace rejoin::node::worlds::core_clones_test
