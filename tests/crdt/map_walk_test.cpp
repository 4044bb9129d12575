#include "rejoin/crdt/types/map_walk.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <random>
#include <set>

#include "paged_site.h"
#include "rejoin/crdt/value_scan.h"

namespace rejoin::map_walk_test {

const ReplicaId replica = ReplicaId::from_words(1, 1);

std::string name_of(int number) { return std::to_string(100'000 + number); }

void add_maps(PagedSite& site, int count) {
  site.commit([&](MapRef root) {
    for (int i = 0; i < count; ++i) ASSERT_TRUE(root.map(name_of(i)).counter("n").add(1));
  });
}

// The memory of the nodes that were accessed since the previous call.
std::size_t accessed_bytes(Document& document) {
  const std::size_t bytes = document.pack_idle(SIZE_MAX);
  return bytes + document.pack_idle(SIZE_MAX);
}

TEST(MapWalk, a_later_page_does_not_visit_all_resident_children) {
  PagedSite site(replica);
  add_maps(site, 20'000);
  EXPECT_EQ(children_from(site.document.root(), "", "", 64).size(), 64u);
  const std::size_t all = accessed_bytes(site.document);
  EXPECT_EQ(children_from(site.document.root(), "", name_of(64), 64).back().name, name_of(127));
  EXPECT_LT(accessed_bytes(site.document), all / 10);

  ValueScan scan{Path(), ""};
  scan.step(site.document, [](std::string_view) {});
  accessed_bytes(site.document);
  scan.step(site.document, [](std::string_view) {});
  EXPECT_LT(accessed_bytes(site.document), all / 10);
}

TEST(MapWalk, a_page_does_not_read_the_store_beyond_its_end) {
  PagedSite site(replica);
  add_maps(site, 5000);
  site.cool();
  const MapView root = site.document.root();
  for (int i = 0; i < 4999; ++i) ASSERT_TRUE(root.contains(name_of(i), Type::map));
  site.disk->scans_left = 20;
  EXPECT_EQ(children_from(root, "", "", 10).size(), 10u);
  site.disk->scans_left = 20;
  EXPECT_EQ(children_from(root, "10001", "", SIZE_MAX).size(), 10u);
  site.disk->scans_left = 1000;
  EXPECT_NO_THROW(ValueScan(Path(), "").step(site.document, [](std::string_view) {}));
}

TEST(MapWalk, next_maps_is_newest_first_unless_children_are_evicted) {
  PagedSite site(replica);
  add_maps(site, 5);
  EXPECT_EQ(next_maps(site.document.root(), name_of(2), 9), (std::vector{name_of(1), name_of(0)}));
  EXPECT_EQ(next_maps(site.document.root(), "missing", 9), std::nullopt);
  site.cool();
  EXPECT_EQ(next_maps(site.document.root(), name_of(2), 9), (std::vector{name_of(3), name_of(4)}));
}

RC_GTEST_PROP(MapWalk, pages_match_a_sorted_set_through_writes_and_evictions,
              (std::uint64_t seed)) {
  std::mt19937_64 random(seed);
  const auto any_name = [&] { return std::to_string(random() % 600); };
  PagedSite site(replica);
  std::set<Child> model;
  const auto toggle = [&](MapRef root) {
    const Child child{any_name(), random() % 2 == 0 ? Type::reg : Type::counter};
    if (model.erase(child) > 0) return root.remove(child.name, child.type);
    model.erase({child.name, child.type == Type::reg ? Type::counter : Type::reg});
    model.insert(child);
    return child.type == Type::reg ? root.reg(child.name).set(1) : root.counter(child.name).set(1);
  };
  for (int step = 0; step < 200; ++step) {
    site.commit([&](MapRef root) {
      for (int i = 0; i < (step == 0 ? 800 : 3); ++i) RC_ASSERT(toggle(root).ok());
    });
    if (random() % 100 == 0) site.cool();

    const std::string prefix = random() % 4 == 0 ? any_name().substr(0, 1) : "";
    const std::string from = any_name();
    const std::size_t most = std::size_t{1} << random() % 6;
    std::vector<Child> expected;
    std::ranges::copy_if(model, std::back_inserter(expected), [&](const Child& child) {
      return child.name >= from && child.name.starts_with(prefix) && expected.size() < most;
    });
    RC_ASSERT(children_from(site.document.root(), prefix, from, most) == expected);
  }
}

}  // namespace rejoin::map_walk_test
