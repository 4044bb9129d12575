// Nothing leaves that reveals own writes which a crash could still take back.
#include "sending/outbox.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rejoin::node {
namespace outbox_test {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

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

}  // namespace outbox_test
}  // namespace rejoin::node
