// Members of a large overlay find each other by the spaces that only they have.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "cluster/prefix_set.h"
#include "core_world.h"
#include "rejoin/crdt/value.h"

namespace rejoin::node::worlds::core_rare_spaces_test {

TEST(PrefixSetTest, covers_all_names_and_keeps_families_apart) {
  PrefixSet set;
  for (const std::string family : {"tenant-", "shop/é", "shop/è"}) {
    for (int i = 0; i < 1000; ++i) set.add(family + std::to_string(i * 7));
  }
  EXPECT_LE(set.prefixes().size(), PrefixSet::size_max);
  EXPECT_TRUE(set.covers("tenant-6993"));
  EXPECT_TRUE(set.covers("shop/é0"));
  EXPECT_FALSE(set.covers("other"));
  EXPECT_TRUE(std::ranges::all_of(set.prefixes(), [](auto& one) { return is_valid_utf8(one); }));
}

TEST(CoreRareSpaces, a_node_finds_spaces_beyond_those_that_an_entry_names) {
  constexpr int members = 40;
  World w(1);
  w.check_gate = false;
  const auto name = [](int i) { return "n" + std::to_string(100 + i); };
  for (int i = 0; i < members; ++i) {
    SpaceList spaces{{members_space, true}};
    for (int space = 0; i == 17 && space < 200; ++space)
      spaces.emplace_back("a" + std::to_string(space), true);
    w.add(
        name(i), {name(0)},
        [&](CoreOptions& options) {
          options.overlay = OverlayOptions{.endpoint = name(i), .region = "", .neighbours = 4};
          if (i == 33) options.carried = {{"z*"}};
        },
        spaces);
  }
  w.run_for(std::chrono::seconds(30));
  ASSERT_EQ(std::ranges::count(w.core(name(33)).neighbours(), name(17)), 0);

  ASSERT_TRUE(w.core(name(17)).open_space("z1", {}, w.now_of(name(17))));
  w.put(name(17), "key", 1, "z1");
  EXPECT_TRUE(w.run_until([&] {
    return w.core(name(33)).has_space("z1") && w.document(name(33), "z1").cell_count() > 0;
  }));
}

}  // namespace rejoin::node::worlds::core_rare_spaces_test
