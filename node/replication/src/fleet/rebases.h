// A leaf's side of a long absence (docs/internals/fleets.md, "Absence").
//
// For each space, the leaf records when it last agreed with a hub, by that hub's clock. Hubs wait
// for it for their `patience`. After half of that, it exchanges no writes of the space with a more
// current node until it has rebased its replica on that node's (rejoin/crdt/rebase.h).
#pragma once

#include <functional>
#include <optional>

#include "context.h"
#include "peers/peer.h"
#include "tables.h"

namespace rejoin::node {

class Rebases : Part {
 public:
  struct Uses {
    Broadcast& broadcast;
    Collection& collection;
    Commits& commits;
    Comparisons& comparisons;
    Holdings& holdings;
    HubProgress& hubs;
    LocalState& local;
    Log& log;
    Peers& peers;
    Reports& reports;
    Transfers& transfers;
    Visibility& visibility;
    SyncWindow& window;
  };
  Rebases(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // ---- What peers say ----

  void note_introduction(const Peer& peer, const transport::Introduction& theirs);
  void greet(const Peer& peer);
  void begin_record(SpaceReplica& space);  // if it has none, and a hub is connected
  // `applied` is the report's clock in this node's terms; null if it cannot be interpreted.
  void note_report(SpaceReplica& space, const Peer& peer, const transport::ClockReport& report,
                   const Clock* applied);
  void note_agreement(SpaceReplica& space, const Peer& peer);
  void note_equal_summary(const Peer& peer);
  // Call it when a digest is sent to the peer.
  void keep_current(SpaceReplica& space, const Peer& peer);
  // Call it before the event is logged.
  void note_commit(SpaceReplica& space, const Event& event);
  // A later replica of that name must not inherit the record.
  void note_removed(const SpaceReplica& space);

  // ---- Questions ----

  // Of the hub on this link, or `never` if neither end rebases.
  Micros patience_with(const Peer& peer) const;
  // Whether the two replicas may exchange writes in the usual way.
  bool is_level(const SpaceReplica& space, const Peer& peer) const {
    return !is_rebasing_leaf() || compare(space, peer) == Order::level;
  }
  // Events of such a leaf are late, and its rebase may already have withdrawn what they insert.
  bool is_stale_leaf(const SpaceReplica& space, const Peer& peer) const {
    const Link* link = links_.find(space, peer);
    return link != nullptr && link->is_stale;
  }
  // Changes whenever is_stale_leaf() does.
  std::uint32_t staleness_version(const SpaceReplica& space, const Peer& peer) const {
    const Link* link = links_.find(space, peer);
    return link == nullptr ? 0 : link->staleness_version;
  }
  bool is_ahead_of(const SpaceReplica& space, const Peer& peer) const {
    return is_rebasing_leaf() && compare(space, peer) == Order::ahead;
  }
  // Whether this replica is to be rebased on the peer's now.
  bool is_wanted(const SpaceReplica& space, const Peer& peer) const;
  bool awaits_hubs(const SpaceReplica& space, const Peer& peer) const;
  transport::Currency currency_for(const SpaceReplica& space, const Peer& peer);

  // ---- Rebasing ----

  // `merge` must call the function that it gets in place of Document::join().
  using Join = std::function<Result<Applied>()>;
  void rebase(SpaceReplica& space, const Peer& peer, const Delta& upstream,
              const std::function<void(const Join&)>& merge);
  // The replica has taken over the peer's, and had no write that the peer lacked.
  void note_rebased(SpaceReplica& space, const Peer& peer);

 private:
  const Uses uses_;

  using Millis = std::int64_t;           // by a hub's wall clock; 0: never
  static constexpr Millis long_ago = 1;  // stale, although it may have sent writes until now
  // Parts of the patience.
  static constexpr int stale_after_parts = 2;
  static constexpr int ask_after_parts = 4;
  static constexpr int store_every_parts = 16;
  static Millis whole_millis(Micros time) { return time / std::chrono::milliseconds(1); }

  enum class Order { level, behind, ahead, unknown };

  struct Space {
    std::optional<Millis> synced_at;  // unset until it is read
    Millis stored = 0;
    // It has met a hub at that time, but has yet to get the hub's state. Stored as the sign.
    bool is_provisional = false;
    bool awaits_state = false;       // of the sibling whose time it has adopted
    bool has_uploaded_late = false;  // to a hub, since it became stale
    // While it is stale: its writes that a hub's latest report includes, and when that came.
    Clock at_hubs;
    Micros hub_reported_at{0};
  };
  struct PeerState {
    Micros patience = never;
    Millis clock_base = 0;  // of a hub: its wall clock minus the monotonic clock here
    Micros summarized_at{0};
  };
  struct Link {
    std::optional<Millis> synced_at;  // of a sibling
    bool is_stale = false;            // of a leaf, as it reported
    std::uint32_t staleness_version = 0;
    // Of a hub, while this replica is behind: HubProgress::complete_until(), and when that was
    // first reported.
    std::optional<Millis> complete_until;
    Millis behind_since = 0;
    std::optional<Micros> deferred_at;  // a rebase, because a hub may have its insertions
    std::optional<Millis> asked_at;     // for the state that is under way
    // This replica when it had everything that the peer had at that time.
    std::optional<std::pair<Millis, Clock>> mark;
  };

  void note_leaf_report(SpaceReplica& space, const Peer& peer, const transport::Currency& theirs);
  void note_completeness(SpaceReplica& space, const Peer& hub, Millis until, const Clock& applied);
  bool is_uploading(const SpaceReplica& space) const;
  bool is_complete(const SpaceReplica& space, const Peer& hub) const;
  bool may_withdraw(const SpaceReplica& space, const Peer& peer, const Clock& upstream) const;
  const Peer* connected_hub(const SpaceReplica& space) const;
  Micros turn() const;
  std::vector<std::string> siblings_in(const SpaceReplica& space) const;
  bool is_own_turn(const SpaceReplica& space, Millis hub_time, Millis behind_since) const;
  void tell_siblings(SpaceReplica& space);
  Millis time_at(const Peer& hub) const { return peers_[hub].clock_base + whole_millis(now()); }
  Order compare(const SpaceReplica& space, const Peer& peer) const;
  Millis synced_at(const SpaceReplica& space) const;
  std::optional<Millis> synced_at(const SpaceReplica& space, const Peer& peer) const;
  void advance(SpaceReplica& space, const Peer& peer, Millis time, bool is_provisional = false);
  void store(const SpaceReplica& space);

  Micros longest_patience_{0};  // of the hubs that this process has met
  mutable PerSpace<Space> spaces_{context_};
  PerPeer<PeerState> peers_;
  PerLink<Link> links_{context_};
};

}  // namespace rejoin::node
