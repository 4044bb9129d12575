// What every part of the protocol has at hand, and the base of all parts.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "lifecycle.h"
#include "micros.h"
#include "random.h"
#include "rejoin/crdt/hybrid_time.h"
#include "rejoin/node/core.h"

namespace rejoin::node {

// A notice of the same thing is given again after this time at the earliest.
inline constexpr Micros notice_interval = std::chrono::seconds(1);

struct Context {
  Context(CoreOptions options_in, Now now_in);

  CoreOptions options;
  Now now;  // of the latest input
  Random random;
  const Micros started_at;
  HybridClock clock;  // of local writes
  CoreCounters counters;
  Lifecycle lifecycle;
  PagedStorage paged;             // empty unless the host pages
  std::uint32_t peer_places = 0;  // slots that peers other than devices have, or had
  std::optional<Grant> grant;     // set while this node is a device
  std::uint64_t keys_version = 0;              // Core::keys_version()
  std::vector<std::uint32_t> touched_devices;  // slots; see Peer::touch()

  void notice(Notice::Kind kind, const std::string& space, const std::string& peer,
              std::string detail);
  std::vector<Notice> take_notices() { return std::exchange(notices_, {}); }
  // True when nothing of this name passed within the interval: let it pass.
  bool limit(const std::string& what, Micros interval);
  // The same for something that a peer causes. A device cannot use up the room of others.
  bool limit(const Peer& peer, const std::string& what, Micros interval);
  // Stored cells could not be loaded.
  void load_failed(const std::string& space, const Error& error, const std::string& peer = {});
  // Something is wrong with a message.
  void malformed(const std::string& from, const std::string& space, const std::string& reason);

 private:
  std::vector<Notice> notices_;
  std::map<std::string, Micros> limited_;  // when something of this name last passed
};

class Absences;
class Broadcast;
class Cache;
class CatchUp;
class Census;
class Changes;
class Collection;
class Commits;
class Comparisons;
class Copies;
class Devices;
class Exchange;
class Expiry;
class Holdings;
class HubProgress;
class Identities;
class IdleLinks;
class Inbox;
class Interest;
class Loads;
class LocalState;
class Log;
class Membership;
class Neighbours;
class OwnIds;
class PeerClocks;
class Peers;
class Rebases;
class Registry;
class Removals;
class ReportQueue;
class Reports;
class Retirement;
class Room;
class Scheduler;
class Sender;
class Spaces;
class Succession;
class SyncWindow;
class Timekeeper;
class Timers;
class Transfers;
class Uplink;
class Visibility;
class WallClocks;

// A part of the protocol. It owns its state, and calls only the parts that its `Uses` names.
class Part : Listener {
 protected:
  explicit Part(Context& context) : context_(context) { context.lifecycle.add_part(*this); }

  Micros now() const { return context_.now.monotonic; }
  const CoreOptions& options() const { return context_.options; }
  CoreCounters& counters() { return context_.counters; }
  bool limit(const std::string& what, Micros interval) { return context_.limit(what, interval); }
  bool limit(const Peer& peer, const std::string& what, Micros interval) {
    return context_.limit(peer, what, interval);
  }
  bool is_device() const { return context_.grant.has_value(); }
  const Grant& own_grant() const {  // of a device
    REJOIN_ASSERT(context_.grant.has_value());
    return *context_.grant;
  }
  bool is_rebasing_leaf() const {
    return options().takes_rebases && options().overlay && options().overlay->leaf;
  }
  void notice(Notice::Kind kind, const std::string& space, const std::string& peer,
              std::string detail) {
    context_.notice(kind, space, peer, std::move(detail));
  }

  Context& context_;
};

}  // namespace rejoin::node
