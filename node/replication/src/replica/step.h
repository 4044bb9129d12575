// One input to a replica: the replica, the set of its holders, a read-only view of the node, and
// the effects so far. A Step exists only during that input.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "host/merges.h"
#include "members/device_index.h"
#include "members/replica_set.h"
#include "members/restore_wait.h"
#include "peers/peer_table.h"
#include "replica/effects.h"
#include "replica/replica.h"
#include "time/timekeeper.h"

namespace rejoin::node {

// What the node remembers about hubs, for the rebases of leaves. It outlasts their processes.
struct HubTimes {
  // When this hub last had everything that each other hub had.
  std::map<std::string, Micros> caught_up_at;
};

struct NodeView {
  const PeerTable& peers;
  const DeviceIndex& devices;
  const BatchQueue& log;
  const Timekeeper& time;
  const HubTimes& hubs;
  const RestoreWait& restore;
  const Debts& debts;
};

class Step : public Part {
 public:
  Step(Context& context, const NodeView& view, const ReplicaSet& set, Replica& subject,
       Effects& output)
      : Part(context),
        node(view),
        holders(set),
        replica(subject),
        document(subject.document()),
        effects(output) {
    if (!is_system()) note_merges(document);
  }

  const NodeView& node;
  const ReplicaSet& holders;
  Replica& replica;
  Document& document;
  Effects& effects;

  using Part::is_read_only;
  bool is_read_only() const { return is_read_only(replica.name); }
  bool is_system() const { return replica.kind != Replica::Kind::user; }
  // Whether its events show in counters and notices.
  bool is_counted() const {
    return replica.kind == Replica::Kind::members ? holders.has_overlay() : !is_system();
  }
  void wake_by(Micros when) { replica.deadline = std::min(replica.deadline, when); }

  // ---- Peers ----
  // The peers that the space may concern: all but the devices that do not share it.
  PeerTable::Audience audience() const { return {node.peers, replica.devices}; }
  Progress& progress(const Peer& peer) { return replica.progress(peer); }
  void advance(const Peer& peer, Progress::Input input);
  // The peer may lack something, whatever was agreed. The next equal summary settles that.
  void doubt(const Peer& peer);
  void send(const Peer& peer, transport::Body body, Position barrier = 0) {
    effects.messages.push_back({peer.slot, std::move(body), barrier});
  }
  void tell_link(const Peer& peer, LinkEffect::Kind kind, Micros time = {}, std::string text = {}) {
    effects.links.push_back({peer.slot, kind, time, std::move(text)});
  }
  using Part::limit;
  bool limit(const Peer& peer, const char* what, Micros interval) const {
    return peer.limit(what + replica.name, now(), interval);
  }
  using Part::malformed;
  void malformed(const Peer& from, const std::string& reason) const {
    malformed(from.name, replica.name, reason);
  }

  // ---- The log ----
  bool is_log_full() const;
  bool is_durable(Position position) const { return position <= node.log.durable(); }
  void append(RecordKind kind, std::string bytes);  // does nothing for an ephemeral space
  void append_now(Record record);                   // without waiting for the sync window
  // Holds messages about the state until everything appended so far is durable.
  void raise_barrier() { replica.log.barrier = node.log.next(); }
  // The same for records that take ids out of the clock, because clocks count those as durable.
  void raise_retired_barrier() {
    replica.log.barrier = replica.log.retired_barrier = node.log.next();
  }
  void checkpoint(bool of_all_cells = false);  // with the next batch
  void checkpoint_soon();                      // a later batch may have it, if the space is in use

  // ---- The disk ----
  // How much of a copy one step reads. A leaf is stale again if its rebase takes too long.
  std::size_t part_bytes() const { return std::max<std::size_t>(options().part_bytes, 1024); }
  // Reads that the host makes under the lock of the space alone. The replica then resumes its work,
  // and finds the cells in memory, or takes the result.
  struct ReadAhead {
    enum class Purpose : std::uint8_t { garbage, expiry, journal, delta, copy_page, join };

    // Until it has resumed, further requests with the same purpose and peer are dropped.
    Purpose purpose = Purpose::garbage;
    const Peer* peer = nullptr;
    std::function<void(const Document&)> read;  // on another thread; it may throw LoadError
    // Not called if the peer has restarted, or if one of the two has rebased.
    std::function<void(Step&, const Peer* peer, bool has_slot)> resume;
  };
  // Returns true if the host reads first. The caller then leaves its work to `ahead.resume`.
  bool reads_first(ReadAhead ahead);
  std::vector<ReadAhead> reads;               // the requests of this step
  std::optional<ReadAhead::Purpose> resumes;  // the read that has just ended

  // ---- Changes ----
  void note_state();  // and with it the clock
  void note_clock();  // applied or durable
};

using ReadAhead = Step::ReadAhead;

}  // namespace rejoin::node
