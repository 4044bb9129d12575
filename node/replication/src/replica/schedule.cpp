#include "replica/schedule.h"

#include <algorithm>

namespace rejoin::node::schedule {

namespace {
Micros next_turn(const Step& step, Micros last) {
  return last < Micros{0} ? step.now()
                          : std::max(step.now(), last + step.options().exchange_interval);
}

// Whether other nodes adopt this one's stable clock.
bool has_adopters(const Step& step) {
  if (step.is_device() || step.holders.is_outsider()) return false;
  const auto adopts = [](const Peer& peer) { return peer.policy.adopts_stability; };
  return !step.replica.devices.empty() ||
         (step.holders.is_fixed() && std::ranges::any_of(step.node.peers.all(), adopts));
}
}  // namespace

bool awaits_stability(const Step& step) {
  const Replica::Garbage& garbage = step.replica.garbage;
  const Clock& stable = garbage.stable.clock();
  // Adopters may have garbage that this node has already collected, or never had.
  return step.holders.is_known() &&
         (step.document.remembers_removals() ||
          (step.document.remembers_elements() && !garbage.is_unloading) || garbage.has_unused_ids ||
          !stable.includes(garbage.mark) ||
          (has_adopters(step) && !stable.includes(step.document.clock())));
}

void collection(Step& step) {
  Replica::Garbage& garbage = step.replica.garbage;
  if (garbage.review_at != never) return;
  if (!awaits_stability(step) && !step.document.remembers_removals()) return;
  garbage.review_at = next_turn(step, garbage.reviewed_at);
  step.wake_by(garbage.review_at);
}

void retirement(Step& step) {
  Replica::Garbage& garbage = step.replica.garbage;
  if (garbage.retire_at != never || step.document.clock().empty()) return;
  if (!step.holders.is_known()) return;
  garbage.retire_at = next_turn(step, garbage.retired_at);
  step.wake_by(garbage.retire_at);
}

void round_by(Step& step, Micros when) {
  Micros& due = step.replica.round.due;
  due = std::min(due, when);
  step.wake_by(due);
}

void announcement(Step& step) {
  for (const Peer& peer : step.audience()) {
    if (Progress* progress = step.replica.find(peer)) progress->reports.announce_at = step.now();
  }
  step.wake_by(step.now());
}

}  // namespace rejoin::node::schedule
