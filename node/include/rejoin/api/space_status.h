// The replication state of a space.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/id.h"

namespace rejoin::node {

// What a node knows about a peer's copy of a space.
struct PeerStatus {
  std::string name;
  bool alive = false;               // it is reachable
  std::uint64_t silent_millis = 0;  // since its last message; 0 if it is idle or never sent one
  Clock applied;                    // the writes that it is known to have
  Clock durable;                    // those of them that are on its disk
  std::uint64_t lag = 0;            // writes on this node that it is not known to have
  bool carries = true;              // false if it has reported that it does not host the space
  std::string trouble;              // why it is unreachable or faulty, if that is known
  bool idle = false;                // nothing changes, so it has announced a pause
  ReplicaId replica = {};           // under which it writes; nil until it has reported it

  // Whether it has ever been reachable.
  bool was_heard() const { return alive || silent_millis > 0; }
};

// How far a node has come in taking in many of a peer's writes at once.
struct CatchUpStatus {
  enum class Phase : std::uint8_t {
    receiving,
    merging,           // everything has arrived
    storing,           // the result is visible and durable, and is moved into place on disk
    waiting_for_disk,  // it leaves the rest of the disk to local writes
  };

  std::string peer = {};  // empty while storing
  Phase phase = Phase::receiving;
  unsigned percent = 0;                            // an estimate of what has arrived
  std::optional<std::uint64_t> seconds_left = {};  // an estimate, until the rest has arrived
  std::uint64_t missing_disk_bytes = 0;            // at least, while it waits for the disk

  // For example, "receiving, 40% done, about 90 s left".
  std::string to_string() const;
};

// A node's copy of a space, at one moment.
struct SpaceStatus {
  std::string name;
  bool durable = true;
  ReplicaId replica;    // under which this node writes; it changes with each restart
  Clock clock;          // the writes that are applied
  Clock durable_clock;  // those of them that are on disk
  StateHash hash;       // equal on nodes with equal state
  std::size_t cells = 0;
  std::size_t touches = 0;         // tombstones
  std::size_t waiting_events = 0;  // that wait for their causal dependencies
  std::vector<PeerStatus> peers;
  bool dormant = false;  // it is only on disk, until it is used
  std::optional<CatchUpStatus> catch_up = {};
};

}  // namespace rejoin::node
