// The Hello and Reject messages that this node sends (docs/internals/protocol.md, "Identity").
#pragma once

#include <cstdint>
#include <string>

#include "links/reporter.h"
#include "peers/sender.h"

namespace rejoin::node {

class Hellos : Part {
 public:
  struct Uses {
    const Catalog& catalog;
    const DeviceIndex& devices;
    PeerTable& peers;
    const Reporter& reporter;
    Sender& sender;
  };
  Hellos(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void challenge(const Peer& peer) { challenge(peer, peer.alive ? peer.incarnation : 0); }
  void challenge(const Peer& peer, std::uint64_t process);  // 0: any with the peer's name
  // The same, unless a challenge is under way.
  void challenge_if_due(const Peer& peer, std::uint64_t process);
  // Answers a challenge, and returns one if the process is not confirmed.
  void answer(const Peer& peer, std::uint64_t process, std::uint64_t challenge);
  // This node's introduction has changed. Each round repeats it until the peer has answered.
  void introduce_again();
  void introduce_again(const Peer& peer);

  void reject(const std::string& to, std::uint64_t process, ErrorCode code, std::string reason);
  // Records why a peer is not connected. While it is, the refusal concerns another process.
  void note_refusal(const std::string& name, const std::string& why);

  bool owns_all_ids() const;                    // no space is in doubt about its replica id
  bool is_merged(std::uint64_t cluster) const;  // with this node's

  bool is_removed(const std::string& name) const;  // by hand, and not admitted again
  std::string describe_removal(const std::string& name) const;

 private:
  std::uint64_t open_challenge(const Peer& peer);
  transport::Introduction introduction_to(const Peer& peer) const;
  transport::Terms terms_for(const Peer& peer) const;
  void send(const Peer& peer, std::uint64_t process, transport::Hello hello);

  const Uses uses_;
};

}  // namespace rejoin::node
