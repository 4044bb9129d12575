#include "replica/kept_clock.h"

#include <gtest/gtest.h>

#include <random>
#include <vector>

namespace rejoin::node {
namespace kept_clock_test {

ReplicaId id(std::size_t number) {
  return {{static_cast<std::uint8_t>(number + 1), static_cast<std::uint8_t>(number >> 8)}};
}

// So many ids, of each as much.
Clock clock_of(std::size_t ids, Sequence sequence) {
  Clock clock;
  for (std::size_t i = 0; i < ids; ++i) clock.set(id(i), sequence);
  return clock;
}

TEST(KeptClock, small_ones_do_not_share) {
  KeptClock mine, yours;
  mine = clock_of(2, 4);
  yours = clock_of(2, 4);
  yours.share(mine);
  EXPECT_FALSE(yours.shares(mine));
  EXPECT_EQ(*yours, *mine);
}

TEST(KeptClock, large_ones_share_although_they_differ_in_little) {
  KeptClock mine, yours;
  mine = clock_of(200, 4);
  Clock other = clock_of(201, 4);
  other.set(id(7), 3);
  other.set(id(8), 0);
  yours = other;
  yours.share(mine);
  EXPECT_TRUE(yours.shares(mine));
  yours.advance({id(9), 5});
  other.set(id(9), 5);
  EXPECT_TRUE(yours.shares(mine));
  EXPECT_EQ(yours.get(id(7)), 3);
  EXPECT_EQ(yours.get(id(8)), 0);
  EXPECT_EQ(yours.get(id(9)), 5);
  EXPECT_EQ(*yours, other);
  EXPECT_EQ(*mine, clock_of(200, 4));

  yours = clock_of(200, 5);
  yours.share(mine);
  EXPECT_FALSE(yours.shares(mine)) << "nothing is the same";
}

TEST(KeptClock, is_what_a_clock_is_after_any_changes) {
  std::mt19937_64 random(1);
  for (const std::size_t ids : {3, 100}) {
    std::vector<KeptClock> kept(4);
    std::vector<Clock> plain(4);
    for (int step = 0; step < 20'000; ++step) {
      const std::size_t i = random() % 4, other = random() % 4;
      const ReplicaId replica = id(random() % ids);
      const Sequence sequence = random() % 50;
      switch (random() % 40) {
        case 0:
          kept[i] = plain[i] = clock_of(ids, sequence);
          break;
        case 1:
          kept[i].join(plain[other]);
          plain[i].join(plain[other]);
          break;
        case 2:
          kept[i] = kept[other];
          plain[i] = plain[other];
          break;
        case 3:
          EXPECT_EQ(*kept[i], plain[i]);
          break;
        case 4:
          kept[i].set(replica, sequence);
          plain[i].set(replica, sequence);
          break;
        case 5:
        case 6:
          kept[i].share(kept[other]);
          break;
        default:
          kept[i].advance({replica, sequence});
          plain[i].advance({replica, sequence});
      }
      ASSERT_EQ(kept[i].get(replica), plain[i].get(replica));
      ASSERT_EQ(kept[i].includes(plain[other]), plain[i].includes(plain[other]));
      ASSERT_EQ(kept[i].lacks_of(plain[other]), plain[other].beyond(plain[i]));
      ASSERT_EQ(kept[i].empty(), plain[i].empty());
    }
  }
}

}  // namespace kept_clock_test
}  // namespace rejoin::node
