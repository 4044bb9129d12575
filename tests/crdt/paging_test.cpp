#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <array>
#include <random>

#include "paged_site.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/types/map_walk.h"

namespace rejoin::paging_test {

const ReplicaId one = ReplicaId::from_words(1, 1);
const ReplicaId two = ReplicaId::from_words(2, 2);

std::string name_of(std::uint64_t number) { return "s" + std::to_string(number); }

EventPtr add_session(PagedSite& site, int number) {
  return site.commit([&](MapRef root) {
    ASSERT_TRUE(
        root.map("sessions").map(name_of(number)).list("turns").push(std::string(200, 'x')));
  });
}

void add_sessions(PagedSite& site, int count) {
  for (int i = 0; i < count; ++i) {
    add_session(site, i);
    if (i % 50 == 49) site.cool();
  }
  site.cool();
}

MapView sessions_of(const Document& document) { return document.root().map("sessions"); }

void write_randomly(MapRef map, std::mt19937_64 random) {
  for (std::uint64_t depth = random() % 4; depth > 0; --depth) map = map.map(name_of(random() % 3));
  const std::uint64_t kind = random() % 9;
  // Most names keep one type, so that values grow.
  const std::array<std::uint64_t, 9> first_names{0, 12, 24, 36, 36, 48, 12, 12, 12};
  const std::string name = name_of(random() % 12 + (random() % 8 == 0 ? 0 : first_names[kind]));
  const Value value(std::string(random() % 300, 'v'));
  Status status;
  switch (kind) {
    case 0:
      status = map.remove(name_of(random() % 3), Type::map);
      break;
    case 1:
      status = map.remove(name, Type::reg);
      break;
    case 2:
      status = map.counter(name).add(1);
      break;
    case 3:
      status = map.list(name).push(value);
      break;
    case 4:
      if (map.list(name).size() > 0) status = map.list(name).remove(0, 1);
      break;
    case 5:
      status = map.set(name).add(value);
      break;
    default:
      status = map.reg(name).set(value);
  }
  ASSERT_TRUE(status || status.error().code == ErrorCode::wrong_type);
}

void expect_same(const Document& paged, const Document& whole) {
  EXPECT_EQ(paged.hash(), whole.hash());
  EXPECT_EQ(paged.cell_count(), whole.cell_count());
  EXPECT_EQ(paged.root().map("s1").children(), whole.root().map("s1").children());
  EXPECT_EQ(paged.canonical_state(), whole.canonical_state());
  const Status sound = paged.check_invariants();
  EXPECT_TRUE(sound) << sound.error().to_string();
}

// Copies the source page by page, and calls `meanwhile` between pages.
template <class Meanwhile>
void copy_into(PagedSite& to, PagedSite& from, std::size_t page_bytes, Meanwhile meanwhile) {
  const auto staged = std::make_shared<MapSource>();
  CopyPage page;
  while (page.header.empty()) {
    page = CopyPage::decode(copy_page(from.document, page.position, page_bytes).value().encoded())
               .value();
    if (page.restarts) staged->cells.clear();
    staged->write(page.cells);
    if (page.header.empty()) meanwhile();
  }
  EXPECT_EQ(staged->cells, from.disk->cells);
  Document copy(to.document.self());
  ASSERT_TRUE(open_paged(copy, page.header, {staged, to.cache}, &to.document));
  ASSERT_TRUE(adopt_copy(to.document, std::move(copy)));
  to.disk = staged;
}

RC_GTEST_PROP(Paging, a_paged_replica_equals_one_that_evicts_nothing, ()) {
  std::mt19937_64 random(*rc::gen::arbitrary<std::uint64_t>());
  PagedSite paged(one, random() % 3 * 1500);
  paged.cache->journal_keys_min = 1 << random() % 8;
  Site twin(one);
  Site peer(two);
  bool is_saving = false;
  for (int step = 0; step < 150; ++step) {
    const auto write = [seed = random()](const MapRef& root) {
      write_randomly(root, std::mt19937_64(seed));
    };
    switch (random() % 12) {
      case 0:
      case 1:
        std::exchange(is_saving, !is_saving) ? paged.end_checkpoint() : paged.begin_checkpoint();
        break;
      case 2:
      case 3:
        paged.evict_all();
        break;
      case 4:
        peer.commit(write);
        break;
      case 5:
        for (Document* to : {&paged.document, &twin.document}) {
          RC_ASSERT(to->join(random() % 2 == 0 ? peer.document.whole()
                                               : peer.document.delta_since(to->clock()))
                        .ok());
        }
        break;
      case 6:
        RC_ASSERT(peer.document.join(paged.document).ok());
        if (peer.document.clock() == twin.document.clock()) {
          RC_ASSERT(peer.document.hash() == twin.document.hash());
        }
        break;
      case 7:
        if (!is_saving) paged.restart();
        break;
      default:
        twin.time = paged.time;
        paged.commit(write);
        twin.commit(write);
    }
    RC_ASSERT(paged.document.hash() == twin.document.hash());
    RC_ASSERT(paged.document.cell_count() == twin.document.cell_count());
  }
  expect_same(paged.document, twin.document);
}

RC_GTEST_PROP(Paging, entries_expire_as_in_a_replica_that_evicts_nothing, ()) {
  std::mt19937_64 random(*rc::gen::arbitrary<std::uint64_t>());
  PagedSite paged(one, random() % 3 * 400);
  Site twin(one);
  Site peer(two);
  std::chrono::milliseconds now(1);
  for (std::uint64_t step = 1; step <= 100; ++step) {
    now += std::chrono::milliseconds(random() % 10);
    for (Document* each : {&paged.document, &twin.document, &peer.document}) {
      set_time(*each, WallTime(now));
    }
    // With different types, names like these have equal path hashes.
    const std::string name = "entry" + std::to_string(random() % 8);
    const std::chrono::milliseconds ttl(random() % 100);
    const bool collects = random() % 3 == 0;
    const auto write = [&](Document& document) {
      Transaction transaction = document.begin({HybridTime{step}, "", ""});
      if (collects) {
        RC_ASSERT(collect_expired(transaction, {"self", {}}).ok());
      } else {
        RC_ASSERT(transaction.root().map(name).reg("step").set(true).ok());
        RC_ASSERT(expire_after(transaction, Path().map(name), ttl).ok());
      }
      return transaction.commit();
    };
    if (random() % 3 == 0) {
      const EventPtr event = write(peer.document);
      for (Document* to : {&paged.document, &twin.document}) {
        if (event) RC_ASSERT(to->apply(*event).ok());
      }
    } else {
      if (collects) paged.disk->scans_left = random() % 30;
      if (catch_load_error([&] { write(paged.document); })) write(twin.document);
      paged.disk->scans_left.reset();
    }
    if (random() % 4 == 0) {
      RC_ASSERT(paged.document.join(peer.document).ok());
      RC_ASSERT(twin.document.join(peer.document).ok());
    }
    if (random() % 4 == 0) RC_ASSERT(peer.document.join(paged.document).ok());
    RC_ASSERT(paged.document.hash() == twin.document.hash());
    RC_ASSERT(paged.document.root().contains(name, Type::map) ==
              twin.document.root().contains(name, Type::map));
    RC_ASSERT(paged.document.root().children() == twin.document.root().children());
    if (random() % 2 == 0) paged.cool();
  }
  expect_same(paged.document, twin.document);
}

RC_GTEST_PROP(Paging, a_copy_of_a_changing_replica_merges_with_the_receivers_writes, ()) {
  std::mt19937_64 random(*rc::gen::arbitrary<std::uint64_t>());
  PagedSite sender(one);
  PagedSite receiver(two);
  const auto write = [&](const MapRef& root) { write_randomly(root, std::mt19937_64(random())); };
  for (int i = 0; i < 80; ++i) {
    (i % 4 == 0 ? receiver : sender).commit(write);
    if (i == 40) RC_ASSERT(receiver.document.join(sender.document).ok());
  }
  sender.cool();
  receiver.cool();
  Document expected(ReplicaId::from_words(3, 3));
  RC_ASSERT(expected.join(receiver.document).ok());
  int changes = 20;
  copy_into(receiver, sender, 300, [&] {
    if (changes-- <= 0) return;
    sender.commit(write);
    sender.cool();
  });
  RC_ASSERT(expected.join(sender.document).ok());
  receiver.restart();
  expect_same(receiver.document, expected);
}

RC_GTEST_PROP(Paging, a_copy_has_no_cells_that_the_sender_lost_by_a_restore, ()) {
  std::mt19937_64 random(*rc::gen::arbitrary<std::uint64_t>());
  PagedSite sender(one);
  PagedSite receiver(two);
  const auto write_some = [&] {
    for (int i = 0; i < 30; ++i) {
      sender.commit([&](const MapRef& root) { write_randomly(root, std::mt19937_64(random())); });
    }
    sender.cool();
  };
  write_some();
  const auto snapshot = sender.disk->cells;
  const std::string header = sender.header;
  const std::uint64_t changes_at = 1 + random() % 20;
  const std::uint64_t restores_at = changes_at + 1 + random() % 5;
  std::uint64_t pages = 0;
  copy_into(receiver, sender, 1, [&] {
    if (++pages == restores_at) {
      sender.disk->cells = snapshot;
      sender.document = Document(ReplicaId::from_words(3, 3));
      RC_ASSERT(open_paged(sender.document, header, sender.paging()).ok());
    }
    if (pages == changes_at || pages == restores_at) write_some();
  });
  RC_ASSERT(receiver.disk->cells == sender.disk->cells);
}

TEST(Paging, memory_and_startup_do_not_grow_with_the_state) {
  PagedSite site(one);
  add_sessions(site, 2000);
  EXPECT_EQ(site.cache->bytes, 0u);
  site.cache->loads = 0;
  site.restart();
  EXPECT_EQ(site.cache->loads, 0u);
  EXPECT_EQ(site.document.cell_count(), 2000u);
  EXPECT_EQ(sessions_of(site.document).map("s1234").list("turns").size(), 1u);
  EXPECT_EQ(site.cache->loads, 2u);  // the map of sessions, and one of them
}

TEST(Paging, listing_is_in_name_order_and_loads_only_what_it_returns) {
  PagedSite site(one);
  add_sessions(site, 1500);
  EXPECT_TRUE(sessions_of(site.document).contains("s120", Type::map));
  site.cache->loads = 0;
  const std::size_t resident = site.cache->bytes;
  std::vector<std::string> names;
  for (const Child& child : children_from(sessions_of(site.document), "s12", "s12", 4)) {
    names.push_back(child.name);
  }
  EXPECT_EQ(names, (std::vector<std::string>{"s12", "s120", "s1200", "s1201"}));
  EXPECT_LE(site.cache->loads, 4u);
  EXPECT_EQ(sessions_of(site.document).children().size(), 1500u);
  EXPECT_EQ(site.cache->bytes, resident);
}

TEST(Paging, a_delta_loads_only_what_changed) {
  PagedSite site(one);
  add_sessions(site, 1000);
  Site peer(two);
  ASSERT_TRUE(peer.document.join(site.document));
  add_session(site, 7);
  site.restart();
  site.cache->loads = 0;
  ASSERT_TRUE(peer.document.join(site.document));
  EXPECT_EQ(site.cache->loads, 2u);
  EXPECT_EQ(peer.document.hash(), site.document.hash());
}

TEST(Paging, a_deleted_cell_does_not_return_before_its_checkpoint_is_durable) {
  PagedSite site(one);
  site.commit([](MapRef root) {
    for (int i = 0; i < 20; ++i) ASSERT_TRUE(root.map("m").reg(name_of(i)).set(i));
  });
  site.cool();
  site.commit([](MapRef root) { ASSERT_TRUE(root.map("m").remove("s3", Type::reg)); });
  site.document.prune(site.document.clock());
  EXPECT_FALSE(site.document.root().map("m").contains("s3", Type::reg));
  site.begin_checkpoint();
  site.evict_all();
  EXPECT_EQ(site.document.root().map("m").children().size(), 19u);
}

TEST(Paging, a_failed_load_changes_nothing_and_is_not_taken_for_absence) {
  PagedSite site(one);
  add_sessions(site, 100);
  Site peer(two);
  ASSERT_TRUE(peer.document.join(site.document));
  const EventPtr event = peer.commit([](MapRef root) {
    ASSERT_TRUE(root.counter("n").add(1));
    ASSERT_TRUE(root.remove("sessions", Type::map));
  });
  const StateHash before = site.document.hash();
  for (std::size_t scans = 0;; scans += 7) {
    site.disk->scans_left.reset();
    site.cool();
    site.disk->scans_left = scans;
    if (scans == 0) {
      EXPECT_THROW((void)sessions_of(site.document).contains("s1", Type::map), LoadError);
    }
    const Result<Applied> applied = site.document.apply(*event);
    if (applied) break;
    EXPECT_EQ(applied.error().code, ErrorCode::io);
    EXPECT_EQ(site.document.hash(), before);
  }
  EXPECT_EQ(site.document.hash(), peer.document.hash());
}

TEST(Paging, an_operation_that_would_load_too_much_is_refused) {
  PagedSite site(one);
  add_sessions(site, 500);
  site.cache->loaded_bytes = 0;
  site.cache->load_bytes_max = 50'000;
  const Status removed = catch_load_error(
      [&] { site.commit([](MapRef root) { (void)root.remove("sessions", Type::map); }); });
  ASSERT_FALSE(removed);
  EXPECT_EQ(removed.error().code, ErrorCode::limit_exceeded);
  EXPECT_EQ(site.document.cell_count(), 500u);
}

TEST(Paging, evicted_tombstones_are_collected_and_leave_no_keys) {
  PagedSite site(one);
  for (int i = 0; i < 600; ++i) {
    site.commit([&](MapRef root) { ASSERT_TRUE(root.map("sessions").reg(name_of(i)).set(true)); });
  }
  site.cool();
  for (int i = 0; i < 600; ++i) {
    site.commit(
        [&](MapRef root) { ASSERT_TRUE(root.map("sessions").remove(name_of(i), Type::reg)); });
  }
  const Clock all = site.document.clock();
  site.checkpoint();
  site.restart();
  EXPECT_FALSE(load_garbage(site.document, {}).value());
  while (load_garbage(site.document, all).value()) {
    site.document.prune(all);
    site.document.forget_elements(all);
    site.cool();
  }
  ASSERT_TRUE(forget_deleted_keys(site.document));
  site.cool();
  EXPECT_FALSE(site.document.remembers_removals());
  ASSERT_EQ(site.disk->cells.size(), 1u);
  EXPECT_TRUE(is_index_key(site.disk->cells.begin()->first));
}

// All removed elements of a text except one can be collected, unless something holds them.
class PagedGarbage : public ::testing::Test {
 protected:
  static TextRef text_in(MapRef root) { return root.map("m").text("t"); }

  void SetUp() override {
    site.cache->unit_bytes_max = 1;
    site.commit([](const MapRef& root) { ASSERT_TRUE(text_in(root).insert(0, "abcdef")); });
  }
  Clock remove(std::size_t index, std::size_t count) {
    site.commit([&](const MapRef& root) { ASSERT_TRUE(text_in(root).remove(index, count)); });
    site.document.prune(site.document.clock());
    site.cool();
    return site.document.clock();
  }
  std::uint64_t collect(const Clock& stable) {
    std::uint64_t elements = 0;
    for (int pass = 0; pass < 3; ++pass) {
      EXPECT_TRUE(load_garbage(site.document, stable).ok());
      site.document.prune(stable);
      elements += site.document.forget_elements(stable);
      site.cool();
    }
    return elements;
  }

  PagedSite site{one};
};

TEST_F(PagedGarbage, is_collected_after_the_removal_of_an_ancestor_has_become_stable) {
  const Clock stable = remove(0, 6);
  Site other(two);
  other.commit([](MapRef root) { ASSERT_TRUE(root.map("m").reg("r").set(1)); });
  other.commit([](MapRef root) { ASSERT_TRUE(root.remove("m", Type::map)); });
  ASSERT_TRUE(site.document.join(other.document.delta_since({})));
  EXPECT_EQ(collect(stable), 0U);
  EXPECT_EQ(collect(site.document.clock()), 5U);
}

TEST_F(PagedGarbage, is_collected_after_an_early_collection_has_become_stable) {
  const Clock stable = remove(1, 4);
  site.commit([](MapRef root) { ASSERT_TRUE(root.list("l").push(1)); });
  site.commit([](MapRef root) { ASSERT_TRUE(root.list("l").remove(0, 1)); });
  const Clock all = site.document.clock();
  site.document.prune(stable, all, all);
  EXPECT_EQ(collect(stable), 0U);
  EXPECT_EQ(collect(all), 3U);
}

TEST_F(PagedGarbage, is_collected_after_the_mark_that_ended_there) {
  const auto mark_until = [&](std::size_t end) {
    site.commit([&](const MapRef& root) {
      ASSERT_TRUE(text_in(root).mark(0, end, "b", true, Grow::nowhere));
    });
  };
  mark_until(3);
  EXPECT_EQ(collect(remove(1, 4)), 2U);
  mark_until(2);
  EXPECT_EQ(collect(site.document.clock()), 1U);
}

TEST(Paging, an_index_is_built_for_cells_that_lack_one) {
  PagedSite site(one);
  add_sessions(site, 4000);  // several parts
  std::erase_if(site.disk->cells, [](const auto& cell) { return is_index_key(cell.first); });
  Document opened(two);
  EXPECT_EQ(open_paged(opened, site.header, site.paging()).error().code, ErrorCode::not_found);
  const auto write = [&](const StoredCells& cells, std::size_t) {
    site.disk->write(cells);
    return Status();
  };
  EXPECT_EQ(build_index(site.header, StateHash{1, 1}, site.paging(), write).error().code,
            ErrorCode::corrupt);
  ASSERT_TRUE(build_index(site.header, site.document.hash(), site.paging(), write));
  ASSERT_TRUE(open_paged(opened, site.header, site.paging()));
  site.cache->loads = 0;
  EXPECT_TRUE(sessions_of(opened).contains("s3999", Type::map));
  EXPECT_EQ(site.cache->loads, 2u);
  EXPECT_TRUE(preload(opened));
  EXPECT_TRUE(opened.check_invariants());
}

TEST(Paging, evicted_entries_expire) {
  PagedSite site(one);
  add_sessions(site, 20);
  set_time(site.document, WallTime(std::chrono::seconds(1)));
  Transaction transaction = site.document.begin({});
  for (int i = 1; i < 20; ++i) {
    ASSERT_TRUE(
        expire_after(transaction, Path().map("sessions").map(name_of(i)), std::chrono::seconds(1)));
  }
  transaction.commit();
  site.restart();
  set_time(site.document, WallTime(std::chrono::seconds(3)));
  EXPECT_TRUE(sessions_of(site.document).exists());
  EXPECT_EQ(sessions_of(site.document).children(), (std::vector<Child>{{"s0", Type::map}}));
}

TEST(Paging, a_handle_survives_eviction_and_the_adoption_of_a_copy) {
  PagedSite site(one);
  PagedSite sender(two);
  add_sessions(sender, 20);
  CounterHandle handle(Path().child(Type::counter, "n"));
  const auto increment = [&] {
    Transaction transaction = site.document.begin({});
    ASSERT_TRUE(transaction.counter(handle).add(1));
    transaction.commit();
  };
  increment();
  copy_into(site, sender, 1000, [] {});
  (void)site.document.canonical_state();  // takes the place that the handle remembers
  increment();
  site.cool();
  increment();
  EXPECT_EQ(site.document.root().counter("n").value(), 3);
}

}  // namespace rejoin::paging_test
