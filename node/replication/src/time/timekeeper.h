// Gives TrustedTime the clocks of the connected peers, and decides when its record is stored.
#pragma once

#include <optional>

#include "peers/peer_table.h"
#include "time/provisional_clocks.h"
#include "time/trusted_time.h"

namespace rejoin::node {

class Timekeeper : Part {
 public:
  Timekeeper(Context& context, PeerTable& peers)
      : Part(context),
        peers_(peers),
        time_(context.options, context.now),
        provisional_(context.options, context.now) {}

  void note_peer_clock(const Peer& peer, std::uint64_t wall_millis);
  void note_stored_write(HybridTime time) { time_.note_stored_write(time.millis()); }

  // These bring the trusted time up to the latest input.
  const TrustedTime& update();
  std::optional<ClockRecord> take_record(bool is_last);

  ClockDoubt doubt() const;  // as of the last update()
  TrustedTime at(Now now) const;
  bool has_peers() const;

 private:
  std::optional<PeerTimes> summarize_peers() const;

  PeerTable& peers_;
  TrustedTime time_;
  ProvisionalClocks provisional_;
  std::optional<PeerTimes> summary_;
  Micros summary_due_ = never;
  std::optional<ClockRecord> stored_;
  Micros stored_at_{0};
};

}  // namespace rejoin::node
