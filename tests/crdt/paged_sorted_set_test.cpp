// The order of a sorted set that exceeds memory comes from the store.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <limits>
#include <random>
#include <string>
#include <vector>

#include "rejoin/crdt/types/sorted_set.h"
#include "small_site.h"

namespace rejoin::paged_sorted_set_test {

class Twins {
 public:
  explicit Twins(std::uint64_t seed) : random_(seed) { site_.cache->bytes_max = 0; }

  void step() {
    const std::uint64_t action = pick(100);
    if (action < 55) return write();
    if (action < 75) return compare(site_.document.root(), whole_.root());
    if (action < 88) return site_.cool();
    if (action < 92) return site_.restart();
    if (action < 95) return rebuild_index();
    site_.begin_checkpoint();
    write();
    if (pick(2) == 0) site_.disk->write(site_.in_flight);
    site_.evict_all();
    compare(site_.document.root(), whole_.root());
    site_.end_checkpoint();
  }

  void remove_all() {
    site_.commit([](MapRef root) { RC_ASSERT(root.remove("z", Type::sorted_set).ok()); });
    site_.checkpoint();
    const auto first = site_.disk->cells.lower_bound(std::string("\0o", 2));
    RC_ASSERT(first == site_.disk->cells.end() || first->first[0] != '\0');
  }

 private:
  std::uint64_t pick(std::uint64_t bound) { return random_() % bound; }

  Value any_member() {
    const auto number = static_cast<std::int64_t>(pick(9)) - 4;
    std::string text;
    for (std::uint64_t length = pick(4); length > 0; --length) text += "\0\1a"[pick(3)];
    const std::vector<Value> members{
        Value(),     Value(number > 0), Value(number),     Value(static_cast<double>(number) / 2),
        Value(text), Value(text + "b"), Value::bytes(text)};
    return members[pick(members.size())];
  }

  double any_score() {
    constexpr double infinity = std::numeric_limits<double>::infinity();
    const std::vector<double> scores{-infinity, -2.5, -1, -0.0, 0, 1, 1e300, infinity};
    return scores[pick(scores.size())];
  }

  void write() {
    Transaction transaction = site_.document.begin({HybridTime{++site_.time}, "", ""});
    SortedSetRef set = transaction.root().sorted_set("z");
    for (std::uint64_t edits = 1 + pick(8); edits > 0; --edits) {
      const std::uint64_t kind = pick(4);
      if (kind == 0) RC_ASSERT(set.remove(any_member()).ok());
      if (kind == 1) (void)set.increment(any_member(), 1);
      if (kind > 1) RC_ASSERT(set.set(any_member(), any_score()).ok());
      if (pick(4) == 0) RC_ASSERT(set.range(0, SIZE_MAX).size() == set.size());
    }
    if (pick(6) == 0) return;  // rolled back
    if (const EventPtr event = transaction.commit()) RC_ASSERT(whole_.apply(*event).ok());
  }

  void compare(const MapView& ours, const MapView& theirs) {
    const SortedSetView paged = ours.sorted_set("z");
    const SortedSetView expected = theirs.sorted_set("z");
    RC_ASSERT(paged.size() == expected.size());
    const std::size_t first = pick(expected.size() + 2);
    const std::size_t last = first + pick(20);
    RC_ASSERT(paged.range(first, last) == expected.range(first, last));
    const ScoredMember place{any_member(), any_score()};
    RC_ASSERT(paged.lower_bound(place) == expected.lower_bound(place));
    RC_ASSERT(paged.lower_bound(place.score) == expected.lower_bound(place.score));
    RC_ASSERT(paged.upper_bound(place.score) == expected.upper_bound(place.score));
  }

  void rebuild_index() {
    site_.checkpoint();
    const auto write = [&](const StoredCells& index, std::size_t) {
      site_.disk->write(index);
      return Status();
    };
    RC_ASSERT(build_index(site_.header, whole_.hash(), site_.paging(), write).ok());
    site_.document = Document(site_.document.self());
    RC_ASSERT(open_paged(site_.document, site_.header, site_.paging()).ok());
  }

  std::mt19937_64 random_;
  PagedSite site_{ReplicaId::from_words(1, 1), pick(2) * 200};
  Document whole_{ReplicaId::from_words(2, 2)};
};

RC_GTEST_PROP(PagedSortedSets, rank_like_one_in_memory, ()) {
  Twins twins(*rc::gen::noShrink(rc::gen::resize(100, rc::gen::arbitrary<std::uint64_t>())));
  for (int step = 0; step < 200; ++step) twins.step();
  twins.remove_all();
}

TEST(PagedSortedSets, a_large_one_is_ranked_and_emptied_in_little_memory) {
  constexpr std::size_t size = 60'000;
  SmallSite site(1);
  const auto member = [](std::size_t i) { return Value(std::to_string(i) + SmallSite::entry); };
  for (std::size_t first = 0; first < size; first += 250) {
    site.step([&](MapRef root) {
      SortedSetRef set = root.sorted_set("z");
      for (std::size_t i = first; i < first + 250; ++i)
        ASSERT_TRUE(set.set(member(i), static_cast<double>(i * 7 % size)));
      if (first > size / 2) {
        ASSERT_EQ(set.size(), first + 250);
      }
    });
  }
  site.restart();
  EXPECT_EQ(site.document.root().sorted_set("z").rank(member(5000)), 35'000U);
  for (std::size_t first = 0; first < size; first += 250) {
    site.step([&](MapRef root) {
      SortedSetRef set = root.sorted_set("z");
      const std::vector<ScoredMember> lowest = set.range(0, 250);
      ASSERT_EQ(lowest.back().score, static_cast<double>(first + 249));
      for (const ScoredMember& one : lowest) ASSERT_TRUE(set.remove(one.member));
    });
  }
  EXPECT_EQ(site.document.root().sorted_set("z").size(), 0U);
  EXPECT_LT(site.peak, SmallSite::memory_max);
}

}  // namespace rejoin::paged_sorted_set_test
