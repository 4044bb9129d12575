// Cells that nobody looks at are packed. That nothing else changes by it is checked all over: the
// sites of tests by example, and the peers of random histories, are packed all the time.
#include <gtest/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "rejoin/crdt/json.h"
#include "site.h"

namespace rejoin {
namespace pack_test {

constexpr std::size_t all = 1'000'000;

// Some 50,000 cells of all kinds that programs have many of.
void fill(Site& site) {
  nlohmann::json entries = nlohmann::json::array();
  for (int i = 0; i < 5000; ++i) {
    entries.push_back({{"name", "entry " + std::to_string(i)},
                       {"tags", {"common", "short"}},
                       {"sense", {{{"lang", "eng"}, {"text", "what it means in English"}}}}});
  }
  Transaction transaction = site.begin();
  MapRef root = transaction.root();
  ASSERT_TRUE(put_json(transaction, root, "words", entries).ok());
  ASSERT_TRUE(root.text("page").insert(0, "with a text among them").ok());
  ASSERT_TRUE(root.counter("seen").add(7).ok());
  ASSERT_TRUE(transaction.commit() != nullptr);
}

TEST(Pack, what_nobody_looks_at_takes_much_less_memory_and_is_the_same) {
  Site site(ReplicaId::from_words(0, 1));
  fill(site);
  (void)site.document.canonical_state();
  const std::size_t before = site.document.memory_bytes();
  const std::string state = site.document.canonical_state();
  EXPECT_EQ(site.document.pack_idle(all), 0u);  // all of it was just used
  EXPECT_GT(site.document.pack_idle(all), before / 2);
  EXPECT_LT(site.document.memory_bytes(), before / 2);  // the index stays as it is
  EXPECT_EQ(site.document.canonical_state(), state);
  site.expect_sound();
}

TEST(Pack, many_may_look_at_once) {
  Site site(ReplicaId::from_words(0, 1));
  fill(site);
  const std::string state = site.document.canonical_state();
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 2; ++i) site.document.pack_idle(all);
    std::vector<std::string> seen(4);
    std::vector<std::thread> readers;
    for (std::string& one : seen) {
      readers.emplace_back([&] { one = site.document.canonical_state(); });
    }
    for (std::thread& reader : readers) reader.join();
    for (const std::string& one : seen) EXPECT_TRUE(one == state);
  }
}

void pack(Document& document) {
  for (int i = 0; i < 2; ++i) document.pack_idle(all);
}

void set(Site& site, const std::string& key, int value) {
  Transaction transaction = site.begin();
  ASSERT_TRUE(transaction.root().reg(key).set(value).ok());
  ASSERT_TRUE(transaction.commit() != nullptr);
}

TEST(Pack, who_looks_at_one_cell_unpacks_few) {
  Site site(ReplicaId::from_words(0, 1));
  for (int i = 0; i < 2000; ++i) set(site, std::to_string(i), i);
  pack(site.document);
  const std::size_t before = site.document.memory_bytes();
  EXPECT_TRUE(site.document.exists(Path().child(Type::reg, "1000")));
  EXPECT_LT(site.document.memory_bytes(), before + 20'000);
}

TEST(Pack, writes_to_one_cell_leave_the_others_packed_and_to_be_found) {
  Site site(ReplicaId::from_words(0, 1));
  Site other(ReplicaId::from_words(0, 2));
  set(site, "busy", 0);
  other.pull(site);
  fill(site);
  pack(site.document);
  for (int i = 0; i < 150'000; ++i) set(site, "busy", i);  // the index is swept several times
  site.document.pack_idle(all);
  EXPECT_LT(site.document.pack_idle(all), 50'000u);
  other.pull(site);
  expect_equal(site, other);
  site.expect_sound();
}

TEST(Pack, what_was_overwritten_is_swept_out_of_the_index_though_it_is_packed) {
  Site site(ReplicaId::from_words(0, 1));
  std::size_t early = 0;
  for (int round = 0; round < 40; ++round) {
    for (int i = 0; i < 1000; ++i) {
      set(site, std::to_string(i), round);
      if (i % 100 == 99) pack(site.document);
    }
    if (round == 5) early = site.document.memory_bytes();
  }
  EXPECT_LT(site.document.memory_bytes(), early * 3 / 2);
}

TEST(Pack, is_loaded_packed_in_any_order_and_not_without_a_list) {
  Site site(ReplicaId::from_words(0, 1));
  fill(site);
  const std::size_t unpacked = site.document.memory_bytes();
  std::vector<Document::StoredCell> cells;
  site.document.take_dirty([&](Document::StoredCell cell) { cells.push_back(std::move(cell)); });
  const auto load = [&](Document& into) {
    EXPECT_TRUE(into.load_header(site.document.header()).ok());
    for (const auto& cell : cells) EXPECT_TRUE(into.load_cell(cell.key, cell.bytes).ok());
    return into.finish_load();
  };
  std::ranges::sort(cells, {}, &Document::StoredCell::key);
  Site in_order(site.document.self());
  ASSERT_TRUE(load(in_order.document).ok());
  EXPECT_LT(in_order.document.memory_bytes(), unpacked / 2);
  expect_equal(site, in_order);

  std::ranges::reverse(cells);
  Site reversed(site.document.self());
  ASSERT_TRUE(load(reversed.document).ok());
  expect_equal(site, reversed);

  const auto is_the_list = [](const auto& cell) { return cell.key.ends_with("words"); };
  ASSERT_EQ(std::erase_if(cells, is_the_list), 1u);
  Document damaged(site.document.self());
  const Status status = load(damaged);
  ASSERT_FALSE(status.ok());
  EXPECT_EQ(status.error().code, ErrorCode::corrupt);
}

}  // namespace pack_test
}  // namespace rejoin
