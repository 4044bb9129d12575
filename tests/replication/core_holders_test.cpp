// Which nodes an erasure waits for.
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "fleet_cluster.h"

namespace rejoin::node::worlds::core_holders_test {

using Names = std::set<std::string>;

class CoreHolders : public FleetCluster {
 protected:
  static SpaceList spaces(bool has_space) {
    SpaceList list{{members_space, true}};
    if (has_space) list.emplace_back("s", true);
    return list;
  }
  void write_once_there_are(std::size_t members) {
    ASSERT_TRUE(w.run_until([&] { return w.core("a").members().size() == members; }));
    write_ = w.put("a", "x", 1).event->id();
  }
  Names awaited() {
    Names names = w.core("a").awaited_for("s", write_, {"a"}, w.now_of("a"));
    w.drain("a");
    return names;
  }
  bool comes_to_await(const Names& names) {
    for (int second = 0; second < 300 && awaited() != names; ++second) w.run_for(seconds(1));
    return awaited() == names;
  }

 private:
  Dot write_;
};

TEST_F(CoreHolders, a_member_of_an_overlay_is_awaited_only_if_it_has_the_space) {
  for (const std::string name : {"a", "b", "c"}) {
    const auto adjust = [&](CoreOptions& options) { options.overlay->endpoint = name; };
    add(name, {"a"}, adjust, spaces(name != "c"));
  }
  write_once_there_are(3);
  EXPECT_TRUE(comes_to_await({"b"}));
  ASSERT_TRUE(w.core("c").open_space("s", {}, w.now_of("c")));
  w.drain("c");
  EXPECT_TRUE(comes_to_await({"b", "c"}));
}

TEST_F(CoreHolders, a_member_beyond_the_static_peers_is_awaited_only_if_it_has_the_space) {
  w.add("a", {"b"}, {}, spaces(true));
  w.add("b", {"a", "c", "d"}, {}, spaces(true));
  w.add("c", {"b"}, {}, spaces(true));
  w.add("d", {"b"}, {}, spaces(false));
  write_once_there_are(4);
  EXPECT_EQ(awaited(), (Names{"b", "c", "d"}));
  EXPECT_TRUE(comes_to_await({"b", "c"}));
  w.add("late", {"b"}, {}, spaces(false));
  ASSERT_TRUE(w.run_until([&] { return w.core("a").members().size() == 5; }));
  EXPECT_TRUE(comes_to_await({"b", "c"}));
}

}  // namespace rejoin::node::worlds::core_holders_test
