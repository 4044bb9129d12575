// What one step of a replica asks of the node. The replica does nothing of it by itself.
#pragma once

#include <boost/container/small_vector.hpp>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "host/repair.h"
#include "log/batch_queue.h"
#include "members/device_index.h"
#include "peers/peer.h"

namespace rejoin::node {

// Something about the link to one peer.
struct LinkEffect {
  enum class Kind : std::uint8_t {
    round_trip,       // a sample of `time`
    wake,             // end the pause of an idle link
    sync_by,          // start an anti-entropy round by `time`
    defer_round,      // repeat what the sync window deferred, when it closes
    out_of_sync,      // the peer's Progress has left in_sync
    in_sync,          // or entered it
    absent,           // it has entered absent
    present,          // or left it
    events_skipped,   // because of the link's backlog
    events_obsolete,  // the peer has the events that wait for the link
    needs_slot,       // request a report when a transfer slot is free
    sends,            // a transfer or a reconciliation has taken a slot
    receives,         // a transfer is being buffered
    flaw,             // `text` describes the peer's misbehaviour
    denial,           // or what it was denied
  };
  Slot peer = 0;
  Kind kind = Kind::wake;
  Micros time{0};
  std::string text = {};
};

// Of a bounded counter (debts.h). `covered`: it has a debt, but is not below its bound.
enum class Balance : std::uint8_t { no_debt, covered, below_bound };
using Balances = std::map<Path, Balance>;
using Debts = std::map<std::string, Balances>;  // by space: the counters that have a debt

// Something that concerns the cluster or other spaces. Core passes each to one part.
namespace cluster_effect {
struct MembersChanged {};
struct DevicesChanged {};
struct ReviewWriter {};  // the replica may be able to inherit its escrow rights
struct ReviewOwner {};
struct LineageLost {  // another process uses a copy of the store; this replica has a new id
  std::string reason;
};
struct ClaimsConfirmed {  // the peer has no claim that this member list lacks
  Slot peer = 0;
  Clock durable;  // there
};
struct SpaceAbsent {};  // at a trusted peer
struct RoundStalled {
  std::vector<std::string> awaited;
};
struct ShutOut {  // accept only a process that answers a new challenge
  Slot peer = 0;
};
struct StoreSyncTime {
  std::int64_t millis = 0;
  bool is_urgent = false;  // it does not wait for the sync window
};
struct HeldCounted {  // with another result than before
  DeviceIndex::HeldCounts counts;
};
struct HoldLocally {  // values that a repair has replaced in a read-only space
  HeldWrite::Reason reason = HeldWrite::Reason::diverged;
  std::vector<ReplacedValues::Entry> entries;
};
struct BalancesRead {
  Balances balances;
};
using Any = std::variant<MembersChanged, DevicesChanged, ReviewWriter, LineageLost, ClaimsConfirmed,
                         SpaceAbsent, RoundStalled, ShutOut, StoreSyncTime, HeldCounted,
                         HoldLocally, BalancesRead, ReviewOwner>;
}  // namespace cluster_effect

struct Effects {
  struct Message {
    Slot peer = 0;
    transport::Body body;
    Position barrier = 0;
  };
  boost::container::small_vector<Message, 2> messages;
  boost::container::small_vector<LinkEffect, 2> links;
  std::vector<cluster_effect::Any> cluster;

  boost::container::small_vector<Record, 1> records;
  std::size_t record_bytes = 0;
  bool joins_batch = false;  // the next batch needs persistence::begin_batch()
  bool is_urgent = false;    // it must not wait for the sync window
  bool needs_flush = false;  // push::flush()

  bool has_new_state = false;
  bool has_new_clock = false;  // applied or durable
  // For the application: Notice::Kind::changed and progress.
  bool has_changed = false;
  bool has_progressed = false;
};

}  // namespace rejoin::node
