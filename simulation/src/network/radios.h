// The radios of a deployment: all that a place sends waits in one queue, and so does all it gets.
#pragma once

#include <optional>
#include <vector>

#include "network/places.h"
#include "rejoin/simulation/link_trace.h"

namespace rejoin::simulation {

class Radios {
 public:
  Radios(const Scenario& scenario, const Random& random);

  // What radios add to the way between two; nothing where it crosses none.
  std::optional<Duration> delay(NodeIndex from, NodeIndex to) const;
  bool are_in_one_place(NodeIndex a, NodeIndex b) const {
    return places_[a].radio && places_[a].radio == places_[b].radio;
  }
  // For how long from then on a radio on the way carries nothing; unset where none is recorded.
  std::optional<Duration> stall(NodeIndex from, NodeIndex to, Duration time) const;
  // When the last byte has left; nothing when a queue is full. Between two radios bytes wait for
  // both at once.
  std::optional<Duration> pass(NodeIndex from, NodeIndex to, std::uint64_t bytes, Duration now);

 private:
  struct Direction {
    const LinkTrace* recording = nullptr;
    std::uint64_t bandwidth = 0;
    Duration offset{0};  // into the recording
    LinkQueue queue = {};
    Duration free_at{0};
  };
  struct Radio {
    Direction up, down;
    Duration delay{0};
  };
  std::optional<Duration> pass(Direction& way, std::uint64_t bytes, Duration now) const;
  NodeIndex radio_of(NodeIndex node) const { return places_[node].radio.value_or(node); }

  std::vector<Place> places_;
  std::vector<Radio> radios_;  // by the first node behind each; the others hold nothing up
  std::uint64_t queue_bytes_;
};

}  // namespace rejoin::simulation
