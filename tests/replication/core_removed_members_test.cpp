// A member that was removed by hand stays out until it is admitted again.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "text_cluster.h"

namespace rejoin::node::worlds::core_removed_members_test {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;

// With and without an overlay.
class CoreRemovedMembers : public TextCluster, public testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    if (!GetParam()) overlay.reset();
    start_overlay(3);
    w.core("c").add_peer("b", w.now_of("c"));
    w.machine("c").options.peers.emplace_back("b");
    w.run_for(seconds(20));
  }
  bool has(const std::string& node, const std::string& key) {
    return w.document(node).root().contains(key, Type::reg);
  }
  void expect_c_is_out(const std::string& key) {
    w.put("b", key, 1);
    w.put("c", "stray", key);
    w.run_for(seconds(40));
    EXPECT_TRUE(has("a", key));
    EXPECT_FALSE(has("c", key));
    for (const char* member : {"a", "b"}) {
      EXPECT_FALSE(has(member, "stray")) << member;
      EXPECT_THAT(w.core(member).options().members, ElementsAre("a", "b")) << member;
    }
  }
  Status admit(const std::string& member, const std::string& at) {
    Status admitted = w.core(at).admit_member(member, "operator", w.now_of(at));
    w.drain(at);
    return admitted;
  }
};

TEST_P(CoreRemovedMembers, stay_out_through_restarts_until_they_are_admitted) {
  take_out("c");
  w.run_for(seconds(1));
  expect_c_is_out("first");
  EXPECT_THAT(w.core("a").remarks(), Contains(HasSubstr("`rejoin members --admit c`")));
  for (const char* name : {"a", "b", "c"}) restart(name);
  expect_c_is_out("second");

  ASSERT_TRUE(admit("c", "b").ok());
  ASSERT_TRUE(w.converge()) << w.describe();
  EXPECT_TRUE(has("c", "second") && has("a", "stray"));
  EXPECT_THAT(w.core("a").options().members, ElementsAre("a", "b", "c"));
  EXPECT_THAT(w.core("a").remarks(), ElementsAre());
  EXPECT_EQ(admit("c", "a").error().code, ErrorCode::not_found);

  take_out("c");
  w.run_for(seconds(1));
  w.put("a", "third", 1);
  w.run_for(seconds(40));
  EXPECT_FALSE(has("c", "third"));
}

TEST_P(CoreRemovedMembers, stay_out_although_they_have_joined_again_beyond_a_partition) {
  w.isolate("a");
  take_out("c");
  replace("c");
  w.run_for(seconds(30));
  w.heal();
  w.run_for(seconds(40));
  expect_c_is_out("after");
}

TEST_P(CoreRemovedMembers, do_not_include_one_that_has_left_by_itself) {
  take_out("c", "c");
  w.run_for(seconds(10));
  restart("c");
  w.put("a", "after", 1);
  EXPECT_TRUE(w.run_until([&] { return has("c", "after"); }));
}

INSTANTIATE_TEST_SUITE_P(Overlay, CoreRemovedMembers, testing::Bool());

}  // namespace rejoin::node::worlds::core_removed_members_test
