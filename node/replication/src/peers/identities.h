// Who is who beyond the name: nodes on copies of one disk, two processes of one name, and clusters
// that are called alike (docs/internals/protocol.md, "Identity"). And what else is told of a peer.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tables.h"

namespace rejoin::node {

class Identities : Part {
 public:
  struct Uses {
    Commits& commits;
    IdleLinks& idle;
    OwnIds& own_ids;
    Peers& peers;
    Sender& sender;
    Spaces& spaces;
  };
  Identities(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // At the start: notes whose disk this was, where that was another node.
  void claim_disk();
  // That node; empty: it was this one's.
  const std::string& former_owner() const { return former_owner_; }

  // ---- What is said of oneself ----
  transport::Introduction introduction_to(const Peer& peer) const;
  bool is_introduced(const Peer& peer) const { return peers_[peer].introduced; }
  void note_introduced(const Peer& peer) { peers_[peer].introduced = true; }
  // All peers are told with the next exchange, until they have answered.
  void introduce_anew();
  void introduce_anew(const Peer& peer);
  void settle_cluster();

  // ---- What others say ----
  // Returns false, and rejects the process, if it belongs to another cluster.
  bool admits(const Peer& peer, std::uint64_t process, const transport::Introduction& theirs);
  // `is_of_peer` is false if the hello may be from another process than the peer's running one.
  void note_store(const Peer& peer, const transport::Introduction& theirs, bool is_of_peer);
  // A hello of the peer's present process, or of one that has just answered.
  void meet(const Peer& peer, const transport::Introduction& theirs);

  // ---- Clusters that have grown apart ----

  Status merge_cluster(const std::string& peer, const std::string& author);
  std::vector<std::string> refused_clusters(Now at) const;

  // ---- Processes of one name ----
  // One of them was added or has gone: tells the other processes with its name.
  void note_twins(const Peer& twin, bool was_added);
  std::vector<std::string> duplicate_names() const;

  // ---- What is told of a peer ----
  void reject(const std::string& to, std::uint64_t process, ErrorCode code, std::string reason);
  // Does nothing while the peer is reachable, because the refusal then concerns another process.
  void note_refusal(const std::string& peer, const std::string& why);  // empty: it is heard
  void note_flaw(const Peer& peer, const std::string& what);
  // Why it is not heard, or what is wrong with it.
  std::string trouble_with(const Peer& peer, Now at) const;

 private:
  const Uses uses_;

  struct State {
    std::uint64_t store = 0;
    std::uint64_t cluster = 0;  // as in its last hello
    Micros cluster_refused_at = never;
    bool owns_ids = false;
    bool introduced = false;        // it has heard what we say of ourselves now
    bool reports_our_name = false;  // it knows another process with this node's name
    std::string refusal;       // why it is not talked to
    std::string flaw;          // what was wrong with it last, and when
    Micros flaw_at{0};
  };
  bool is_merged(std::uint64_t cluster) const;  // with this node's
  void follow_cluster(const transport::Introduction& theirs);
  void look_for_copies(const Peer& peer, const transport::Introduction& theirs);
  void take_own_disk(const Peer& peer, const std::string& reason);

  PerPeer<State> peers_;
  std::string former_owner_;
};

}  // namespace rejoin::node
