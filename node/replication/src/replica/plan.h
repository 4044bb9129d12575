// How a peer that lacks something is caught up. Decided here, and nowhere else.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

namespace rejoin::node {

enum class Way {
  events,      // those that it lacks, one by one: they can be relayed, and take effect one by one
  delta,       // the cells that changed since what it has
  comparison,  // the cells that differ are found out first
  whole,       // the state
};

// What the peer has, and what each way would cost, in bytes. What takes a look at the state is
// found out only when it is asked for.
struct Lack {
  bool has_anything = true;
  // Its clock leaves out ids of which it may lack something: events and cells cannot say what.
  bool lacks_retired = false;
  std::optional<std::uint64_t> events;          // nothing: some are not here any more
  std::function<bool()> can_be_told;            // all removals since what it has are known here
  std::function<std::uint64_t()> delta;         // an estimate that knows nothing of packing
  std::function<std::uint64_t()> packed_delta;  // to the byte: it is made for that
  std::function<std::uint64_t()> whole;         // an estimate
};

struct PlanLimits {
  std::uint64_t events_max;    // of those that are sent before an answer
  std::uint64_t compare_from;  // states smaller than this are sent whole
};

Way plan(const Lack& lack, const PlanLimits& limits);

// Up to here missing events are sent without asking what the cells would cost.
inline constexpr std::uint64_t few_event_bytes = 1024;

}  // namespace rejoin::node
