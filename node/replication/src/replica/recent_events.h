// The latest events of one space, kept in memory for relaying and retransmission.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "log/position.h"
#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/event.h"

namespace rejoin::node {

// Entries are in the order in which the events were applied, which is a causal order. The events of
// each writer form a gap-free run that ends with its last applied event. Beyond `bytes_max`, the
// oldest entries are evicted, but never the newest.
class RecentEvents {
 public:
  static constexpr std::uint32_t from_here = 0xFFFFFFFF;

  struct Entry {
    EventPtr event;        // null after forget()
    Position barrier = 0;  // an own event is not sent before this is durable
    std::chrono::microseconds arrived{0};
    std::uint32_t from = from_here;  // the sender's slot
    std::uint64_t writer_bytes = 0;  // Run::bytes before this entry was added
  };

  explicit RecentEvents(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  void add(EventPtr event, Position barrier, std::uint32_t from, std::chrono::microseconds now);
  // Drops the writer's events. Call it when the writer's clock entry advances without an event, as
  // by a delta.
  void forget(const ReplicaId& writer);
  // Like forget(), for a retired id. It also frees the writer's run.
  void leave_out(const ReplicaId& writer);
  // Drops every run that does not end at its writer's entry in `clock`.
  void keep_only(const Clock& clock);
  void drop_oldest();  // requires an entry

  // Returns the size of the events after `base`, for the writers of which `until` has more. Unset
  // if one of them was evicted, or if `base` splits an event. O(writers * log events).
  std::optional<std::uint64_t> bytes_beyond(const Clock& base, const Clock& until) const;
  // Returns those events in causal order, up to `bytes_max` but at least one. Skips events whose
  // barrier is beyond `durable`. Requires that bytes_beyond() has a value.
  std::vector<EventPtr> collect(const Clock& base, const Clock& until, Position durable,
                                std::uint64_t bytes_max) const;

  // Entries are numbered consecutively, in [begin_number(), end_number()). Numbers never change.
  std::uint64_t begin_number() const { return begin_number_; }
  std::uint64_t end_number() const { return begin_number_ + entries_.size(); }
  const Entry& entry(std::uint64_t number) const { return entries_[number - begin_number_]; }

  std::size_t bytes() const { return bytes_; }

 private:
  struct Run {
    std::deque<std::uint64_t> numbers;
    std::uint64_t bytes = 0;  // cumulative, including evicted entries
  };
  static std::uint64_t cost(const Event& event) { return event.encoded().size(); }
  // Returns the index of the run's first event that begins after `sequence`, or the run's size.
  std::size_t find_after(const Run& run, Sequence sequence) const;

  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::uint64_t begin_number_ = 0;
  std::deque<Entry> entries_;
  std::map<ReplicaId, Run> runs_;
};

}  // namespace rejoin::node
