// One space as it is here: what of it is durable, and what waits for the disk or for what it
// depends on.
#pragma once

#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "rejoin/crdt/document.h"
#include "space/persist_queue.h"
#include "space/recent_events.h"
#include "space/waiting_events.h"

namespace rejoin::node {

struct Peer;

// THE GATE. Nothing leaves that reveals a write of this node which a crash could still take back:
// after a restart the same dot would name another write, and whoever saw the first would never
// accept the second. So own events are kept back here until they are durable, and each message that
// says anything about the state carries gate(), the position of this node's last own write at the
// moment when it was made, and leaves when everything up to there is durable (sending/sender.h).
//
// Writes of others may be passed on before they are durable here: they are durable at their writer.
class SpaceReplica {
 public:
  SpaceReplica(std::string name_, std::uint32_t index_, bool durable_, Document document_,
               std::size_t recent_bytes_max, RecentEvents::Pool& recent_pool)
      : name(std::move(name_)),
        index(index_),
        durable(durable_),
        document(std::move(document_)),
        recent(recent_bytes_max, recent_pool) {}

  const std::string name;
  const std::uint32_t index;  // among all
  const bool durable;
  HistoryPolicy history = HistoryPolicy::none();
  bool is_leaving = false;  // the local copy is being dropped, and takes no local writes
  Document document;
  RecentEvents recent;
  WaitingEvents waiting;
  std::vector<const Peer*> devices;  // that are connected and may read it; written by Devices

  // What a crash would leave; of a space that is not durable, all.
  const Clock& durable_part() const { return durable ? durable_clock_ : document.clock(); }
  // Our clock without own writes that are not durable: what a peer may get now.
  Clock sendable_clock() const;
  Position gate() const { return gate_; }
  // When this is durable, so is all that retired ids wrote.
  Position retired_gate() const { return retired_gate_; }

  void set_gate(Position position) { gate_ = position; }
  void set_retired_gate(Position position) { gate_ = retired_gate_ = position; }
  void keep_back(Position gate, EventPtr event) { kept_back_.emplace_back(gate, std::move(event)); }
  // All of `clock` is. Gives the own events that may leave now.
  std::vector<EventPtr> became_durable(Clock clock, Position durable);
  void was_loaded() { durable_clock_ = document.clock(); }
  template <class Change>
  void change_durable_clock(const Change& change) {
    change(durable_clock_);
  }
  // What is wrong, or null.
  const char* check(Position last_gate) const;

 private:
  Clock durable_clock_;
  Position gate_ = 0;
  Position retired_gate_ = 0;
  std::deque<std::pair<Position, EventPtr>> kept_back_;  // own events
};

}  // namespace rejoin::node
