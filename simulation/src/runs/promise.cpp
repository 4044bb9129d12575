#include "rejoin/simulation/promise.h"

#include <array>
#include <cstddef>

namespace rejoin::simulation {

namespace {

struct PromiseWords {
  std::string_view name;
  std::string_view meaning;
};

constexpr std::array<PromiseWords, promises> words = {{
    {"certificate", "equal clocks imply equal states"},
    {"clocks", "a vector clock never regresses, except to its durable value after a crash"},
    {"times", "a node's timestamps increase, and a skewed clock does not advance other clocks"},
    {"durable_first", "a write is durable on its origin node before it is visible elsewhere"},
    {"durability", "durable writes survive any crash"},
    {"state", "every cell has the value that its type's specification requires"},
    {"whole_transactions", "transactions are visible atomically"},
    {"bound", "a bounded counter never falls below its bound"},
    {"token", "a causal token guarantees read-your-writes and monotonic reads on every node"},
    {"causality", "a write is visible only together with its causal dependencies"},
    {"receipt", "a receipt reports only writes that are on disk"},
    {"good_faith",
     "nodes accept each other's uncorrupted messages and states, and reject other protocol "
     "versions"},
    {"invariants",
     "the kernel's and the protocol's internal invariants hold, and buffers are bounded"},
    {"progress",
     "a healed subset of nodes acknowledges writes, converges and goes idle without the others"},
    {"convergence", "all nodes converge in time after the faults end"},
    {"rest", "the cluster becomes quiescent after it converges"},
    {"silence", "idle peers send only the periodic anti-entropy messages"},
    {"accepted_writes", "a valid transaction is accepted, and a failed one has no effect"},
    {"overtaking", "small new writes become visible in time, even during large transfers"},
    {"workload", "the workload's own checks pass"},
    {"survival", "the process does not crash or fail an assertion"},
    {"goal", "the deployment meets its goals"},
    {"permissions", "a device reads and changes nothing beyond its rule"},
    {"deadlines",
     "nothing is deleted before its true deadline while a correct clock is reachable, or within "
     "the period of doubt"},
}};

}  // namespace

std::string_view to_string(Promise promise) {
  return words[static_cast<std::size_t>(promise)].name;
}

std::string_view meaning(Promise promise) {
  return words[static_cast<std::size_t>(promise)].meaning;
}

std::optional<Promise> parse_promise(std::string_view name) {
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (words[i].name == name) return static_cast<Promise>(i);
  }
  return std::nullopt;
}

}  // namespace rejoin::simulation
