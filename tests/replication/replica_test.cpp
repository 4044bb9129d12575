// A replica by itself: it takes inputs and returns effects, without a core.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "rejoin/crdt/types/counter.h"
#include "rejoin/crdt/types/map.h"
#include "replica/commits.h"
#include "replica/machine.h"
#include "replica/peer_reports.h"
#include "replica/persistence.h"
#include "replica/push.h"
#include "replica/retired_ids.h"
#include "replica/rounds.h"

namespace rejoin::node::replica_test {

using State = Progress::State;
using Kind = LinkEffect::Kind;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ReplicaTest : public ::testing::Test {
 protected:
  void SetUp() override {
    peers.edit(peer).incarnation = 7;
    peers.edit(peer).alive = true;
  }

  template <class Input, class... Arguments>
  Effects run(const Input& input, const Arguments&... arguments) {
    Effects effects;
    Step step(context, view, replica, effects);
    (void)input(step, arguments...);
    machine::finish(step);
    return effects;
  }
  Effects write() {
    const commits::Write add = [](Transaction& t) { return t.root().counter("n").add(1); };
    return run(commits::transact, std::string(), std::string(), add);
  }
  void begin_batch() {
    run(persistence::begin_batch);
    ticket = log.begin({})->ticket;
  }
  // Returns the last dot of each event that is then pushed.
  std::vector<Sequence> end_batch() {
    log.end(ticket, {});
    run(persistence::end_batch);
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

  Context context{options(), {}};
  BatchQueue log{context};
  MemberList members{context};
  DeviceIndex devices{context};
  PeerTable peers{context, members, devices};
  Timekeeper time{context, peers};
  HubTimes hubs;
  NodeView view{peers, members, devices, log, time, hubs};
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
  const Clock after_one = replica.document.clock();
  begin_batch();
  end_batch();
  write();
  EXPECT_EQ(replica.sendable_clock(), after_one);
  EXPECT_EQ(replica.durable_clock(), after_one);
  EXPECT_EQ(replica.check(log.next()), nullptr);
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
  Document other(former);
  Transaction transaction = other.begin({HybridTime::from_millis(1), "", ""});
  transaction.root().counter("n").add(1).value();
  replica.document.apply(*transaction.commit()).value();
  write();
  begin_batch();
  end_batch();

  Clock named;
  named.set(ReplicaId::from_words(3, 3), 1);
  Clock ahead = other.clock();
  ahead.join(named);
  run(retired_ids::follow, named, ahead);
  EXPECT_TRUE(replica.document.retired().empty());
  run(retired_ids::follow, Clock(), other.clock());
  EXPECT_EQ(replica.document.retired().get(former), 1U);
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
    return rounds::is_in_use(Step(context, view, replica, effects), id);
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

}  // namespace rejoin::node::replica_test
