// A copy-on-write clock, for the clocks that a replica keeps per peer.
#pragma once

#include <algorithm>
#include <boost/container/flat_map.hpp>
#include <memory>
#include <utility>

#include "rejoin/crdt/clock.h"

namespace rejoin::node {

// With thousands of members, the clocks of all peers are large and nearly equal. A KeptClock is
// therefore a base, which several may share, plus its own differences from that base. A shared base
// is never modified. Not thread-safe, even for const access.
class KeptClock {
 public:
  static constexpr std::size_t large = 64;  // entries; smaller clocks are not worth sharing

  KeptClock& operator=(Clock clock) {
    base_ = clock.empty() ? nullptr : std::make_shared<Clock>(std::move(clock));
    differences_.clear();
    return *this;
  }

  // If there are differences, merges them into an unshared copy of the base, in O(entries).
  const Clock& operator*() const {
    static const Clock none;
    if (!differences_.empty()) {
      auto whole = std::make_shared<Clock>(*base_);
      for (const auto& [replica, sequence] : differences_) whole->set(replica, sequence);
      base_ = std::move(whole);
      differences_.clear();
    }
    return base_ ? *base_ : none;
  }
  operator const Clock&() const { return **this; }
  bool empty() const { return !base_; }
  Sequence get(const ReplicaId& replica) const {
    const auto found = differences_.find(replica);
    if (found != differences_.end()) return found->second;
    return base_ ? base_->get(replica) : 0;
  }
  bool includes(const Clock& other) const {
    if (other.size() >= large) return lacks_of(other).empty();
    if (differences_.empty() && (**this).size() < large) return (**this).includes(other);
    return std::ranges::all_of(other,
                               [&](const auto& entry) { return entry.second <= get(entry.first); });
  }
  // Equals other.beyond(**this), but keeps the base shared.
  Clock lacks_of(const Clock& other) const {
    Clock lacked;
    const auto look_up = [&](const ReplicaId& replica, Sequence sequence) {
      lacked.set(replica, sequence > get(replica) ? sequence : 0);
    };
    if (!base_ || other.size() < large) {
      for (const auto& [replica, sequence] : other) look_up(replica, sequence);
      return lacked;
    }
    lacked = other.beyond(*base_);
    for (const auto& [replica, sequence] : differences_) look_up(replica, other.get(replica));
    return lacked;
  }

  void join(const Clock& other) {
    if (Clock* clock = own()) return clock->join(other);
    if (!base_) {
      *this = other;
      return;
    }
    for (const auto& [replica, sequence] : lacks_of(other)) advance({replica, sequence});
  }
  void advance(const Dot& dot) {
    if (Clock* clock = own()) return clock->advance(dot);
    if (get(dot.replica) < dot.sequence) set(dot.replica, dot.sequence);
  }
  void set(const ReplicaId& replica, Sequence sequence) {
    if (get(replica) == sequence) return;
    if (is_shared() && differences_.size() < differences_max()) {
      differences_.insert_or_assign(replica, sequence);
    } else {
      change([&](Clock& clock) { clock.set(replica, sequence); });
    }
  }
  // Returns the clock for advancing it in place; null if it is empty, shared or has differences.
  Clock* own() { return is_shared() || !differences_.empty() ? nullptr : base_.get(); }
  template <class Change>
  void change(const Change& change) {
    const Clock& whole = **this;
    if (!base_ || is_shared()) base_ = std::make_shared<Clock>(whole);
    change(*base_);
    if (base_->empty()) base_ = nullptr;
  }

  // Adopts the base of `other` if both clocks are large and differ little. The value does not
  // change. O(entries).
  void share(const KeptClock& other) {
    if (base_ == other.base_ || !base_ || !other.base_) return;
    const Clock& mine = **this;
    const Clock& theirs = *other;
    if (std::min(mine.size(), theirs.size()) < large) return;
    Differences differences;
    for (const auto& [replica, sequence] : mine.beyond(theirs)) differences[replica] = sequence;
    for (const auto& [replica, sequence] : theirs.beyond(mine)) {
      differences[replica] = mine.get(replica);
    }
    if (differences.size() > other.differences_max()) return;
    base_ = other.base_;
    differences_ = std::move(differences);
    differences_.shrink_to_fit();
  }
  bool shares(const KeptClock& other) const { return base_ && base_ == other.base_; }

 private:
  using Differences = boost::container::flat_map<ReplicaId, Sequence>;  // 0: no entry

  bool is_shared() const { return base_.use_count() > 1; }
  std::size_t differences_max() const { return base_->size() / 8; }

  // Const methods may change the representation, but never the value.
  mutable std::shared_ptr<Clock> base_;  // null: an empty clock
  mutable Differences differences_;      // override `base_`; empty if that is null
};

}  // namespace rejoin::node
