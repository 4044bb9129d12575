// One wrong clock deletes nothing, and does not shorten a TTL.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core_world.h"
#include "rejoin/crdt/clock_doubt.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/reserved.h"

namespace rejoin::node::worlds {
namespace core_wrong_clock_test {

using std::chrono::days;
using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::HasSubstr;

constexpr minutes doubt_period(10);

class WrongClock : public ::testing::Test {
 protected:
  WrongClock() {
    w.check_gate = false;  // it does not know about local_space
    w.network.in_order = true;
  }

  void add_lone_node() {
    w.add("a", {}, [](CoreOptions& options) { options.clock_doubt = doubt_period; });
  }
  void add_to_fleet(const std::string& name) {
    const bool is_hub = name == "hub";
    const auto set_up = [&](CoreOptions& options) {
      options.overlay.emplace().leaf = !is_hub;
      options.badge = Badge{.store = w.dice.next(), .cluster = 1};
      options.member_away_after = minutes(1);
      options.clock_doubt = doubt_period;
      if (is_hub) options.devices = {{.names = "shop*", .write = {"s"}}};
    };
    const auto peers = is_hub ? std::vector<std::string>() : std::vector<std::string>{"hub"};
    w.add(name, peers, set_up, {{"s", true}, {members_space, true}});
    w.run_for(seconds(5));
  }
  void add_hub_and_shop() {
    add_to_fleet("hub");
    add_to_fleet("shop");
  }

  void set_clock(const std::string& node, milliseconds error) {
    w.machine(node).clock_skew_millis = error.count();
    w.core(node).tick(w.now_of(node));
    w.drain(node);
  }
  void restart(const std::string& node, milliseconds error, milliseconds downtime = {},
               bool is_reboot = false) {
    w.core(node).tick(w.now_of(node));
    std::optional<ClockRecord> record = w.core(node).take_clock_record(true);
    if (record && is_reboot) record->monotonic_millis.reset();
    w.machine(node).options.clock_record = record;
    w.crash(node);
    w.run_for(downtime);
    w.machine(node).clock_skew_millis = error.count();
    w.start(node);
  }
  Status put(const std::string& node, const std::string& key, milliseconds ttl) {
    const auto write = [&](Transaction& t) {
      const Status set = t.root().reg(key).set(1);
      return set ? expire_after(t, Path().map(key), ttl) : set;
    };
    Status done = w.core(node).transact("s", "", "", write, w.now_of(node));
    w.drain(node);
    w.run_for(seconds(1));
    return done;
  }

  bool shows(const std::string& node, const std::string& key) {
    return w.document(node).root().contains(key, Type::reg);
  }
  // Whether the entry or a copy of it is stored, hidden or not.
  bool holds(const std::string& node, const std::string& key) {
    return w.document(node).root().map(expiry_map).map("at").map(key).exists();
  }
  // By the true time, in minutes.
  std::int64_t time_left(const std::string& node, const std::string& key) {
    const WallTime now(milliseconds(static_cast<std::int64_t>(w.now_of(node).wall_millis) -
                                    w.machine(node).clock_skew_millis));
    const auto deadline = expiry_of(w.document(node).root().reg(key));
    return deadline ? std::chrono::round<minutes>(*deadline - now).count() : -1;
  }
  ClockFlaw doubt_of(const std::string& node) {
    return w.core(node).doubted_clock(w.now_of(node)).value_or(ClockFlaw());
  }

  World w{1};
};

// ---- A node alone ----

TEST_F(WrongClock, a_jump_hides_at_once_and_deletes_after_the_period_of_doubt) {
  add_lone_node();
  ASSERT_TRUE(put("a", "x", days(30)));
  set_clock("a", days(365));
  EXPECT_FALSE(shows("a", "x"));
  EXPECT_THAT(doubt_of("a").what, HasSubstr("the clock of a is 365 days ahead"));
  w.run_for(doubt_period - seconds(5));
  EXPECT_TRUE(holds("a", "x"));
  w.run_for(seconds(10));
  EXPECT_FALSE(holds("a", "x"));
  EXPECT_EQ(doubt_of("a").what, "");
}

TEST_F(WrongClock, repeated_starts_with_a_wrong_clock_delete_nothing) {
  add_lone_node();
  ASSERT_TRUE(put("a", "x", days(30)));
  for (int start = 0; start < 3; ++start) {
    restart("a", days(365));
    ASSERT_TRUE(put("a", "y", days(1)));
    w.run_for(minutes(1));
  }
  restart("a", {});
  EXPECT_TRUE(shows("a", "x"));
  ASSERT_TRUE(put("a", "z", hours(1)));
  EXPECT_EQ(time_left("a", "z"), 60);
}

TEST_F(WrongClock, without_a_record_the_last_write_is_the_last_trusted_time) {
  add_lone_node();
  ASSERT_TRUE(put("a", "x", days(30)));
  w.crash("a");
  w.machine("a").options.clock_record.reset();
  w.machine("a").clock_skew_millis = milliseconds(days(365)).count();
  w.start("a");
  w.run_for(minutes(1));
  EXPECT_TRUE(holds("a", "x"));
}

TEST_F(WrongClock, short_runs_add_up_but_do_not_cover_a_further_jump) {
  add_lone_node();
  ASSERT_TRUE(put("a", "expired", hours(1)));
  ASSERT_TRUE(put("a", "live", days(30)));
  restart("a", {}, hours(2));
  w.run_for(doubt_period - minutes(1));
  restart("a", days(365));
  EXPECT_TRUE(holds("a", "expired"));
  w.run_for(minutes(2));
  EXPECT_FALSE(holds("a", "expired"));
  EXPECT_TRUE(holds("a", "live"));
}

TEST_F(WrongClock, only_a_ttl_that_was_set_after_the_jump_is_deleted_during_the_doubt) {
  add_lone_node();
  for (const char* key : {"old", "old, overwritten"}) ASSERT_TRUE(put("a", key, minutes(61)));
  set_clock("a", hours(1));
  ASSERT_TRUE(put("a", "new", seconds(5)));
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(put("a", "new, overwritten", milliseconds(1)));
  w.run_for(minutes(2));
  ASSERT_TRUE(put("a", "old, overwritten", seconds(1)));
  w.run_for(seconds(10));
  EXPECT_FALSE(holds("a", "new"));
  EXPECT_FALSE(holds("a", "new, overwritten"));
  set_clock("a", {});
  w.run_for(seconds(10));
  EXPECT_TRUE(shows("a", "old"));
  EXPECT_TRUE(shows("a", "old, overwritten"));
}

TEST_F(WrongClock, correcting_a_clock_that_went_back_is_no_jump) {
  add_lone_node();
  ASSERT_TRUE(put("a", "x", minutes(2)));
  restart("a", -days(1800));
  w.run_for(minutes(1));
  set_clock("a", {});
  EXPECT_EQ(doubt_of("a").what, "");
  w.run_for(seconds(65));
  EXPECT_FALSE(holds("a", "x"));
}

TEST_F(WrongClock, a_clock_that_was_accepted_and_then_corrected_spoils_no_later_ttl) {
  add_lone_node();
  ASSERT_TRUE(put("a", "x", seconds(1)));
  restart("a", days(365));
  w.run_for(2 * doubt_period);
  restart("a", {});
  ASSERT_TRUE(put("a", "y", hours(1)));
  EXPECT_EQ(time_left("a", "y"), 60);
  w.run_for(2 * doubt_period);
  restart("a", days(365));
  w.run_for(minutes(1));
  EXPECT_TRUE(holds("a", "y"));
}

// ---- Hubs and devices ----

TEST_F(WrongClock, a_hub_that_its_device_contradicts_deletes_only_what_has_truly_expired) {
  add_hub_and_shop();
  ASSERT_TRUE(put("shop", "live", days(30)));
  ASSERT_TRUE(put("shop", "short", minutes(1)));
  restart("hub", days(365));
  w.run_for(3 * doubt_period);
  EXPECT_TRUE(doubt_of("hub").is_certain);
  EXPECT_TRUE(shows("shop", "live"));
  EXPECT_FALSE(holds("shop", "short"));
  ASSERT_TRUE(put("shop", "meanwhile", hours(1)));
  EXPECT_EQ(time_left("shop", "meanwhile"), 60);
}

TEST_F(WrongClock, a_device_takes_back_a_jump_that_the_hub_accepted_alone) {
  add_hub_and_shop();
  w.isolate("shop");
  restart("hub", days(365));
  w.run_for(2 * doubt_period);
  ASSERT_EQ(doubt_of("hub").what, "");
  ASSERT_TRUE(put("shop", "x", days(30)));
  w.heal();
  w.run_for(minutes(5));
  EXPECT_TRUE(holds("hub", "x"));
}

TEST_F(WrongClock, a_device_confirms_the_downtime_of_its_hub) {
  add_hub_and_shop();
  ASSERT_TRUE(put("shop", "x", minutes(5)));
  restart("hub", {}, minutes(30));
  EXPECT_NE(doubt_of("hub").what, "");
  EXPECT_TRUE(w.run_until([&] { return !holds("hub", "x"); }, minutes(3)));
  EXPECT_EQ(doubt_of("hub").what, "");
}

TEST_F(WrongClock, late_heartbeats_do_not_make_a_node_repeat_its_vote) {
  w.add_mesh({"a", "b", "c", "down"}, [](CoreOptions& options) {
    options.members = {"a", "b", "c", "down"};
    options.idle_interval = seconds(0);
    options.badge = Badge{.store = hash_bytes(options.name).low, .cluster = 1};
  });
  w.crash("down");
  set_clock("b", -hours(1));
  set_clock("c", hours(1));
  restart("a", hours(2));
  w.run_for(seconds(10));
  ASSERT_TRUE(put("c", "x", seconds(1)));
  w.run_for(minutes(1));
  const std::uint64_t votes = w.core("a").counters().events_committed;
  ASSERT_GT(votes, 0U);
  w.cut("a", "c");
  w.run_for(w.machine("a").options.peer_timeout + seconds(2));
  w.heal();
  w.run_for(minutes(1));
  EXPECT_EQ(w.core("a").counters().events_committed, votes);
}

TEST_F(WrongClock, a_node_that_is_behind_counts_from_the_time_of_its_peer) {
  add_hub_and_shop();
  for (const std::string node : {"shop", "hub"}) {
    restart(node, -days(1800));
    w.run_for(seconds(30));
    EXPECT_THAT(doubt_of(node).what, HasSubstr("1800 days behind"));
    EXPECT_TRUE(doubt_of(node).is_certain);
    w.isolate(node);
    w.run_for(2 * doubt_period);
    ASSERT_TRUE(put(node, node, hours(1)));
    EXPECT_EQ(time_left(node, node), 60);
    w.heal();
    restart(node, {});
    w.run_for(seconds(30));
  }
}

TEST_F(WrongClock, a_device_that_starts_behind_and_offline_refuses_relative_ttls) {
  add_hub_and_shop();
  w.isolate("shop");
  restart("shop", -days(1800), hours(2));
  const Status refused = put("shop", "x", hours(1));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::busy);
  EXPECT_TRUE(doubt_of("shop").is_certain);
  set_clock("shop", {});
  EXPECT_TRUE(put("shop", "x", hours(1)));
}

TEST_F(WrongClock, a_wrong_device_does_not_affect_a_confirmed_hub) {
  add_hub_and_shop();
  for (const days error : {days(365), days(-1800)}) {
    restart("shop", error);
    restart("hub", {});
    w.run_for(seconds(30));
    ASSERT_TRUE(put("hub", "x", minutes(1)));
    EXPECT_EQ(time_left("hub", "x"), 1);
    EXPECT_EQ(doubt_of("hub").what, "");
    EXPECT_TRUE(w.run_until([&] { return !holds("hub", "x"); }, minutes(3)));
  }
}

TEST_F(WrongClock, a_hub_that_is_behind_does_not_make_a_stored_time_current) {
  add_hub_and_shop();
  set_clock("hub", -days(1800));
  restart("shop", {}, hours(2));
  w.run_for(seconds(30));
  ASSERT_THAT(doubt_of("shop").what, HasSubstr("2 h ahead of the time that its peers confirm"));
  w.isolate("shop");
  set_clock("hub", {});
  set_clock("shop", -days(200));
  const Status refused = put("shop", "x", hours(1));
  ASSERT_FALSE(refused) << "minutes left: " << time_left("shop", "x");
  EXPECT_EQ(refused.error().code, ErrorCode::busy);
}

// ---- Provisional TTLs ----

// The device's clock has stood still while it was off, and the device cannot notice that.
class SlowClock : public WrongClock {
 protected:
  static constexpr hours error{3};

  SlowClock() {
    add_hub_and_shop();
    w.isolate("shop");
    restart("shop", -error, error, true);
    EXPECT_TRUE(put("shop", "x", hours(1)));
    EXPECT_EQ(time_left("shop", "x"), -120);
  }

  void expect_after_sync(std::int64_t minutes_left) {
    w.heal();
    w.run_for(minutes(5));
    for (const char* node : {"hub", "shop"}) EXPECT_EQ(time_left(node, "x"), minutes_left - 5);
  }
};

TEST_F(SlowClock, a_ttl_moves_with_the_correction_and_then_ends_on_time) {
  w.run_for(minutes(10));
  set_clock("shop", {});
  EXPECT_EQ(time_left("shop", "x"), 50);
  expect_after_sync(50);
  w.run_for(minutes(47));
  EXPECT_FALSE(holds("hub", "x"));
}

TEST_F(SlowClock, the_time_of_the_hub_corrects_a_ttl) { expect_after_sync(60); }

TEST_F(SlowClock, a_correction_between_two_processes_is_told_from_their_downtime) {
  restart("shop", {}, minutes(20));
  expect_after_sync(40);
}

TEST_F(SlowClock, a_correction_during_a_reboot_counts_no_downtime) {
  restart("shop", {}, minutes(20), true);
  expect_after_sync(60);
}

TEST_F(SlowClock, a_correction_applies_once_and_a_wrong_one_is_taken_back) {
  set_clock("shop", days(400));
  restart("shop", days(400));
  w.run_for(minutes(1));
  set_clock("shop", {});
  restart("shop", {}, minutes(19));
  expect_after_sync(40);
}

TEST_F(SlowClock, a_node_with_a_copy_of_the_clock_record_corrects_nothing) {
  set_clock("shop", {});
  w.run_for(seconds(1));
  const std::optional<ClockRecord> record = w.core("shop").take_clock_record(true);
  ASSERT_TRUE(clock_doubt(w.document("shop").root()).corrections);
  w.add("copy", {}, [&](CoreOptions& options) {
    options.badge = Badge{.store = 9, .cluster = 1};
    options.clock_record = record;
  });
  ASSERT_TRUE(put("copy", "y", hours(1)));
  EXPECT_FALSE(clock_doubt(w.document("copy").root()).corrections);
}

TEST_F(SlowClock, a_correction_reaches_more_ttls_than_one_transaction_takes) {
  const auto write = [](Transaction& t) -> Status {
    for (int i = 0; i < 1200; ++i) {
      REJOIN_TRY(t.root().reg(std::to_string(i)).set(1));
      REJOIN_TRY(expire_after(t, Path().map(std::to_string(i)), hours(1)));
    }
    return {};
  };
  ASSERT_TRUE(w.core("shop").transact("s", "", "", write, w.now_of("shop")));
  set_clock("shop", {});
  w.run_for(seconds(1));
  EXPECT_EQ(w.document("shop").root().children().size(), 1201U);
}

TEST_F(SlowClock, a_hub_waits_for_the_correction_of_a_ttl_that_arrives_expired) {
  w.machine("shop").options.clock_record.reset();  // so that no correction follows
  w.crash("shop");
  w.start("shop");
  w.heal();
  ASSERT_TRUE(w.run_until([&] { return holds("hub", "x"); }, minutes(1)));
  w.run_for(seconds(45));
  EXPECT_TRUE(holds("hub", "x"));
  EXPECT_TRUE(w.run_until([&] { return !holds("hub", "x"); }, minutes(2)));
}

TEST_F(WrongClock, a_clock_that_keeps_time_while_the_machine_is_off_extends_no_ttl) {
  add_hub_and_shop();
  ASSERT_TRUE(put("shop", "verified", hours(3)));
  w.isolate("shop");
  restart("shop", {}, hours(1), true);
  ASSERT_TRUE(put("shop", "provisional", hours(2)));
  restart("shop", {}, hours(1), true);
  w.heal();
  w.run_for(minutes(1));
  for (const char* key : {"verified", "provisional"}) EXPECT_EQ(time_left("hub", key), 59);
}

TEST_F(WrongClock, a_node_alone_corrects_the_ttls_of_a_clock_that_had_gone_back) {
  w.add("a", {}, [](CoreOptions& options) { options.badge = Badge{.store = 1, .cluster = 1}; });
  ASSERT_TRUE(put("a", "before", hours(1)));
  restart("a", -days(1800));
  ASSERT_TRUE(put("a", "meanwhile", hours(1)));
  set_clock("a", {});
  for (const char* key : {"before", "meanwhile"}) EXPECT_EQ(time_left("a", key), 60);
}

}  // namespace core_wrong_clock_test
}  // namespace rejoin::node::worlds
