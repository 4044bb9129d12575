// Gives TrustedTime the clocks of the connected peers, and decides when its record is stored.
#pragma once

#include <optional>

#include "tables.h"
#include "time/trusted_time.h"

namespace rejoin::node {

class Timekeeper : Part {
 public:
  struct Uses {
    Peers& peers;
  };
  Timekeeper(Context& context, const Uses& uses)
      : Part(context), uses_(uses), time_(context.options, context.now) {}

  void note_peer_clock(const Peer& peer, std::uint64_t wall_millis);
  void note_stored_write(HybridTime time) { time_.note_stored_write(time.millis()); }

  // These bring the trusted time up to the latest input.
  const TrustedTime& update();
  ClockDoubt doubt() { return update().doubt(has_peers()); }
  std::optional<ClockRecord> take_record(bool is_last);

  TrustedTime at(Now now) const;
  bool has_peers() const;

 private:
  struct PeerClock {
    std::optional<ClockBase> base;
    ClockBase own = 0;  // at that time
    Micros noted_at{0};
  };
  std::optional<PeerTimes> summarize_peers() const;

  const Uses uses_;
  TrustedTime time_;
  PerPeer<PeerClock> clocks_;
  std::optional<PeerTimes> summary_;
  Micros summary_due_ = never;
  std::optional<ClockRecord> stored_;
  Micros stored_at_{0};
};

}  // namespace rejoin::node
