// Disk reads that the host makes under the lock of the space alone. The replica then resumes its
// work, and finds the cells in memory, or takes the result.
#pragma once

#include <cstdint>
#include <functional>

#include "peers/peer.h"
#include "rejoin/crdt/document.h"

namespace rejoin::node {

class Step;

struct ReadAhead {
  enum class Purpose : std::uint8_t { garbage, expiry, journal, delta, copy_page, join };

  // Until it has resumed, further requests with the same purpose and peer are dropped.
  Purpose purpose = Purpose::garbage;
  const Peer* peer = nullptr;
  std::function<void(const Document&)> read;  // on another thread; it may throw LoadError
  // Not called if the peer has restarted, or if one of the two has rebased.
  std::function<void(Step&, const Peer* peer, bool has_slot)> resume;
};

}  // namespace rejoin::node
