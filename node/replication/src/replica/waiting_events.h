// The causal delivery buffer of one space: events that arrived before their dependencies.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "rejoin/crdt/document.h"
#include "rejoin/crdt/event.h"

namespace rejoin::node {

// Dropping or refusing an event is always safe, because anti-entropy recovers it.
class WaitingEvents {
 public:
  struct Item {
    EventPtr event;
    std::uint32_t from = 0;  // the sender's slot
    std::chrono::microseconds arrived{0};
  };

  // Returns false if the event would take the buffer beyond `bytes_max`. A duplicate is ignored.
  bool add(EventPtr event, std::uint32_t from, std::chrono::microseconds now,
           std::size_t bytes_max);
  // Removes and returns an event whose dependencies are satisfied, and drops the already applied
  // events that it encounters. O(writers with buffered events).
  std::optional<Item> take_ready(const Document& document);
  // Drops the events that arrived before `limit`. Returns the earliest remaining arrival time, or
  // max() if the buffer is empty.
  std::chrono::microseconds drop_older_than(std::chrono::microseconds limit);

  void drop_from(std::uint32_t slot);

  bool empty() const { return count_ == 0; }
  std::size_t count() const { return count_; }
  std::size_t bytes() const { return bytes_; }

 private:
  using Run = std::map<Sequence, Item>;  // by first()
  static std::size_t cost(const Event& event);
  Run::iterator erase(Run& run, Run::iterator at);

  std::map<ReplicaId, Run> runs_;
  std::size_t bytes_ = 0;
  std::size_t count_ = 0;
};

}  // namespace rejoin::node
