// The settings of spaces, and the defaults that a node shares with the protocol core.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "rejoin/crdt/path.h"
#include "rejoin/node/history_policy.h"

namespace rejoin::node {

// The defaults of NodeOptions and CoreOptions.
namespace defaults {
inline constexpr std::chrono::seconds exchange_interval{1};
inline constexpr std::chrono::seconds peer_timeout{5};
// Less than the two minutes for which a NAT gateway may keep an unused connection.
inline constexpr std::chrono::seconds idle_interval{100};
inline constexpr std::chrono::hours metered_idle_interval{1};
inline constexpr std::chrono::seconds refute_within{3};
inline constexpr std::chrono::hours member_away_after{7 * 24};
inline constexpr std::chrono::hours forget_after{24};
inline constexpr std::chrono::seconds clock_ahead_max{60};
inline constexpr std::chrono::hours clock_doubt{24};
inline constexpr std::chrono::seconds dormant_after{60};
inline constexpr std::size_t awake_spaces_max = 2048;
inline constexpr std::size_t compact_after_removals = 50'000;
inline constexpr std::chrono::seconds exclusive_wait{3};
}  // namespace defaults

// What an exclusive write does if another node owns the space (docs/concepts/consistency.md).
enum class Exclusivity : std::uint8_t {
  preferred,  // obtains the ownership; if the owner is unreachable, it runs under local rules
  required,   // the same, but then it fails with `busy`
  local,      // runs at once, and sees only this node's state
};

// How a node stores a space.
struct SpaceOptions {
  bool durable = true;  // otherwise it is kept in memory only
  // Which events are kept for history queries. Opening the space again may change it. Unset: as
  // before, or none for a new space.
  std::optional<HistoryPolicy> history = std::nullopt;
};

// How a node answers requests for the escrow rights of a bounded counter, including from devices.
struct AnswerRule {
  Path counter = {};
  std::int64_t keep = 0;  // rights that it does not give away

  friend bool operator==(const AnswerRule&, const AnswerRule&) = default;
};

// Spaces that a node opens when a peer has them.
struct SpacePattern {
  std::string pattern = {};  // of their names; `*` matches any characters, or none
  bool durable = true;
  HistoryPolicy history = false;
  std::vector<AnswerRule> answers = {};  // in every space that matches, however it was opened

  friend bool operator==(const SpacePattern&, const SpacePattern&) = default;
};

}  // namespace rejoin::node
