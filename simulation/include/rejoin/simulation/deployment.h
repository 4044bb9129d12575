// What a scenario says of a deployment: its places, their links, who writes there, and what is
// wanted of it. docs/reference/scenario-keys.md has the same as keys.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "rejoin/simulation/random.h"
#include "rejoin/simulation/recorded.h"

namespace rejoin::simulation {

using Duration = std::chrono::microseconds;  // of virtual time
using Names = std::vector<std::string>;      // of nodes and of groups

// What a radio carries. All links of a place share it.
struct Provider {
  Recorded<LinkTrace> up = {}, down = {};              // each radio begins somewhere else in them
  std::uint64_t up_bandwidth = 0, down_bandwidth = 0;  // bytes a second instead; 0: no limit
  Range<Duration> delay = Range<Duration>::of(Duration(40'000));  // one way

  friend bool operator==(const Provider&, const Provider&) = default;
};

struct Group {
  std::string name;
  std::vector<std::string> nodes = {};  // which are among Scenario::nodes
  // Whom each of them dials. Where any group says so, there are no other links.
  Names reaches = {};
  std::vector<std::string> providers = {};  // the nodes have them in turn; empty: no radio
  bool one_radio = false;                   // they stand in one place
  bool metered = false;                     // CoreOptions::metered

  friend bool operator==(const Group&, const Group&) = default;
};

// Agents that hold one conversation after another, each at its node.
struct Agents {
  Names at = {};
  std::uint64_t count = 1;                            // at each node
  Duration opens{0}, closes{std::chrono::hours(24)};  // of each day; may go over midnight
  Duration every{std::chrono::minutes(1)};            // mean time between two turns of one
  Range<std::uint64_t> turn_bytes{50, 1'500};         // drawn for each turn
  std::uint64_t turns = 20;                           // of a session
  Recorded<RecordedSessions> sessions = {};           // instead of the last two
  Duration keep{0};                                   // a session after its end; 0: for ever
  // Each node's sessions are a space of their own, which it and these have. Empty: all have all.
  Names kept_at = {};
  // Turns after which one of so many registers is set that all agents share.
  Share shared{0};
  std::uint64_t shared_keys = 10;

  friend bool operator==(const Agents&, const Agents&) = default;
};

struct Goal {
  enum class Kind {
    visible_within,  // `share` of what is written `from` these nodes is shown `at` those
    bytes_a_day,     // on the links of each node `at`
    agree_within,    // after every cut
    lost_commits,    // that were acknowledged
  };
  Kind kind = Kind::visible_within;
  std::uint64_t most = 0;    // microseconds, bytes or commits
  Names from = {}, at = {};  // empty: all
  Share share = percent(99);
  bool while_connected = false;  // writes that a fault held up do not count

  friend bool operator==(const Goal&, const Goal&) = default;
};

// A scenario that has one, even an empty one, runs as real nodes do: with production options,
// measured traffic, and until they agree.
struct Deployment {
  std::map<std::string, Provider> providers = {};
  std::vector<Group> groups = {};
  std::vector<Agents> agents = {};  // instead of the built-in workload
  std::vector<Goal> goals = {};

  friend bool operator==(const Deployment&, const Deployment&) = default;
};

// Delays are kept for each pair.
inline constexpr std::size_t deployment_nodes_max = 1'000;

}  // namespace rejoin::simulation
