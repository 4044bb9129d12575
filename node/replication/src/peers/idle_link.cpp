#include "peers/idle_link.h"

#include <algorithm>
#include <limits>

namespace rejoin::node {

namespace {
// The exchange intervals without activity before a pause is offered.
constexpr int quiet_intervals_min = 2;
// The monotonic clocks of two machines are assumed to drift by less than 1 / drift_divisor.
constexpr int drift_divisor = 50;
}  // namespace

void IdleLink::note_activity(Micros now) {
  if (is_idle()) woke_at_ = now;
  active_at_ = now;
  is_equal_ = false;
  own_pause_ = peer_pause_ = Micros{0};
}

// On an unmetered link, a pause is no longer than the preceding inactivity, so the failure of a
// recently active peer is detected quickly.
transport::Pause IdleLink::offer(Micros now, const Times& times, bool is_metered) {
  is_own_metered_ = is_metered;
  const Micros quiet = now - active_at_;
  if (!is_equal_ || times.idle <= Micros{0} || quiet < quiet_intervals_min * times.exchange) {
    return {};
  }
  const Micros wanted = this->is_metered() ? times.metered : std::min(quiet, times.idle);
  const auto pause = std::min(std::chrono::floor<std::chrono::seconds>(wanted),
                              std::chrono::seconds(std::numeric_limits<std::uint16_t>::max()));
  if (pause <= times.exchange) {
    if (is_idle()) note_activity(now);
    return {};
  }
  own_pause_ = pause;
  offered_at_ = now;
  return {static_cast<std::uint16_t>(pause.count()), is_idle(), is_metered};
}

bool IdleLink::on_offer(const transport::Pause& theirs, Micros now) {
  if (is_idle() && theirs.seconds == 0) note_activity(now);
  is_equal_ = true;
  if (theirs.seconds > 0) is_peer_metered_ = theirs.is_metered;
  peer_pause_ = std::chrono::seconds(theirs.seconds);
  received_at_ = now;
  return is_idle() && !theirs.is_idle;
}

Micros IdleLink::overdue_at(Micros grace) const {
  return received_at_ + peer_pause_ + peer_pause_ / drift_divisor + grace;
}

}  // namespace rejoin::node
