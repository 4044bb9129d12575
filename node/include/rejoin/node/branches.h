// Concurrent writes in a history: where it forked, and how each conflict was resolved. Start with
// SpaceHistory::last_events().
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/event.h"
#include "rejoin/crdt/history.h"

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

struct Conflict {
  enum class Rule : std::uint8_t {
    later,
    greatest,
    least,
    all_values,
    add_wins,
    remove_wins,
    write_survives,   // a removal takes only what it saw
    element_removed,  // with all that others write in it
    sum,
    sequence,
    tree,
    type,  // values of different types under one name
  };
  enum class Outcome : std::uint8_t {
    won,
    lost,
    merged,
    replaced,  // by a write that had seen it
  };
  struct Rival {
    const SeenEvent* by = nullptr;
    Written write;  // the event's last one there, or a removal above
    Outcome outcome = Outcome::merged;
    std::vector<Value> array = {};  // the elements, if the write replaced an array of scalars
  };

  Path path;
  Rule rule = Rule::later;
  std::vector<Rival> rivals;  // in the order of the events
};

std::string_view name_of(Conflict::Rule rule);
std::string_view name_of(Conflict::Outcome outcome);

// At `place` and below, by path. The events are of one vector, in its order.
std::vector<Conflict> conflicts_in(const SeenEvents& fork, const Path& place);

}  // namespace rejoin::node::history
