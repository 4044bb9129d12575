#include <gtest/gtest.h>

#include "paged_site.h"

namespace rejoin::prefetch_test {

const ReplicaId own_id = ReplicaId::from_words(1, 1);

Path item_path(int number) { return Path::parse("/items/i" + std::to_string(number)).value(); }

void set_item(PagedSite& site, int number, const std::string& text) {
  site.commit([&](MapRef root) { ASSERT_TRUE(root.at(item_path(number)).reg("text").set(text)); });
}

std::optional<Value> item(const PagedSite& site, int number) {
  return site.document.root().at(item_path(number)).reg("text").get();
}

struct Prefetching : testing::Test {
  Prefetching() {
    for (int i = 0; i < 100; ++i) set_item(site, i, std::string(200, 'x'));
    site.cool();
  }

  Prefetch read_item(int number) {
    Prefetch prefetch;
    prefetch.add(site.document, item_path(number));
    prefetch.read();
    return prefetch;
  }
  // Leaves /items in memory, and its children evicted.
  void load_map() { ASSERT_TRUE(read_item(0).install(site.document).value()); }

  PagedSite site{own_id};
};

TEST_F(Prefetching, makes_present_and_absent_paths_readable_without_the_disk) {
  load_map();
  EXPECT_FALSE(read_item(7).install(site.document).value());
  EXPECT_FALSE(read_item(700).install(site.document).value());
  site.disk->scans_left = 0;
  EXPECT_EQ(item(site, 7), Value(std::string(200, 'x')));
  EXPECT_EQ(item(site, 700), std::nullopt);
  EXPECT_THROW(item(site, 8), LoadError);
}

TEST_F(Prefetching, discards_cells_that_were_changed_and_evicted_meanwhile) {
  load_map();
  Prefetch stale = read_item(7);
  set_item(site, 7, "newer");
  site.cool();
  EXPECT_TRUE(item(site, 8));
  EXPECT_TRUE(stale.install(site.document).value());
  EXPECT_EQ(item(site, 7), Value("newer"));
}

TEST_F(Prefetching, does_not_bring_back_cells_whose_deletion_is_not_stored_yet) {
  load_map();
  Prefetch stale = read_item(7);
  site.commit([](MapRef root) { ASSERT_TRUE(root.map("items").remove("i7", Type::map)); });
  const Clock all = site.document.clock();
  site.document.prune(all, all, all);
  ASSERT_TRUE(stale.install(site.document));
  EXPECT_EQ(item(site, 7), std::nullopt);
  EXPECT_TRUE(site.document.check_invariants());
}

TEST_F(Prefetching, ignores_cells_whose_map_was_evicted_meanwhile) {
  load_map();
  Prefetch orphan = read_item(7);
  site.evict_all();
  ASSERT_TRUE(orphan.install(site.document));
  EXPECT_TRUE(item(site, 8));
  EXPECT_TRUE(site.document.check_invariants());
}

TEST_F(Prefetching, reports_a_failed_read_and_does_not_take_it_for_absence) {
  load_map();
  site.disk->scans_left = 0;
  EXPECT_EQ(read_item(7).install(site.document).error().code, ErrorCode::io);
  site.disk->scans_left.reset();
  EXPECT_TRUE(item(site, 7));
}

}  // namespace rejoin::prefetch_test
