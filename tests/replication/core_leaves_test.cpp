// How many leaves a hub serves.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "core_world.h"

namespace rejoin::node::worlds::core_leaves_test {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

void add_member(World& w, const std::string& name, const OverlayOptions& overlay) {
  const auto peers = overlay.leaf ? std::vector<std::string>{"hub"} : std::vector<std::string>{};
  w.add(name, peers, [&](CoreOptions& options) { options.overlay = overlay; },
        {{"s", true}, {members_space, true}});
}

OverlayOptions leaf() {
  OverlayOptions overlay;
  overlay.leaf = true;
  return overlay;
}

TEST(CoreLeaves, a_hub_has_no_limit_by_default) {
  World w(1);
  w.check_gate = false;
  add_member(w, "hub", {});
  w.put("hub", "price", 1);
  for (int i = 0; i < 40; ++i) add_member(w, "shop" + std::to_string(i), leaf());
  EXPECT_TRUE(w.converge("s", seconds(15)));
  EXPECT_THAT(w.core("hub").peer_problems(w.now_of("hub")), IsEmpty());
}

TEST(CoreLeaves, both_sides_name_a_configured_limit) {
  World w(2);
  OverlayOptions limited;
  limited.leaves_max = 1;
  add_member(w, "hub", limited);
  w.put("hub", "price", 1);
  add_member(w, "first", leaf());
  ASSERT_TRUE(w.converge());
  add_member(w, "second", leaf());
  for (int second = 0; second < 200; ++second) {
    w.run_for(seconds(1));
    ASSERT_THAT(w.core("hub").peer_problems(w.now_of("hub")),
                ElementsAre(HasSubstr("'second' because this node has reached its limit of 1")));
    const auto peers = w.core("second").status("s", w.now_of("second")).peers;
    ASSERT_EQ(peers.size(), 1U);
    ASSERT_THAT(peers[0].trouble, HasSubstr("limit of 1 leaves (overlay.leaves_max)"));
  }

  w.crash("first");
  EXPECT_TRUE(w.converge());
  w.run_for(seconds(130));
  EXPECT_THAT(w.core("hub").peer_problems(w.now_of("hub")), IsEmpty());
}

}  // namespace rejoin::node::worlds::core_leaves_test
