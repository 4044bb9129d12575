// Runs the work that is due in all parts, and computes the next deadline.
#pragma once

#include <set>
#include <utility>
#include <vector>

#include "tables.h"

namespace rejoin::node {

class Scheduler : Part {
 public:
  struct Uses {
    Broadcast& broadcast;
    Census& census;
    WallClocks& clocks;
    Collection& collection;
    Copies& copies;
    Exchange& exchange;
    Expiry& expiry;
    Holdings& holdings;
    IdleLinks& idle;
    Log& log;
    Membership& membership;
    OwnIds& own_ids;
    Peers& peers;
    Registry& registry;
    Removals& removals;
    Reports& reports;
    Retirement& retirement;
    Sender& sender;
    Spaces& spaces;
    Succession& succession;
    Timers& timers;
    Transfers& transfers;
    Visibility& visibility;
    SyncWindow& window;
  };
  Scheduler(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void tick();
  Micros deadline() const;
  // Does what is due in one space, and sets its timer.
  void run(SpaceReplica& space);
  // Turns pending events and gossip into messages.
  void flush();
  std::vector<Send> take_sends();

 private:
  const Uses uses_;

  void tick(const Peer& peer);
  Micros deadline(const Peer& peer) const;
  void order_touched_devices() const;

  struct Timer {
    Micros at = never;
  };
  mutable PerPeer<Timer> device_timers_;
  mutable std::set<std::pair<Micros, std::uint32_t>> device_order_;  // deadline and slot
};

}  // namespace rejoin::node
