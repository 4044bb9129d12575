// Where a history forked: stretches of events whose writers had not seen each other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "history/archive/archive.h"

namespace rejoin::node::history {

struct SeenEvent {  // NOLINT(bugprone-exception-escape): moving a clock throws nothing
  EventPtr event;
  Clock seen;  // by its writer, with the event itself

  bool saw(const SeenEvent& other) const { return seen.includes(other.event->id()); }
};
// In an order that respects what they depend on.
using SeenEvents = std::vector<const SeenEvent*>;

struct LastEvents {
  std::vector<SeenEvent> events;  // the oldest first; none where all are of one writer
  std::size_t looked_at = 0;
  bool more = false;  // there are older ones
};
// The last `limit` that touched a place, or fewer where they take much memory. Without defaults,
// which have seen nothing.
Result<LastEvents> last_events(const Archive& archive, const std::string& space, const Path& place,
                               std::size_t limit);

// Events [begin, end) of which each is concurrent with another one of them, and with none outside.
struct Fork {
  std::size_t begin = 0;
  std::size_t end = 0;
};
// The oldest first. O(events * writers * log events).
std::vector<Fork> forks_in(const SeenEvents& events);

struct Sides {
  // Each side has the events of one node or several, node by node.
  std::vector<std::vector<SeenEvents>> sides;
  // The longest time between two concurrent events, by their writers' clocks.
  std::uint64_t apart_millis = 0;
};
// Of one fork. Nodes are on one side where the share of their events that are concurrent is less
// than half of that of the two nodes which heard least of each other.
Sides sides_of(const SeenEvents& fork);

}  // namespace rejoin::node::history
