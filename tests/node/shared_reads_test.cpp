// Readers of a partly evicted space share its lock until one of them has to load.
#include <gtest/gtest.h>

#include <array>
#include <random>
#include <thread>

#include "host/paging.h"
#include "nodes.h"
#include "rejoin/crdt/types/map_walk.h"
#include "temp_directory.h"

namespace rejoin::node::shared_reads_test {

constexpr int keys = 3000;

std::string text_of(int key) { return std::to_string(key) + std::string(300, 'x'); }

// The keys are registers of one large map, entries of one long list, and members of a sorted set.
class SharedReads : public ::testing::Test {
 protected:
  SharedReads() {
    for (int key = 0; key < keys; ++key) {
      const Receipt receipt = must(space.transact([&](Transaction& transaction) -> Status {
        MapRef root = transaction.root();
        REJOIN_TRY(root.map("map").reg(std::to_string(key)).set(text_of(key)));
        REJOIN_TRY(root.sorted_set("ranks").set(std::to_string(key), key));
        return root.list("list").push(text_of(key));
      }));
      if (key % 100 == 0) must(receipt.wait_durable(patience));
    }
    EXPECT_TRUE(eventually([&] { return space.has_evicted(); }));
  }

  static Node open(const std::string& directory) {
    NodeOptions options = quick_options("a", directory);
    options.cache_bytes = 1'000'000;
    return must(Node::open(options));
  }
  static void expect_key(const Document& document, int key) {
    EXPECT_EQ(document.root().map("map").reg(std::to_string(key)).get(), Value(text_of(key)));
  }

  const TempDirectory directory;
  Node node = open(directory.path());
  Space space = must(node.open_space("s"));
};

TEST_F(SharedReads, two_readers_are_in_the_space_at_once_and_then_load_in_turn) {
  must(node.close_space("s"));  // so that the cache has room for the key
  ASSERT_TRUE(eventually([&] { return space.read(resident_bytes) < 100'000; }));
  space.read([](const Document& document) { expect_key(document, 7); });
  Signal inside;
  const auto read = [&] {
    space.read([&](const Document& document) {
      expect_key(document, 7);
      inside.raise();
      EXPECT_TRUE(inside.wait_for(2));
      EXPECT_TRUE(has_evicted(document));
      for (int key = 0; key < keys; key += 100) expect_key(document, key);
    });
  };
  const std::jthread other(read);
  read();
}

TEST_F(SharedReads, readers_see_the_right_values_while_others_load_and_write) {
  const auto read = [&](unsigned seed) {
    std::mt19937 random(seed);
    for (int round = 0; round < 60 && !HasFailure(); ++round) {
      space.read([&](const Document& document) {
        const MapView root = document.root();
        for (int step = 0; step < 3; ++step) {
          const int key = static_cast<int>(random() % keys);
          const auto rank = static_cast<std::size_t>(key);
          switch (random() % 4) {
            case 0:
              expect_key(document, key);
              break;
            case 1:
              EXPECT_EQ(must(root.list("list").at(rank)), Value(text_of(key)));
              break;
            case 2:
              EXPECT_EQ(root.sorted_set("ranks").rank(std::to_string(key)), rank);
              break;
            default:
              EXPECT_EQ(children_from(root.map("map"), "12", "", keys).size(), 111U);
          }
          std::this_thread::yield();
        }
      });
    }
  };
  const std::jthread writer([&](const std::stop_token& stop) {
    for (int i = 0; !stop.stop_requested(); ++i)
      must(must(set(space, "k", i)).wait_durable(patience));
  });
  const std::array readers{std::jthread(read, 1U), std::jthread(read, 2U), std::jthread(read, 3U)};
}

}  // namespace rejoin::node::shared_reads_test
