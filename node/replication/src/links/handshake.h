// Decides which process speaks for a peer, and sets the link's policy from what it announces.
//
// A process that answers a challenge replaces the previous one, which must have ended. If a
// replaced process answers again, both are running, as clones of a disk image do. It then becomes a
// twin with a slot of its own, and so does every further process until the duplicates are gone.
#pragma once

#include <cstdint>

#include "links/links.h"
#include "time/timekeeper.h"

namespace rejoin::node {

class Handshake : Part {
 public:
  struct Uses {
    DeviceIndex& devices;
    Hellos& hellos;
    Identities& identities;
    Links& links;
    PeerTable& peers;
    Timekeeper& timekeeper;
  };
  Handshake(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  struct Outcome {
    const Peer* confirmed = nullptr;  // the slot of the sender, if its messages are accepted
    bool has_answered = false;        // so the hello is recent
  };
  Outcome on_hello(const Peer& from, std::uint64_t sender, const transport::Hello& hello);

 private:
  bool admits(const Peer& peer, std::uint64_t process, const transport::Hello& hello);
  bool runs_beside(const Peer& peer, std::uint64_t process) const;
  void learn(const Peer& peer, const transport::Hello& hello);
  void learn_from_device(const Peer& device, const transport::Terms& terms);

  const Uses uses_;
};

}  // namespace rejoin::node
