// When the two ends of a link on which nothing happens may be silent, and for how long.
#pragma once

#include "common/micros.h"
#include "rejoin/transport/message.h"

namespace rejoin::node {

// One end. Each offers a pause in its summaries, and the link is idle here when both have. So a
// peer that knows no pauses is never left waiting, and one that is lost on the way is made again.
class IdleLink {
 public:
  struct Times {
    Micros exchange;  // between summaries while the link is not idle
    Micros idle;      // at most, while it is; 0: it never is
    Micros metered;   // the same where bytes cost money
  };

  // Something happened: offers of both ends are void.
  void stir(Micros now);
  // What a summary that leaves now says. `is_metered`: as far as this end knows by itself.
  transport::Pause offer(Micros now, const Times& times, bool is_metered);
  // A summary came that is equal to ours. True: its sender lacks our offer, and waits for it.
  bool hear(const transport::Pause& theirs, Micros now);

  bool is_idle() const { return own_ > Micros{0} && theirs_ > Micros{0}; }
  // While it is idle: when our next summary is due, and when the peer's is overdue.
  Micros speak_at() const { return offered_at_ + own_; }
  Micros overdue_at(Micros grace) const;
  // Silence before this was agreed on, and says nothing.
  Micros woke_at() const { return woke_at_; }

 private:
  Micros stirred_at_{0};
  bool is_equal_ = false;  // as a summary since then has shown
  bool is_metered_there_ = false;
  Micros own_{0};
  Micros offered_at_{0};
  Micros theirs_{0};
  Micros heard_at_{0};
  Micros woke_at_{-1};
};

}  // namespace rejoin::node
