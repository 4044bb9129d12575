// Detects what names cannot: nodes on copies of one disk, several processes with one name, and
// different clusters with one name (docs/internals/protocol.md, "Node identity").
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "catalog/succession.h"
#include "links/hellos.h"

namespace rejoin::node {

class Identities : Part {
 public:
  struct Uses {
    Catalog& catalog;
    Driver& driver;
    Hellos& hellos;
    PeerTable& peers;
    Succession& succession;
  };
  Identities(Context& context, const Uses& uses);

  // The other node that last ran on this disk; empty if it was this one.
  const std::string& former_owner() const { return former_owner_; }

  // ---- Introductions of trusted peers ----
  // Returns false, and rejects the process, if it belongs to another cluster.
  bool admits(const Peer& peer, std::uint64_t process, const transport::Introduction& theirs);
  // `is_of_peer` is false if the hello may be from another process than the peer's running one.
  void note_store(const Peer& peer, const transport::Introduction& theirs, bool is_of_peer);
  // A hello of the peer's confirmed process, or of one that has just answered.
  void meet(const Peer& peer, const transport::Introduction& theirs);

  // ---- Clusters ----
  void settle_cluster();
  Status merge_cluster(const std::string& peer, const std::string& author);

  // A process with the twin's name was added or has ended. Tells the others with that name.
  void note_twins(const Peer& twin, bool was_added);

  // ---- Diagnostics ----
  std::vector<std::string> refused_clusters(Now at) const;
  std::vector<std::string> refused_members() const;
  std::vector<std::string> duplicate_names() const;
  std::string trouble_with(const Peer& peer, Now at) const;

 private:
  void follow_cluster(const transport::Introduction& theirs);
  void look_for_copies(const Peer& peer, const transport::Introduction& theirs);

  const Uses uses_;
  std::string former_owner_;
};

}  // namespace rejoin::node
