// Negotiates pauses between the summaries on a link without traffic.
#pragma once

#include "common/micros.h"
#include "wire/message.h"

namespace rejoin::node {

// One end of the link. Each end offers a pause in its summaries, and considers the link idle only
// when it has both sent and received an offer. A peer that does not support pauses therefore gets a
// summary every interval. A lost offer is repeated.
class IdleLink {
 public:
  struct Times {
    Micros exchange;  // between summaries while the link is not idle
    Micros idle;      // the longest pause; 0: the link is never idle
    Micros metered;   // the pause on a metered link
  };

  // Records activity, which cancels the offers of both ends.
  void note_activity(Micros now);
  // Returns the offer for a summary that is sent now. `is_metered` is this end's own setting.
  transport::Pause offer(Micros now, const Times& times, bool is_metered);
  // Records the offer in a summary that equals this node's. Returns true if the peer has not
  // received this end's offer, which the caller must then repeat.
  bool on_offer(const transport::Pause& theirs, Micros now);

  bool is_idle() const { return own_pause_ > Micros{0} && peer_pause_ > Micros{0}; }
  bool is_metered() const { return is_own_metered_ || is_peer_metered_; }  // by either end's offers
  // Valid while the link is idle: when this end's next summary is due, and the peer's is overdue.
  Micros speak_at() const { return offered_at_ + own_pause_; }
  Micros overdue_at(Micros grace) const;
  // When the link last stopped being idle. Earlier silence is no evidence of a failure.
  Micros woke_at() const { return woke_at_; }

 private:
  Micros active_at_{0};
  bool is_equal_ = false;  // an equal summary has arrived since `active_at_`
  bool is_own_metered_ = false;
  bool is_peer_metered_ = false;
  Micros own_pause_{0};
  Micros offered_at_{0};
  Micros peer_pause_{0};
  Micros received_at_{0};
  Micros woke_at_{-1};
};

}  // namespace rejoin::node
