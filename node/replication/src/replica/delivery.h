// The writes of one space that were sent to one peer, and roughly when. Sent does not imply
// received.
#pragma once

#include "common/micros.h"
#include "replica/kept_clock.h"

namespace rejoin::node {

class Delivery {
 public:
  const KeptClock& sent() const { return sent_; }
  void mark_sent(const Clock& clock, Micros now, Micros resend_after) {
    rotate_snapshots(now, resend_after);
    sent_.join(clock);
  }
  void mark_sent(const Dot& dot, Micros now, Micros resend_after) {
    rotate_snapshots(now, resend_after);
    sent_.advance(dot);
  }
  // Treats all writes beyond `arrived` as unsent.
  void go_back_to(const Clock& arrived) { sent_ = arrived; }
  // Returns writes that were sent at least `resend_after` ago, though not necessarily all of them.
  // Any of these that the peer still lacks is presumed lost.
  const Clock& sent_long_ago(Micros now, Micros resend_after) const {
    if (now - sent_at_ >= resend_after) return sent_;
    return now - snapshot_at_ >= resend_after ? snapshot_ : previous_snapshot_;
  }

  // The value of sent() after the last catch-up with events; null unless that was after `since`.
  const KeptClock* caught_up_since(Micros since) const {
    return resent_at_ >= Micros{0} && resent_at_ > since ? &resent_ : nullptr;
  }
  // `has_more`: the catch-up reached its size limit, and continues with the next acknowledgement.
  // `extends`: the previous one is still awaited, and keeps its time so that a loss is noticed.
  void mark_caught_up(Micros now, bool has_more, bool extends = false) {
    resent_ = sent_;
    if (!extends) resent_at_ = now;
    has_more_ = has_more;
  }
  bool has_more() const { return has_more_; }
  void stop() { has_more_ = false; }

  template <class Visit>
  void for_each_clock(Visit visit) {
    for (KeptClock* clock : {&sent_, &snapshot_, &previous_snapshot_, &resent_}) visit(*clock);
  }

 private:
  void rotate_snapshots(Micros now, Micros resend_after) {
    sent_at_ = now;
    if (now - snapshot_at_ < resend_after) return;
    previous_snapshot_ = std::move(snapshot_);
    snapshot_ = sent_;
    snapshot_at_ = now;
  }

  KeptClock sent_;
  KeptClock snapshot_;           // `sent_` at `snapshot_at_`
  KeptClock previous_snapshot_;  // at least `resend_after` older
  Micros snapshot_at_{0};
  Micros sent_at_{0};
  KeptClock resent_;
  Micros resent_at_{-1};
  bool has_more_ = false;
};

}  // namespace rejoin::node
