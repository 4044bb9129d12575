// Chooses how to catch up a peer. This is the only place that compares the costs.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

namespace rejoin::node {

enum class CatchUpMethod {
  events,          // the missing events, which can be relayed and applied one at a time
  delta,           // the cells that changed since the peer's clock
  reconciliation,  // a sketch, then the cells that differ
  whole,           // the whole state
};

// The peer's position, and the cost of each method in bytes. The functions examine the state, so
// plan() calls them only when it needs their result.
struct Backlog {
  bool has_anything = true;
  // It may lack writes of retired ids, which neither events nor a delta since its clock convey.
  bool lacks_retired = false;
  std::optional<std::uint64_t> events;          // unset: not all of them can be sent
  std::function<bool()> allows_delta;           // no tombstone that it lacks was collected
  std::function<std::uint64_t()> delta;         // an estimate, before compression
  std::function<std::uint64_t()> packed_delta;  // exact; builds and compresses the delta
  std::function<std::uint64_t()> whole;         // an estimate
};

struct PlanLimits {
  std::uint64_t events_max;    // bytes of events sent before an acknowledgement
  std::uint64_t compare_from;  // states smaller than this are sent whole
};

CatchUpMethod plan(const Backlog& backlog, const PlanLimits& limits);

// Missing events up to this size are sent without estimating the delta.
inline constexpr std::uint64_t few_event_bytes = 1024;

}  // namespace rejoin::node
