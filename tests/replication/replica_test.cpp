// A replica by itself: it takes inputs and returns effects, without a core.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "rejoin/crdt/types/counter.h"
#include "rejoin/crdt/types/map.h"
#include "rejoin/crdt/types/text.h"
#include "replica/commits.h"
#include "replica/machine.h"
#include "replica/peer_reports.h"
#include "replica/persistence.h"
#include "replica/push.h"
#include "replica/retired_ids.h"
#include "replica/rounds.h"
#include "replica/schedule.h"

namespace rejoin::node::replica_test {

using State = Progress::State;
using Kind = LinkEffect::Kind;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ReplicaTest : public ::testing::Test {
 protected:
  explicit ReplicaTest(CoreOptions chosen = options()) : context(std::move(chosen), {}) {}
  void SetUp() override {
    peers.edit(peer).incarnation = 7;
    peers.edit(peer).alive = true;
  }

  template <class Input, class... Arguments>
  Effects run(const Input& input, const Arguments&... arguments) {
    Effects effects;
    Step step(context, view, holders, replica, effects);
    (void)input(step, arguments...);
    machine::finish(step);
    return effects;
  }
  Effects write() {
    const commits::Write add = [](Transaction& t) { return t.root().counter("n").add(1); };
    return run(commits::transact, std::string(), std::string(), add);
  }
  // Applies the first write of another replica, and stores an own write that depends on it.
  void write_after(const ReplicaId& writer) {
    Document other(writer);
    Transaction transaction = other.begin({HybridTime::from_millis(1), "", ""});
    transaction.root().counter("n").add(1).value();
    replica.document().apply(*transaction.commit()).value();
    write();
    begin_batch();
    end_batch();
  }
  void begin_batch() {
    run(persistence::begin_batch);
    ticket = log.begin({})->ticket;
  }
  // Returns the last dot of each event that is then pushed.
  std::vector<Sequence> end_batch() {
    log.end(ticket, {});
    run(persistence::end_batch, persistence::take_in_flight(replica));
    return pushed();
  }
  std::vector<Sequence> pushed() {
    std::vector<Sequence> lasts;
    for (const Effects::Message& message : run(push::flush).messages) {
      for (const EventPtr& event : std::get<transport::Events>(message.body).events)
        lasts.push_back(event->last());
    }
    return lasts;
  }
  static std::vector<Kind> kinds(const Effects& effects) {
    std::vector<Kind> all;
    for (const LinkEffect& effect : effects.links) all.push_back(effect.kind);
    return all;
  }
  State state() { return replica.progress(peer).state(); }
  static CoreOptions options() {
    CoreOptions options;
    options.name = "a";
    return options;
  }

  Context context;
  BatchQueue log{context};
  MemberList members{context};
  ReplicaSet holders{context, members};
  DeviceIndex devices{context};
  PeerTable peers{context, members, devices};
  Timekeeper time{context, peers};
  HubTimes hubs;
  RestoreWait restore;
  Debts debts;
  NodeView view{peers, devices, log, time, hubs, restore, debts};
  const Peer& peer = peers.add("b", true);
  Replica replica{"s", 0, true, Document(ReplicaId::from_words(1, 1)), 1U << 20};
  std::uint64_t ticket = 0;
};

TEST_F(ReplicaTest, a_write_returns_a_record_and_touches_nothing_else) {
  const Effects effects = write();
  ASSERT_EQ(effects.records.size(), 1U);
  EXPECT_EQ(std::get<LogRecord>(effects.records[0]).kind, RecordKind::event);
  EXPECT_TRUE(effects.joins_batch && effects.has_changed);
  EXPECT_TRUE(effects.messages.empty());
  EXPECT_FALSE(log.has_records());
}

TEST_F(ReplicaTest, own_events_leave_when_their_batch_is_durable) {
  write();
  begin_batch();
  write();
  write();
  EXPECT_THAT(pushed(), IsEmpty());
  EXPECT_THAT(end_batch(), ElementsAre(1));
  begin_batch();
  EXPECT_THAT(end_batch(), ElementsAre(2, 3));
}

TEST_F(ReplicaTest, the_sendable_clock_omits_own_writes_that_are_not_durable) {
  write();
  EXPECT_TRUE(replica.sendable_clock().empty());
  const Clock after_one = replica.document().clock();
  begin_batch();
  end_batch();
  write();
  EXPECT_EQ(replica.sendable_clock(), after_one);
  EXPECT_EQ(replica.durable_clock(), after_one);
  EXPECT_EQ(replica.check(log.next(), log.durable()), nullptr);
}

TEST_F(ReplicaTest, a_report_waits_for_the_writes_that_it_reveals) {
  write();
  const transport::ClockReport request{
      .space = "s", .applied = {}, .durable = {}, .state = {}, .want_reply = true};
  const Effects effects = run(machine::on_report, peer, request, true);
  ASSERT_EQ(effects.messages.size(), 1U);
  EXPECT_EQ(effects.messages[0].barrier, log.next());
  EXPECT_EQ(state(), State::streaming);
}

TEST_F(ReplicaTest, the_link_is_told_when_a_peer_enters_or_leaves_sync) {
  EXPECT_EQ(state(), State::unknown);
  EXPECT_THAT(kinds(run(peer_reports::on_agreement, peer)), ElementsAre(Kind::in_sync));
  EXPECT_THAT(kinds(write()), ElementsAre(Kind::out_of_sync));
  EXPECT_EQ(state(), State::streaming);
  EXPECT_THAT(kinds(write()), IsEmpty());
}

TEST_F(ReplicaTest, a_peer_without_the_space_gets_no_events_until_it_mentions_it) {
  EXPECT_THAT(kinds(run(peer_reports::on_absence, peer)), ElementsAre(Kind::absent));
  write();
  begin_batch();
  EXPECT_THAT(end_batch(), IsEmpty());
  const transport::Events none{"s", {}};
  EXPECT_THAT(kinds(run(machine::on_events, peer, none)),
              ElementsAre(Kind::present, Kind::out_of_sync));
  EXPECT_EQ(state(), State::unknown);
}

TEST_F(ReplicaTest, a_new_epoch_voids_what_was_known) {
  run(peer_reports::on_agreement, peer);
  ++peers.edit(peer).epoch;
  EXPECT_EQ(replica.find(peer), nullptr);
  EXPECT_EQ(state(), State::unknown);
}

TEST_F(ReplicaTest, it_follows_a_retirement_only_with_all_writes_of_the_peer) {
  const ReplicaId former = ReplicaId::from_words(2, 2);
  write_after(former);
  Clock shared;
  shared.set(former, 1);

  Clock named;
  named.set(ReplicaId::from_words(3, 3), 1);
  Clock ahead = shared;
  ahead.join(named);
  run(retired_ids::follow, named, ahead);
  EXPECT_TRUE(replica.document().retired().empty());
  run(retired_ids::follow, Clock(), shared);
  EXPECT_EQ(replica.document().retired().get(former), 1U);
}

TEST_F(ReplicaTest, a_peer_that_may_lack_the_writes_of_a_retired_id_gets_no_events) {
  const Dot former{ReplicaId::from_words(2, 2), 1};
  run(peer_reports::on_agreement, peer);
  write_after(former.replica);
  ASSERT_EQ(state(), State::streaming);

  Clock ids;
  ids.advance(former);
  run(retired_ids::retire, ids);
  EXPECT_EQ(state(), State::needs_state);
  EXPECT_FALSE(replica.progress(peer).stores(former, replica.document()));
  write();
  begin_batch();
  EXPECT_THAT(end_batch(), IsEmpty());
}

TEST_F(ReplicaTest, a_peer_that_stores_the_writes_of_a_retired_id_still_gets_events) {
  const Dot former{ReplicaId::from_words(2, 2), 1};
  write_after(former.replica);
  run(peer_reports::on_agreement, peer);

  Clock ids;
  ids.advance(former);
  run(retired_ids::retire, ids);
  EXPECT_TRUE(replica.progress(peer).stores(former, replica.document()));
  write();
  begin_batch();
  EXPECT_THAT(end_batch(), ElementsAre(2));
}

TEST_F(ReplicaTest, an_id_of_the_last_round_is_in_use_until_its_member_reports_another) {
  const ReplicaId id = ReplicaId::from_words(0x0202020202020202, 2);
  const Tally::Entry own{transport::census_rounds, {}, 1};
  const Tally::Entry theirs{transport::census_rounds, {2, 2, 2, 2}, 7};
  members.roster = Roster({"a", "b"}, "a");
  replica.round.tally = Tally(2, 0, own);
  replica.round.tally.join({own, theirs});
  replica.round.writers = {theirs.writer};
  const auto is_in_use = [&] {
    Effects effects;
    return rounds::is_in_use(Step(context, view, holders, replica, effects), id);
  };

  replica.progress(peer).writer = ReplicaId();
  EXPECT_TRUE(is_in_use());
  replica.progress(peer).writer = id;
  EXPECT_TRUE(is_in_use());
  replica.progress(peer).writer = ReplicaId::from_words(3, 3);
  EXPECT_FALSE(is_in_use());
}

TEST_F(ReplicaTest, a_hub_may_write_what_its_device_reads) {
  context.grant.emplace().permissions.read = {"catalogue"};
  const LinkPolicy hub = link_policy(Part(context), members, "hub", {});
  EXPECT_TRUE(hub.may_write("catalogue"));
  EXPECT_FALSE(hub.may_write("other"));
}

// The replica and its peer are the only members. The peer completes each stability round at once.
class ReplicaRounds : public ReplicaTest {
 protected:
  static constexpr Micros grace_period = std::chrono::minutes(10);

  ReplicaRounds() : ReplicaTest(with_members()) {}
  static CoreOptions with_members() {
    CoreOptions chosen = options();
    chosen.members = {"a", "b"};
    chosen.forget_after = grace_period;
    chosen.compact_after_removals = 0;
    return chosen;
  }

  void run_for(Micros span) {
    const Micros end = context.now.monotonic + span;
    while (replica.deadline <= end) {
      context.now.monotonic = std::max(context.now.monotonic, replica.deadline);
      run(machine::tick);
      if (!replica.round.tally.is_over()) answer_round();
    }
    context.now.monotonic = end;
  }
  void answer_round() {
    std::vector<Tally::Entry> entries = replica.round.tally.entries();
    Tally::Entry& theirs = entries.at(1) = {transport::census_rounds, {}, peer.incarnation};
    std::copy_n(peer_id.bytes.begin(), theirs.writer.size(), theirs.writer.begin());
    receive_tally(replica.round.number, std::move(entries));
  }
  void receive_tally(std::uint64_t number, std::vector<Tally::Entry> entries) {
    transport::Census tally{"s", number, members.roster.hash, std::move(entries)};
    run([&](Step& step) { rounds::on_tally(step, peer, tally); });
  }
  void make_stable() {
    replica.garbage.mark = replica.document().clock();
    run(schedule::collection);
    run_for(2 * grace_period);
    ASSERT_TRUE(replica.garbage.stable.clock().includes(replica.garbage.mark));
  }

  // They differ in the prefix by which rounds identify them.
  const ReplicaId first_id = ReplicaId::from_words(0x0202020202020202, 2);
  const ReplicaId second_id = ReplicaId::from_words(0x0303030303030303, 2);
  ReplicaId peer_id = first_id;
};

TEST_F(ReplicaRounds, removed_elements_outlast_the_rounds_of_the_grace_period) {
  const commits::Write insert = [](Transaction& t) {
    return t.root().text("t").insert(0, "abcdef");
  };
  const commits::Write remove = [](Transaction& t) { return t.root().text("t").remove(1, 4); };
  run(commits::transact, std::string(), std::string(), insert);
  run(commits::transact, std::string(), std::string(), remove);
  for (int third = 0; third < 3; ++third) {
    write();  // a new clock needs another round
    begin_batch();
    end_batch();
    run_for(grace_period / 3);
  }
  ASSERT_GE(replica.round.number, 2U);
  EXPECT_EQ(context.counters.elements_forgotten, 0U);

  run_for(grace_period);
  EXPECT_GT(context.counters.elements_forgotten, 0U);
}

TEST_F(ReplicaRounds, an_id_that_only_rounds_name_is_not_retired) {
  write_after(first_id);
  ASSERT_NO_FATAL_FAILURE(make_stable());
  run_for(2 * grace_period);
  ASSERT_TRUE(replica.progress(peer).writer.is_nil());
  EXPECT_TRUE(replica.document().retired().empty());

  peer_id = second_id;
  write_after(second_id);
  ASSERT_NO_FATAL_FAILURE(make_stable());
  EXPECT_EQ(replica.document().retired().get(first_id), 1U);
  EXPECT_EQ(replica.document().retired().get(second_id), 0U);
}

TEST_F(ReplicaRounds, an_id_that_is_replaced_after_a_failed_round_is_retired) {
  write_after(first_id);
  ASSERT_NO_FATAL_FAILURE(make_stable());
  receive_tally(replica.round.number + 1, {});
  run_for(grace_period);
  ASSERT_TRUE(replica.round.tally.has_failed());
  ASSERT_TRUE(replica.document().retired().empty());

  // There is no garbage, so only the surplus id can start another round.
  replica.progress(peer).writer = peer_id = second_id;
  write_after(second_id);
  run_for(grace_period);
  EXPECT_EQ(replica.document().retired().get(first_id), 1U);
}

}  // namespace rejoin::node::replica_test
