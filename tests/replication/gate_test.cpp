// Nothing leaves that reveals own writes which a crash could still take back.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sending/outbox.h"
#include "space/space_replica.h"

namespace rejoin::node {
namespace gate_test {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class SpaceGateTest : public ::testing::Test {
 protected:
  // An own write that is durable when the log is up to `gate`.
  EventPtr write(Position gate) {
    Transaction transaction = space.document.begin({HybridTime{gate << 16}, "", ""});
    (void)transaction.root().counter("n").add(1);
    EventPtr event = transaction.commit();
    space.set_gate(gate);
    space.keep_back(gate, event);
    return event;
  }
  RecentEvents::Pool pool;
  SpaceReplica space{"main", 0, true, Document(ReplicaId::from_words(1, 1)), 1 << 20, pool};
};

TEST_F(SpaceGateTest, own_events_leave_when_they_are_durable_and_in_order) {
  const EventPtr one = write(1);
  const Clock after_one = space.document.clock();
  const EventPtr two = write(2);
  const EventPtr three = write(3);
  EXPECT_THAT(space.became_durable(after_one, 1), ElementsAre(one));
  EXPECT_THAT(space.became_durable(space.document.clock(), 3), ElementsAre(two, three));
  EXPECT_THAT(space.became_durable(space.document.clock(), 3), IsEmpty());
}

TEST_F(SpaceGateTest, peers_are_told_of_a_clock_without_what_is_not_durable) {
  EXPECT_TRUE(space.sendable_clock().empty());
  write(1);
  const Clock after_one = space.document.clock();
  (void)space.became_durable(after_one, 1);
  write(2);
  EXPECT_EQ(space.sendable_clock(), after_one);
  EXPECT_EQ(space.durable_part(), after_one);
  EXPECT_NE(space.document.clock(), after_one);
  EXPECT_EQ(space.check(2), nullptr);
}

class OutboxTest : public ::testing::Test {
 protected:
  bool add(const std::string& bytes, Position gate, Position durable) {
    return outbox.add({Send{"b", bytes, "test"}}, gate, durable);
  }
  std::vector<std::string> taken() {
    std::vector<std::string> all;
    for (const Outgoing& one : outbox.take()) all.push_back(one.send.bytes);
    return all;
  }
  Outbox outbox{10};
};

TEST_F(OutboxTest, a_message_waits_until_its_position_is_durable) {
  EXPECT_TRUE(add("late", 7, 3));
  EXPECT_TRUE(add("now", 3, 3));
  EXPECT_TRUE(add("free", 0, 3));
  EXPECT_THAT(taken(), ElementsAre("now", "free"));
  outbox.release(6);
  EXPECT_THAT(taken(), IsEmpty());
  outbox.release(7);
  EXPECT_THAT(taken(), ElementsAre("late"));
  EXPECT_EQ(outbox.gated_bytes(), 0u);
}

TEST_F(OutboxTest, what_waits_takes_no_more_room_than_it_may) {
  EXPECT_TRUE(add("12345678", 1, 0));
  EXPECT_FALSE(add("abc", 1, 0));
  EXPECT_TRUE(add("ab", 1, 0));
  outbox.release(1);
  EXPECT_THAT(taken(), ElementsAre("12345678", "ab"));
}

}  // namespace gate_test
}  // namespace rejoin::node
