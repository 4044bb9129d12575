// Concurrent writes at one place, and what the rule of its type (docs/concepts/data-types.md) made of them.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "history/branches/forks.h"
#include "rejoin/crdt/history.h"

namespace rejoin::node::history {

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
