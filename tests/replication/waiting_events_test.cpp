// Events that came before what they depend on, and those that are kept to be sent again.
#include "replica/waiting_events.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <list>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
#include "replica/recent_events.h"

namespace rejoin::node {
namespace waiting_events_test {

using std::chrono::seconds;
using ::testing::ElementsAre;

class EventsTest : public ::testing::Test {
 protected:
  EventPtr write() {
    Transaction transaction = writer.begin({HybridTime{++time << 16}, "", ""});
    (void)transaction.root().counter("n").add(1);
    return transaction.commit();
  }
  static constexpr std::size_t much = 1 << 20;
  Document writer{ReplicaId::from_words(1, 1)};
  Document reader{ReplicaId::from_words(2, 2)};
  std::uint64_t time = 0;
};

TEST_F(EventsTest, wait_for_their_turn) {
  const EventPtr one = write();
  const EventPtr two = write();
  const EventPtr three = write();
  WaitingEvents waiting;
  EXPECT_TRUE(waiting.add(three, 0, seconds(1), much));
  EXPECT_TRUE(waiting.add(two, 4, seconds(2), much));
  EXPECT_FALSE(waiting.take_ready(reader));
  (void)reader.apply(*one);
  const auto ready = waiting.take_ready(reader);
  ASSERT_TRUE(ready);
  EXPECT_EQ(ready->event, two);
  EXPECT_EQ(ready->from, 4u);
  EXPECT_EQ(waiting.count(), 1u);
}

TEST_F(EventsTest, wait_within_a_bound_and_not_for_ever) {
  const EventPtr one = write();
  const EventPtr two = write();
  WaitingEvents waiting;
  EXPECT_TRUE(waiting.add(two, 0, seconds(1), much));
  EXPECT_FALSE(waiting.add(one, 0, seconds(2), waiting.bytes()));
  EXPECT_EQ(waiting.drop_older_than(seconds(2)), std::chrono::microseconds::max());
  EXPECT_TRUE(waiting.empty());
  EXPECT_EQ(waiting.bytes(), 0u);
}

TEST_F(EventsTest, that_are_recent_are_found_by_what_one_has) {
  RecentEvents recent(much);
  const EventPtr one = write();
  const Clock after_one = writer.clock();
  const EventPtr two = write();
  const EventPtr three = write();
  Position gate = 0;
  for (const EventPtr& event : {one, two, three}) {
    recent.add(event, ++gate, RecentEvents::from_here, seconds(1));
  }
  EXPECT_EQ(recent.bytes_beyond(after_one, writer.clock()),
            two->encoded().size() + three->encoded().size());
  EXPECT_THAT(recent.collect(after_one, writer.clock(), 3, much), ElementsAre(two, three));
  EXPECT_THAT(recent.collect(after_one, writer.clock(), 2, much), ElementsAre(two));
}

TEST_F(EventsTest, that_are_old_make_room) {
  const EventPtr one = write();
  RecentEvents recent(one->encoded().size() + 1);
  recent.add(one, 0, RecentEvents::from_here, seconds(1));
  const EventPtr two = write();
  recent.add(two, 0, RecentEvents::from_here, seconds(2));
  EXPECT_FALSE(recent.bytes_beyond(Clock(), writer.clock()));
  EXPECT_EQ(recent.end_number() - recent.begin_number(), 1u);
}

}  // namespace waiting_events_test
}  // namespace rejoin::node
