// Who belongs to a node, and what of it survives the process.
#include "engine/peers/known_peers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "temp_directory.h"

namespace rejoin::node {
namespace known_peers_test {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

constexpr std::uint64_t known_since = 1'000'000'000;

TEST(KnownPeers, a_peer_was_last_heard_when_it_fell_silent) {
  KnownPeers peers("");
  peers.up("b", known_since);
  EXPECT_EQ(peers.heard_at("b", known_since + 5), known_since + 5);
  peers.down("b", known_since + 7);
  EXPECT_EQ(peers.heard_at("b", known_since + 50), known_since + 7);
  EXPECT_EQ(peers.heard_at("c", known_since + 50), std::nullopt);
}

TEST(KnownPeers, of_one_that_only_others_hear_counts_when_they_missed_it) {
  KnownPeers peers("");
  peers.missed("far", known_since);
  EXPECT_EQ(peers.heard_at("far", known_since + 9), known_since);
  peers.up("near", known_since);
  peers.missed("near", known_since + 1);
  EXPECT_EQ(peers.heard_at("near", known_since + 9), known_since + 9) << "it is heard here";
}

TEST(KnownPeers, what_is_kept_is_there_again) {
  TempDirectory directory;
  {
    KnownPeers peers(directory.path());
    peers.up("b", known_since);
    peers.up("c", known_since);
    const auto first = peers.take_changes(known_since, false);
    ASSERT_TRUE(first);
    peers.down("b", known_since + 1);
    EXPECT_FALSE(peers.take_changes(known_since + 2, false))
        << "times alone are not written at once";
    const auto last = peers.take_changes(known_since + 3, true);
    ASSERT_TRUE(last);
    ASSERT_TRUE(KnownPeers::save(directory.path(), *last).ok());
  }
  EXPECT_THAT(KnownPeers(directory.path()).heard_at(known_since + 100),
              ElementsAre(Pair("b", known_since + 1), Pair("c", known_since + 3)));
}

TEST(KnownPeers, a_sync_window_spares_the_flash_the_times_but_not_the_names) {
  constexpr std::uint64_t minute = 60'000;
  const auto saves_a_day = [&](std::chrono::minutes sync_every) {
    KnownPeers peers("", sync_every);
    peers.up("b", known_since);
    int saves = 0;
    for (std::uint64_t time = 0; time < minute * 60 * 24; time += minute) {
      saves += peers.take_changes(known_since + time, false).has_value();
    }
    peers.up("c", known_since + minute * 60 * 24);
    EXPECT_TRUE(peers.take_changes(known_since + minute * 60 * 24, false));
    return saves;
  };
  EXPECT_EQ(saves_a_day(std::chrono::minutes(0)), 144);
  EXPECT_EQ(saves_a_day(std::chrono::minutes(5)), 5);
}

TEST(KnownPeers, a_file_that_is_none_of_ours_is_nobody) {
  for (const char* text : {"", "[1]", "{\"b\": -1, \"\": 3, \"c\": \"x\"}", "{\"b\": 1"}) {
    TempDirectory directory;
    std::ofstream(directory.file("peers.json")) << text;
    EXPECT_THAT(KnownPeers(directory.path()).heard_at(known_since), IsEmpty()) << text;
  }
}

TEST(KnownPeers, strangers_push_out_those_who_were_silent_for_longest_only) {
  KnownPeers peers("");
  peers.up("alive", known_since);
  for (int i = 0; i < 2000; ++i) {
    const std::string name = "n" + std::to_string(i);
    peers.up(name, known_since + i);
    peers.down(name, known_since + i);
  }
  EXPECT_EQ(peers.heard_at(known_since + 5000).size(), 1000u);
  EXPECT_TRUE(peers.heard_at("alive", known_since + 5000));
  EXPECT_FALSE(peers.heard_at("n0", known_since + 5000));
  EXPECT_TRUE(peers.heard_at("n1999", known_since + 5000));
}

}  // namespace known_peers_test
}  // namespace rejoin::node
