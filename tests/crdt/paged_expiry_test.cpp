#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <random>

#include "paged_site.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/map_walk.h"

namespace rejoin::paged_expiry_test {

const ReplicaId one = ReplicaId::from_words(1, 1);
const ReplicaId two = ReplicaId::from_words(2, 2);
const ExpiryMembers as_a{"a", {"b"}};
const ExpiryMembers as_b{"b", {"a"}};

WallTime at(std::int64_t millis) { return WallTime(std::chrono::milliseconds(millis)); }

std::string key_of(std::uint64_t number) { return "k" + std::to_string(number); }

template <class Write>
EventPtr commit(Document& document, Write write) {
  static std::uint64_t time = 0;
  Transaction transaction = document.begin({HybridTime{++time}, "", ""});
  write(transaction);
  return transaction.commit();
}

void set_key(Document& document, std::uint64_t number, std::int64_t until, std::size_t bytes = 10) {
  commit(document, [&](Transaction& transaction) {
    const std::string name = key_of(number);
    ASSERT_TRUE(transaction.root().map("keys").reg(name).set(std::string(bytes, 'v')));
    ASSERT_TRUE(expire_at(transaction, Path().map("keys").child(Type::reg, name), at(until)));
  });
}

struct Pass {
  ExpiryCollection outcome;
  bool has_written = false;
};

Pass collect(Document& document, const ExpiryMembers& members) {
  Pass pass;
  pass.has_written = commit(document, [&](Transaction& transaction) {
                       pass.outcome = collect_expired(transaction, members).value();
                     }) != nullptr;
  return pass;
}

// Returns whether it wrote anything. `peak` is raised to the memory that a step needed.
bool sweep(PagedSite& site, const ExpiryMembers& members, std::size_t& peak) {
  bool has_written = false;
  for (bool has_more = true; has_more;) {
    site.cache->loaded_bytes = 0;
    const Pass pass = collect(site.document, members);
    has_written |= pass.has_written;
    has_more = pass.outcome.has_more;
    peak = std::max(peak, resident_bytes(site.document));
    site.cool();
  }
  return has_written;
}

bool sweep(Document& document, const ExpiryMembers& members) {
  bool has_written = false;
  for (bool has_more = true; has_more;) {
    const Pass pass = collect(document, members);
    has_written |= pass.has_written;
    has_more = pass.outcome.has_more;
  }
  return has_written;
}

void settle(PagedSite& a, Document& b) {
  std::size_t peak = 0;
  for (int round = 0, quiet = 0; quiet < 2; ++round) {
    EXPECT_LT(round, 30) << "the members keep writing";
    if (round == 30) break;
    EXPECT_TRUE(a.document.join(b));
    EXPECT_TRUE(b.join(a.document));
    a.cool();
    const bool has_a_written = sweep(a, as_a, peak);
    quiet = sweep(b, as_b) || has_a_written ? 0 : quiet + 1;
  }
}

std::vector<std::string> indexed_expiries(const MapSource& disk) {
  std::vector<std::string> keys;
  for (const auto& [key, bytes] : disk.cells) {
    if (key.starts_with(std::string("\0e", 2)) && key.size() > 2) keys.push_back(key);
  }
  return keys;
}

void rebuild_index(PagedSite& site) {
  site.checkpoint();
  ASSERT_TRUE(build_index(site.header, site.document.hash(), site.paging(),
                          [&](const StoredCells& cells, std::size_t) {
                            site.disk->write(cells);
                            return Status();
                          }));
  site.document = Document(site.document.self());
  ASSERT_TRUE(open_paged(site.document, site.header, site.paging()));
}

void write_randomly(Transaction& transaction, std::mt19937_64& random, std::int64_t now) {
  Path path;
  for (std::uint64_t depth = random() % 3; depth > 0; --depth)
    path = path.map(key_of(random() % 2));
  MapRef map = transaction.root().at(path);
  const std::string name = key_of(random() % 8);
  const std::uint64_t kind = random() % 10;
  if (kind == 0) {
    ASSERT_TRUE(map.remove(name, random() % 2 == 0 ? Type::reg : Type::map));
  } else if (kind == 1) {
    ASSERT_TRUE(persist(transaction, path.map(name)));
  } else if (kind < 7) {
    const Status status = map.reg(name).set(std::to_string(random() % 100));
    ASSERT_TRUE(status || (status.error().code == ErrorCode::wrong_type && !map.exists()));
  }
  if (kind > 2) {
    const auto ttl = static_cast<std::int64_t>(random() % 30);
    ASSERT_TRUE(expire_at(transaction, path.map(name), at(now + ttl)));
  }
}

RC_GTEST_PROP(PagedExpiry, a_paged_replica_shows_and_collects_the_same, ()) {
  std::mt19937_64 random(*rc::gen::arbitrary<std::uint64_t>());
  PagedSite paged(one, random() % 3 * 1500);
  paged.cache->bytes_max = 1;
  Document twin(ReplicaId::from_words(3, 3));
  Document peer(two);
  std::int64_t now = 1000;
  bool is_saving = false;
  const auto write = [&](Transaction& transaction) { write_randomly(transaction, random, now); };
  for (int step = 0; step < 200; ++step) {
    now += static_cast<std::int64_t>(random() % 8) - 3;
    for (Document* document : {&paged.document, &twin, &peer}) set_time(*document, at(now));
    RC_ASSERT(next_expiry(paged.document) == next_expiry(twin));
    RC_ASSERT(has_due_expiries(paged.document) == has_due_expiries(twin));
    RC_ASSERT(has_expiries(paged.document) == has_expiries(twin));
    if (random() % 8 == 0) RC_ASSERT(to_json(paged.document)->dump() == to_json(twin)->dump());
    const std::uint64_t kind = random() % 16;
    if (kind < 2) {
      std::exchange(is_saving, !is_saving) ? paged.end_checkpoint() : paged.begin_checkpoint();
    } else if (kind < 4) {
      paged.evict_all();
    } else if (kind == 4 && !is_saving) {
      random() % 2 == 0 ? paged.restart() : rebuild_index(paged);
    } else if (kind == 5) {
      RC_ASSERT((random() % 2 == 0 ? peer.join(paged.document) : paged.document.join(peer)).ok());
    } else if (kind == 6) {
      collect(peer, as_b);
    } else if (kind < 9) {
      collect(paged.document, as_a);
    } else if (kind == 9) {
      Transaction aborted = paged.document.begin({HybridTime{1}, "", ""});
      write(aborted);
    } else {
      commit(kind < 12 ? peer : paged.document, write);
    }
    RC_ASSERT(twin.join(paged.document).ok());
  }
  if (is_saving) paged.end_checkpoint();
  paged.checkpoint();
  const std::vector<std::string> maintained = indexed_expiries(*paged.disk);
  paged.cache->unit_bytes_max = 0;
  rebuild_index(paged);
  RC_ASSERT(maintained.empty() || maintained == indexed_expiries(*paged.disk));

  for (Document* document : {&paged.document, &peer}) set_time(*document, at(now + 1000));
  settle(paged, peer);
  RC_ASSERT(paged.document.hash() == peer.hash());
  RC_ASSERT(!paged.document.root().map(expiry_map).exists());
  RC_ASSERT(indexed_expiries(*paged.disk).empty());
}

class ManyExpiries : public testing::Test {
 protected:
  static constexpr int count = 3000;
  static constexpr std::size_t memory_max = 60'000;

  ManyExpiries() {
    site.cache->bytes_max = 100'000;
    advance_to(1000);
  }

  void advance_to(std::int64_t now) {
    set_time(site.document, at(now));
    set_time(peer, at(now));
  }

  void add_keys() {
    for (int i = 0; i < count; ++i) {
      set_key(site.document, i, 2000 + i);
      if (i % 50 == 49) site.cool();
    }
  }

  // Each write finds the previous value expired, and leaves a copy of it.
  void refill(int times) {
    for (int i = 0; i < times; ++i) {
      advance_to(1000 + 10 * i);
      set_key(site.document, 0, 1005 + 10 * i, i + 1);
      ASSERT_LT(resident_bytes(site.document), memory_max);
      site.cool();
    }
  }

  PagedSite site{one};
  Document peer{two};
};

TEST_F(ManyExpiries, take_no_memory) {
  add_keys();
  EXPECT_LT(resident_bytes(site.document), 2000U);
  site.restart();
  EXPECT_LT(resident_bytes(site.document), 2000U);
  advance_to(3999);
  EXPECT_EQ(next_expiry(site.document), at(4000));
  EXPECT_EQ(children_from(site.document.root().map("keys"), "", "", count).size(), 1000U);
  EXPECT_LT(resident_bytes(site.document), memory_max);
}

TEST_F(ManyExpiries, are_collected_in_bounded_memory_after_one_vote) {
  add_keys();
  advance_to(9000);
  std::size_t peak = 0;
  EXPECT_TRUE(sweep(site, as_a, peak));
  site.restart();
  advance_to(9500);
  EXPECT_FALSE(sweep(site, as_a, peak));  // its vote stands

  ASSERT_TRUE(peer.join(site.document));
  sweep(peer, as_b);
  EXPECT_FALSE(has_expiries(peer));
  EXPECT_LT(peak, memory_max);
}

TEST_F(ManyExpiries, a_vote_for_all_leaves_out_what_is_written_later) {
  add_keys();
  advance_to(9000);
  std::size_t peak = 0;
  sweep(site, as_a, peak);
  ASSERT_TRUE(peer.join(site.document));
  set_key(peer, count, 5000);
  sweep(peer, as_b);
  EXPECT_TRUE(has_expiries(peer));
}

TEST_F(ManyExpiries, a_hub_does_not_vote_for_all_before_its_devices) {
  add_keys();
  advance_to(9000);
  ExpiryMembers hub = as_a;
  hub.dependents = {"device"};
  hub.patience = std::chrono::milliseconds(6000);
  std::size_t peak = 0;
  sweep(site, hub, peak);
  ASSERT_TRUE(peer.join(site.document));
  sweep(peer, as_b);
  set_time(peer, at(1000));
  EXPECT_EQ(next_expiry(peer), at(3001));
}

TEST_F(ManyExpiries, copies_of_one_key_take_no_memory_and_are_collected) {
  refill(500);
  advance_to(9000);
  for (bool has_more = true; has_more; site.cool()) {
    has_more = collect(site.document, {"a", {}}).outcome.has_more;
    ASSERT_LT(resident_bytes(site.document), memory_max);
    const Clock stable = site.document.clock();
    site.document.prune(stable, stable, stable);
  }
  EXPECT_EQ(site.document.cell_count(), 0U);
}

TEST_F(ManyExpiries, the_newest_copy_wins_when_a_renewal_arrives_during_a_sweep) {
  set_key(site.document, 0, 1005);
  ASSERT_TRUE(peer.join(site.document));
  commit(peer, [](Transaction& transaction) {
    ASSERT_TRUE(expire_at(transaction, Path().map("keys").map(key_of(0)), at(99'000)));
  });
  refill(100);
  advance_to(5000);
  commit(site.document, [](Transaction& transaction) {
    CounterRef counter = transaction.root().map("keys").counter(key_of(0));
    ASSERT_TRUE(counter.add(1));
    ASSERT_TRUE(counter.reset());
  });
  ASSERT_TRUE(collect(site.document, as_a).outcome.has_more);
  ASSERT_TRUE(site.document.join(peer));
  std::size_t peak = 0;
  sweep(site, as_a, peak);
  EXPECT_EQ(site.document.root().map("keys").reg(key_of(0)).get(), Value(std::string(100, 'v')));
}

TEST_F(ManyExpiries, an_entry_that_is_too_large_to_load_does_not_block_the_others) {
  set_key(site.document, count, 1500, 100'000);
  add_keys();
  site.cache->load_bytes_max = 90'000;
  advance_to(9000);
  std::size_t peak = 0;
  sweep(site, {"a", {}}, peak);
  EXPECT_LT(site.document.cell_count(), 5U);
}

TEST_F(ManyExpiries, a_large_entry_is_removed_in_parts) {
  for (int part = 0; part < 40; ++part) {
    site.commit([&](MapRef root) {
      for (int i = 0; i < 50; ++i) {
        const std::string value = std::to_string(part * 50 + i) + std::string(200, 'v');
        ASSERT_TRUE(root.map("large").list("list").push(value));
        ASSERT_TRUE(root.map("large").set("set").add(value));
      }
    });
    site.cool();
  }
  commit(site.document, [](Transaction& transaction) {
    ASSERT_TRUE(expire_at(transaction, Path().map("large"), at(1500)));
  });
  site.cool();
  site.cache->load_bytes_max = 200'000;
  advance_to(9000);
  std::size_t peak = 0;
  sweep(site, {"a", {}}, peak);
  EXPECT_EQ(site.document.cell_count(), 0U);
}

TEST_F(ManyExpiries, watchers_hear_of_an_expiry_even_if_the_disk_fails) {
  add_keys();
  site.document.track_changes(true);
  EXPECT_TRUE(set_time(site.document, at(2000)));
  EXPECT_FALSE(site.document.take_changes().empty());
  site.disk->scans_left = 0;
  EXPECT_TRUE(set_time(site.document, at(2001)));
  EXPECT_EQ(site.document.take_changes(), std::vector{Path()});
  EXPECT_EQ(next_expiry(site.document), at(2101));  // to try again
  site.disk->scans_left.reset();
  set_time(site.document, at(2001));
  EXPECT_EQ(next_expiry(site.document), at(2002));
}

TEST_F(ManyExpiries, an_emptied_index_asks_for_no_retry_when_the_disk_fails) {
  add_keys();
  advance_to(2000 + count);
  while (has_expiries(site.document)) {
    Transaction transaction = site.document.begin({});
    ASSERT_TRUE(collect_expired(transaction, {"one", {}}).ok());
    transaction.commit();
    site.cool();
  }
  site.disk->scans_left = 0;
  set_time(site.document, at(1000));
  EXPECT_EQ(next_expiry(site.document), std::nullopt);
}

}  // namespace rejoin::paged_expiry_test
