// An upgrade is a partition: nodes of different protocol versions refuse each other, and wait.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fleet_cluster.h"

namespace rejoin::node::worlds::core_other_protocol_test {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;

class CoreOtherProtocol : public FleetCluster {
 protected:
  void start_members(const Adjust& adjust) {
    add("a", {"b", "old"}, adjust);
    add("b", {"a", "old"}, adjust);
    add("old", {"a", "b"}, adjust);
    w.run_for(seconds(10));
  }
  // Restarts "old". Its messages, and those to it, then arrive with the version of release 0.3.0.
  void run_old_release() {
    w.tap = [this](const std::string& from, const Send& send) {
      if (from != "old" && send.to != "old") return true;
      w.deliver(from, send.to, transport::encode(transport::decode(send.bytes).value(), 1));
      return false;
    };
    restart("old");
  }
  void upgrade() {
    w.tap = nullptr;
    restart("old");
  }
  bool is_member(const std::string& name) {
    return w.document("a", members_space).root().contains(name, Type::reg);
  }
  // Whether "old" stays a member while it is refused, and is removed when it later stays away.
  void expect_eviction_only_after_upgrade() {
    run_old_release();
    w.run_for(seconds(30));
    w.crash("old");
    w.run_for(3 * patience);
    EXPECT_TRUE(is_member("old"));

    w.tap = nullptr;
    w.start("old");
    w.run_for(seconds(30));
    w.crash("old");
    EXPECT_TRUE(w.run_until([&] { return !is_member("old"); }, 3 * patience));
  }
};

TEST_F(CoreOtherProtocol, is_refused_with_the_reason_and_merges_after_the_upgrade) {
  start_members([](CoreOptions&) {});
  run_old_release();
  w.put("a", "new", 1);
  w.put("old", "old", 2);
  w.run_for(seconds(30));
  EXPECT_FALSE(w.document("a").root().reg("old").get());
  EXPECT_FALSE(w.document("old").root().reg("new").get());
  EXPECT_TRUE(std::ranges::any_of(w.machine("a").notices, [](const Notice& notice) {
    return notice.kind == Notice::Kind::rejected && notice.peer == "old" &&
           notice.detail.find("uses protocol version 1, but") != std::string::npos;
  }));
  EXPECT_THAT(w.core("a").remarks(), Contains(HasSubstr("refused 'old' for another protocol")));

  upgrade();
  ASSERT_TRUE(w.converge());
  EXPECT_EQ(w.document("a").root().reg("old").get(), Value(2));
  EXPECT_EQ(w.document("old").root().reg("new").get(), Value(1));
  w.run_for(seconds(10));
  EXPECT_THAT(w.core("a").remarks(), IsEmpty());
}

TEST_F(CoreOtherProtocol, a_refused_member_is_not_removed_as_dead) {
  start_members([](CoreOptions& options) { options.overlay->remove_dead_after = patience; });
  expect_eviction_only_after_upgrade();
}

TEST_F(CoreOtherProtocol, a_refused_leaf_is_not_given_up) {
  add("a", {}, [](CoreOptions&) {});
  add("old", {"a"}, [](CoreOptions& options) { options.overlay->leaf = true; });
  w.run_for(seconds(10));
  expect_eviction_only_after_upgrade();
}

TEST_F(CoreOtherProtocol, tombstones_wait_for_a_refused_member_but_not_for_an_absent_one) {
  start_members([](CoreOptions&) {});
  w.put("a", "key", 1);
  ASSERT_TRUE(w.converge());
  run_old_release();
  w.write("a", [](Transaction& t) { return t.root().remove("key", Type::reg); });
  w.run_for(3 * patience);
  EXPECT_GT(w.document("a").touch_count(), 0U);

  w.crash("old");
  restart("a");
  EXPECT_TRUE(w.run_until([&] { return w.document("a").touch_count() == 0; }, 5 * patience));
}

}  // namespace rejoin::node::worlds::core_other_protocol_test
