// Finding out whether a peer has the same: one hash of all spaces, and one of each where that
// differs.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "tables.h"

namespace rejoin::node {

class Exchange : Part {
 public:
  struct Uses {
    Census& census;
    Changes& changes;
    Collection& collection;
    Copies& copies;
    Devices& devices;
    Holdings& holdings;
    Identities& identities;
    IdleLinks& idle;
    Interest& interest;
    Log& log;
    Membership& membership;
    Neighbours& neighbours;
    OwnIds& own_ids;
    Peers& peers;
    Rebases& rebases;
    ReportQueue& report_queue;
    Reports& reports;
    Room& room;
    Sender& sender;
    Spaces& spaces;
    Visibility& visibility;
    SyncWindow& window;
  };
  Exchange(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // ---- Spaces ----
  // Its clock has changed, or what of it is durable.
  void changed(const SpaceReplica& space);
  // Of (clocks, state), as peers compare them; nothing while it has changed since it was told last.
  std::optional<StateHash> current_digest(const SpaceReplica& space) const;

  // ---- When ----
  void meet(const Peer& peer) { peers_[peer].next = now(); }
  void greet(const Peer& peer);  // it is heard again
  void hurry(const Peer& peer, Micros when) {
    State& state = peers_[peer];
    state.next = std::min(state.next, when);
    state.paused_until = std::min(state.paused_until, when);
  }
  // All who are heard and may have the space, but one.
  void hurry_others(const SpaceReplica& space, Micros when, const Peer& except);
  void put_off(const Peer& peer) { peers_[peer].next = now() + options().exchange_interval; }
  void exchange(const Peer& peer);  // now
  void stop(const Peer& peer) { peers_[peer].next = never; }
  void tick(const Peer& peer);
  Micros deadline(const Peer& peer) const { return peers_[peer].next; }

  // ---- What is the same ----
  void send_summary(const Peer& peer);
  void on_summary(const Peer& peer, const transport::Summary& message);
  void on_digests(const Peer& peer, const transport::Digests& message);
  // The peer may lack something, whatever was agreed before: a summary that is equal tells.
  void doubt(const SpaceReplica& space, const Peer& peer);
  void doubt_all(const Peer& peer) { peers_[peer].all_unagreed = true; }
  // The spaces that the peer may see have changed.
  void begin_anew(const Peer& peer);
  // Whether the peer has the space at all.
  void set_lacks(SpaceReplica& space, const Peer& peer, bool lacks);

 private:
  const Uses uses_;

  void on_open(const SpaceReplica& space) override;
  void on_close(const SpaceReplica& space) override;
  void on_add(const Peer& peer) override { meet(peer); }
  void on_reset(const Peer& peer) override;

  struct Digest {
    bool is_stale = true;
    StateHash clock;
    StateHash part;  // this space's, of the summary
  };
  struct State {
    Micros next{0};
    Micros paused_until{0};  // on a congested link, rounds are skipped until then at the latest
    // Spaces (by index) whose digest is not known to be the same there as here. `all_unagreed`:
    // every space is, listed or not.
    std::vector<std::uint32_t> unagreed;
    bool all_unagreed = true;
    std::vector<std::uint32_t> lacking;  // spaces that it said it does not have
    int differing_summaries = 0;         // in a row
    Micros digests_sent_at{-1};          // answering a Summary; negative: never
  };
  struct Link {
    bool agreed = false;  // its digest was ours when last compared, and ours has not changed since
  };

  void refresh(const SpaceReplica& space);
  transport::Summary summary_for(const Peer& peer);
  void send_digests(const Peer& peer);
  std::vector<std::uint32_t> list_unagreed(const Peer& peer);
  void agree(SpaceReplica& space, const Peer& peer);

  PerSpace<Digest> spaces_{context_};
  PerPeer<State, true> peers_;
  PerLink<Link> links_{context_};
  StateHash summary_of_all_;
  std::vector<std::uint32_t> stale_;
};

}  // namespace rejoin::node
