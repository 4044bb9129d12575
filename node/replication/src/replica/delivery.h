// What one peer holds of one space if everything that we sent arrives.
#pragma once

#include "common/micros.h"
#include "replica/kept_clock.h"

namespace rejoin::node {

class Delivery {
 public:
  const KeptClock& sent() const { return sent_; }
  // Records that everything in it was sent now.
  void mark_sent(const Clock& clock, Micros now, Micros resend_after) {
    turn_snapshots(now, resend_after);
    sent_.join(clock);
  }
  void mark_sent(const Dot& dot, Micros now, Micros resend_after) {
    turn_snapshots(now, resend_after);
    sent_.advance(dot);
  }
  // What else was sent did not arrive.
  void go_back_to(const Clock& arrived) { sent_ = arrived; }
  // What was sent longer than resend_after ago, or part of it: what of it the peer still lacks was
  // lost.
  const Clock& sent_long_ago(Micros now, Micros resend_after) const {
    if (now - sent_at_ >= resend_after) return sent_;
    // The snapshot holds what was sent before `snapshot_at_`.
    return now - snapshot_at_ >= resend_after ? snapshot_ : before_;
  }

  // The last catching up with events: up to where, unless it was longer ago.
  const KeptClock* caught_up_since(Micros since) const {
    return resent_at_ >= Micros{0} && resent_at_ > since ? &resent_ : nullptr;
  }
  // `goes_on`: more than fits under way at once; it continues with the next acknowledgement.
  void mark_caught_up(Micros now, bool goes_on) {
    resent_ = sent_;
    resent_at_ = now;
    goes_on_ = goes_on;
  }
  bool goes_on() const { return goes_on_; }
  void stop() { goes_on_ = false; }

  template <class Visit>
  void for_each_clock(Visit visit) {
    for (KeptClock* clock : {&sent_, &snapshot_, &before_, &resent_}) visit(*clock);
  }

 private:
  void turn_snapshots(Micros now, Micros resend_after) {
    sent_at_ = now;
    if (now - snapshot_at_ < resend_after) return;
    before_ = std::move(snapshot_);
    snapshot_ = sent_;
    snapshot_at_ = now;
  }

  KeptClock sent_;
  KeptClock snapshot_;  // becomes `before_` in turn
  KeptClock before_;
  Micros snapshot_at_{0};
  Micros sent_at_{0};
  KeptClock resent_;
  Micros resent_at_{-1};
  bool goes_on_ = false;
};

}  // namespace rejoin::node
