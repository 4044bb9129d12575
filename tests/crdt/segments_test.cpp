// What long sequences cost in a paged document, and how values that exceed memory are removed.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "rejoin/crdt/types/large_values.h"
#include "rejoin/crdt/types/map_walk.h"
#include "rejoin/crdt/value_scan.h"
#include "small_site.h"

namespace rejoin::segments_test {

constexpr std::size_t memory_max = SmallSite::memory_max;
constexpr std::size_t long_size = 30'000;  // ten times as much
const std::string entry(100, 'e');

std::size_t size_of(const StoredCells& cells) {
  std::size_t bytes = 0;
  for (const auto& [key, content] : cells) bytes += key.size() + content.size();
  return bytes;
}

struct Cost {
  std::size_t loaded = 0;
  std::size_t written = 0;
};

// Of appending, reading the end and a slice, and trimming.
Cost cost_at(Type type, std::size_t size) {
  SmallSite site(1);
  site.grow(type, size);
  Cost cost;
  for (std::size_t i = 0; i < 20; ++i) {
    site.restart();
    site.cache->loaded_bytes = 0;
    site.commit([&](MapRef root) {
      ASSERT_TRUE(site.add(root, type));
      if (type == Type::log) {
        ASSERT_TRUE(root.log("v").entries(size / 2 + i, 5));
      }
      if (type == Type::list) {
        ASSERT_TRUE(root.list("v").at(size / 2 + i) && root.list("v").remove(0));
      }
      if (type == Type::text) {
        ASSERT_TRUE(root.text("v").slice(size * 50, 500) && root.text("v").remove(0, 100));
      }
    });
    cost.loaded += site.cache->loaded_bytes;
    site.begin_checkpoint();
    cost.written += size_of(site.in_flight);
    site.end_checkpoint();
  }
  return cost;
}

TEST(Segments, an_edit_costs_about_the_same_at_any_length) {
  for (const Type type : {Type::list, Type::log, Type::text}) {
    const Cost short_one = cost_at(type, 1000);
    const Cost long_one = cost_at(type, long_size);
    EXPECT_LT(long_one.loaded, 3 * short_one.loaded);
    EXPECT_LT(long_one.written, 3 * short_one.written);
  }
}

TEST(Segments, a_queue_keeps_its_removed_elements_on_disk_until_they_are_collected) {
  for (const bool at_front : {false, true}) {
    SmallSite site(1);
    site.grow(Type::list, 250, at_front);
    for (std::size_t done = 0; done < long_size; done += 250) {
      site.step([&](MapRef root) {
        for (int i = 0; i < 250; ++i) {
          ASSERT_TRUE(site.add(root, Type::list, at_front));
          ASSERT_TRUE(root.list("v").remove(at_front ? 250 : 0));
        }
      });
    }
    EXPECT_GT(SmallSite::bytes_in(*site.disk), 300'000U);
    site.collect();
    EXPECT_LT(SmallSite::bytes_in(*site.disk), 40'000U);
    EXPECT_LT(site.peak, memory_max);
  }
}

TEST(Segments, the_pruning_of_removals_is_stored_before_their_segment_is_evicted) {
  SmallSite site(1);
  site.grow(Type::list, 3000);
  const Clock before = site.document.clock();
  site.step([](MapRef root) {
    for (std::size_t i = 0; i < 20; ++i) ASSERT_TRUE(root.list("v").remove(1490 + i));
  });
  const Clock stable = site.document.clock();
  ASSERT_TRUE(site.document.root().list("v").at(1500));
  const auto knows_removal = [&] { return site.document.tells_since(before); };
  ASSERT_TRUE(knows_removal());
  ASSERT_TRUE(load_garbage(site.document, stable));
  site.document.prune(stable, stable, stable);
  ASSERT_FALSE(knows_removal());
  const std::size_t stored = SmallSite::bytes_in(*site.disk);
  site.evict_all();
  site.checkpoint();
  EXPECT_LT(SmallSite::bytes_in(*site.disk), stored);
}

TEST(Segments, a_removal_that_is_collected_long_after_its_eviction_still_reaches_a_peer) {
  constexpr std::size_t removed_min = 1000;
  SmallSite site(1);
  site.cache->load_bytes_max = 100 * memory_max;
  site.grow(Type::list, 3000);
  Document peer(ReplicaId::from_words(2, 2));
  ASSERT_TRUE(peer.join(site.document));
  site.step([](MapRef root) { ASSERT_TRUE(root.list("v").remove(1500)); });
  const Clock stable = site.document.clock();
  site.rest();
  ASSERT_TRUE(load_garbage(site.document, stable, removed_min));
  site.document.prune(stable, stable, stable);
  ASSERT_TRUE(site.document.root().list("v").at(1500));
  site.document.forget_elements(stable, removed_min);
  ASSERT_TRUE(peer.join(site.document.delta_since(peer.clock())));
  EXPECT_EQ(peer.hash(), site.document.hash());
}

TEST(Segments, the_place_of_a_moved_element_is_kept_while_its_removal_is_evicted) {
  SmallSite site(1);
  site.cache->load_bytes_max = 100 * memory_max;
  site.grow(Type::list, 3000);
  site.step([](MapRef root) {
    for (int i = 0; i < 3; ++i) ASSERT_TRUE(root.list("v").move(500, 2500));
  });
  const Clock stable = site.document.clock();
  Document peer(ReplicaId::from_words(2, 2));
  ASSERT_TRUE(peer.join(site.document));
  Transaction concurrent = peer.begin({});
  ASSERT_TRUE(concurrent.root().list("v").insert(2500, Value("between the last two")));
  const EventPtr insertion = concurrent.commit();

  const EventPtr removal =
      site.step([](MapRef root) { ASSERT_TRUE(root.list("v").remove(2498, 3)); });
  for (int pass = 0; pass < 5; ++pass) {
    site.rest();
    ASSERT_TRUE(site.document.root().list("v").at(2498));
    ASSERT_TRUE(load_garbage(site.document, stable));
    site.document.prune(stable, stable, stable);
    site.document.forget_elements(stable);
  }
  ASSERT_TRUE(site.document.apply(*insertion));
  ASSERT_TRUE(peer.apply(*removal));
  EXPECT_EQ(site.document.root().list("v").at(2498).value(), Value("between the last two"));
  EXPECT_EQ(site.document.hash(), peer.hash());
}

TEST(Segments, a_lagging_peer_merges_only_the_new_ones) {
  for (const bool at_front : {false, true}) {
    SmallSite a(1), b(2);
    a.grow(Type::list, long_size, at_front);
    const std::size_t all = b.merge(a, false);
    a.grow(Type::list, long_size / 3, at_front);
    EXPECT_LT(b.merge(a), all / 2);
    EXPECT_EQ(b.document.hash(), a.document.hash());
    EXPECT_LT(b.peak, memory_max);
  }
}

TEST(Segments, two_long_backlogs_at_one_end_merge_in_little_memory) {
  for (const bool at_front : {false, true}) {
    SmallSite a(1), b(2);
    a.grow(Type::list, 250);
    b.merge(a);
    for (SmallSite* site : {&a, &b}) site->grow(Type::list, long_size / 3, at_front);
    a.merge(b);
    b.merge(a);
    EXPECT_EQ(a.document.hash(), b.document.hash());
    EXPECT_EQ(a.document.root().list("v").size(), 250 + 2 * long_size / 3);
    EXPECT_LT(std::max(a.peak, b.peak), memory_max);
    EXPECT_LT(a.cache->loads + b.cache->loads, long_size);
  }
}

TEST(Segments, the_first_entry_of_a_new_replica_is_placed_without_a_scan) {
  for (const std::uint64_t id : {1, 3}) {
    SmallSite hub(2), device(id);
    hub.grow(Type::log, long_size);
    const EventPtr first = device.step([&](MapRef root) { ASSERT_TRUE(root.log("v").append(1)); });
    ASSERT_TRUE(hub.document.apply(*first));
    EXPECT_EQ(hub.document.root().log("v").at(id == 1 ? 0 : long_size)->value, Value(1));
  }
}

TEST(Segments, a_replica_that_has_missed_a_collection_takes_the_other_sequence) {
  SmallSite a(1), b(2);
  a.grow(Type::list, long_size / 2);
  b.merge(a);
  a.grow(Type::list, long_size / 2);
  for (int i = 0; i < 40; ++i)
    a.step([](MapRef root) { ASSERT_TRUE(root.list("v").remove(0, 250)); });
  a.collect();
  b.merge(a);
  EXPECT_EQ(b.document.hash(), a.document.hash());
  EXPECT_LT(SmallSite::bytes_in(*b.disk), SmallSite::bytes_in(*a.disk) * 11 / 10);
  EXPECT_LT(b.peak, memory_max);
}

TEST(Segments, an_index_is_built_and_values_are_scanned_in_little_memory) {
  SmallSite site(1);
  site.grow(Type::log, long_size);
  site.grow(Type::set, long_size / 3);
  std::erase_if(site.disk->cells, [](const auto& cell) { return is_index_key(cell.first); });
  const StateHash hash = site.document.hash();
  ASSERT_TRUE(
      build_index(site.header, hash, site.paging(), [&](const StoredCells& index, std::size_t) {
        site.disk->write(index);
        return Status();
      }));
  site.document = Document(site.document.self());
  ASSERT_TRUE(open_paged(site.document, site.header, site.paging()));
  site.cache->loaded_bytes = 0;
  const SetView set = site.document.root().map("set").set("v");
  EXPECT_TRUE(set.contains(std::to_string(long_size + 7) + entry));

  SmallSite scanned(2);
  scanned.grow(Type::log, long_size);
  std::size_t found = 0;
  for (ValueScan scan; !scan.is_done();) {
    scan.step(scanned.document, [&](std::string_view value) { found += value == entry ? 1 : 0; });
  }
  EXPECT_EQ(found, long_size);
}

TEST(Segments, a_copy_that_began_with_release_0_2_0_starts_again) {
  SmallSite site(1);
  site.grow(Type::text, 1000);
  const std::string position = copy_page(site.document, "", 1000)->position;
  EXPECT_FALSE(copy_page(site.document, position, 1000)->restarts);
  EXPECT_TRUE(copy_page(site.document, std::string(10, '\xfe') + position, 1000)->restarts);
}

TEST(Segments, a_document_that_is_not_paged_loads_them_and_deletes_them_with_its_next_change) {
  SmallSite site(1);
  site.grow(Type::list, 1000);
  Document whole(site.document.self());
  ASSERT_TRUE(whole.load_header(site.header));
  for (auto cell = site.disk->cells.rbegin(); cell != site.disk->cells.rend(); ++cell) {
    if (!is_index_key(cell->first)) {
      ASSERT_TRUE(whole.load_cell(cell->first, cell->second));
    }
  }
  ASSERT_TRUE(whole.finish_load());
  EXPECT_EQ(whole.hash(), site.document.hash());
  whole.make_all_dirty();
  whole.take_dirty([&](const Document::StoredCell& cell) { site.disk->write({cell}); });
  for (const auto& [key, bytes] : site.disk->cells) EXPECT_FALSE(is_segment_key(key));
}

TEST(Segments, a_copy_with_a_changed_or_missing_cell_fails_its_verification) {
  SmallSite site(1);
  for (const Type type : {Type::list, Type::text, Type::map}) site.grow(type, 250);
  const StagedCopy copy = stage_copy(site.document, "", 100'000, [] {});
  ASSERT_TRUE(verify_copy(copy, 1000));
  std::size_t damaged = 0;
  for (auto& [key, bytes] : copy.cells->cells) {
    const std::size_t at = bytes.find(entry);
    if (is_index_key(key) || at == std::string::npos) continue;
    ++damaged;
    ++bytes[at + 1];
    EXPECT_EQ(verify_copy(copy, 100'000).error().code, ErrorCode::malformed);
    --bytes[at + 1];
  }
  EXPECT_GT(damaged, 260U);
  copy.cells->cells.erase(std::prev(copy.cells->cells.end()));
  EXPECT_FALSE(verify_copy(copy, 1000));
}

TEST(Segments, damage_fails_a_read_or_a_merge_and_crashes_nothing) {
  SmallSite site(1);
  site.grow(Type::list, 500);
  site.step([](MapRef root) { ASSERT_TRUE(root.list("v").remove(100, 200)); });
  std::size_t failures = 0;
  for (auto& [key, bytes] : site.disk->cells) {
    for (std::size_t at = 0; !is_index_key(key) && at < std::min<std::size_t>(bytes.size(), 40);
         ++at) {
      bytes[at] = static_cast<char>(bytes[at] ^ 1);
      Document reader(site.document.self());
      site.cache->loaded_bytes = 0;
      ASSERT_TRUE(open_paged(reader, site.header, site.paging()));
      failures += catch_load_error([&] { (void)reader.root().list("v").values(); }) ? 0 : 1;
      SmallSite receiver(2);
      (void)MergeRun{.part_bytes = 100'000}(receiver,
                                            stage_copy(site.document, "", 100'000, [] {}));
      EXPECT_TRUE(receiver.document.check_invariants());
      bytes[at] = static_cast<char>(bytes[at] ^ 1);
    }
  }
  EXPECT_GT(failures, 50U);
}

TEST(LargeValues, each_type_is_removed_in_parts_that_a_peer_can_apply) {
  for (const Type type :
       {Type::list, Type::log, Type::text, Type::set, Type::sorted_set, Type::map}) {
    SmallSite site(1), peer(2);
    site.grow(type, long_size / 3);
    peer.merge(site);
    std::string position;
    int steps = 0;
    for (bool is_gone = false; !is_gone; ++steps) {
      const EventPtr event = site.step(
          [&](const MapRef& root) { is_gone = remove_part(root, "v", type, position).value(); });
      if (event) {
        ASSERT_TRUE(peer.document.apply(*event));
      }
      peer.rest();
    }
    EXPECT_GT(steps, 10);
    for (SmallSite* each : {&site, &peer}) {
      EXPECT_EQ(each->document.cell_count(), 0U);
      each->collect();
      EXPECT_LT(SmallSite::bytes_in(*each->disk), 100U);
    }
  }
}

TEST(LargeValues, a_small_value_is_removed_at_once) {
  SmallSite site(1);
  site.grow(Type::list, 250);
  std::string position;
  site.step(
      [&](const MapRef& root) { EXPECT_TRUE(*remove_part(root, "v", Type::list, position)); });
  EXPECT_EQ(site.document.cell_count(), 0U);
}

TEST(LargeValues, the_first_children_of_a_map_are_found_without_passing_its_tombstones_again) {
  SmallSite site(1);
  const auto write = [&](int number, bool is_live) {
    site.step([&](MapRef root) {
      RegisterRef cell = root.map("m").reg(std::to_string(1000 + number));
      ASSERT_TRUE(is_live ? cell.set(entry) : cell.clear());
    });
  };
  const auto first = [&] {
    return children_from(site.document.root().map("m"), "", "", 1).at(0).name;
  };
  for (int i = 0; i < 200; ++i) write(i, true);
  for (int i = 0; i < 150; ++i) write(i, false);
  EXPECT_EQ(first(), "1150");
  const std::uint64_t loads = site.cache->loads;
  EXPECT_EQ(first(), "1150");
  EXPECT_LT(site.cache->loads - loads, 5U);
  write(20, true);
  EXPECT_EQ(first(), "1020");
}

}  // namespace rejoin::segments_test
