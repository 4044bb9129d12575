#include "peers/idle_link.h"

#include <algorithm>
#include <limits>

namespace rejoin::node {

namespace {
// Nothing has happened for so many exchange intervals before a pause is offered.
constexpr int quiet_intervals_min = 2;
// Two machines' clocks run apart by less than one part in so many.
constexpr int drift_parts = 50;
}  // namespace

void IdleLink::stir(Micros now) {
  if (is_idle()) woke_at_ = now;
  stirred_at_ = now;
  is_equal_ = false;
  own_ = theirs_ = Micros{0};
}

// A pause is as long as nothing has happened: who was busy a moment ago is missed soon.
transport::Pause IdleLink::offer(Micros now, const Times& times, bool is_metered) {
  const Micros quiet = now - stirred_at_;
  if (!is_equal_ || times.idle <= Micros{0} || quiet < quiet_intervals_min * times.exchange) {
    return {};
  }
  const Micros wanted =
      is_metered || is_metered_there_ ? times.metered : std::min(quiet, times.idle);
  const auto pause = std::min(std::chrono::floor<std::chrono::seconds>(wanted),
                              std::chrono::seconds(std::numeric_limits<std::uint16_t>::max()));
  if (pause <= times.exchange) {
    if (is_idle()) stir(now);
    return {};
  }
  own_ = pause;
  offered_at_ = now;
  return {static_cast<std::uint16_t>(pause.count()), is_idle(), is_metered};
}

bool IdleLink::hear(const transport::Pause& theirs, Micros now) {
  if (is_idle() && theirs.seconds == 0) stir(now);
  is_equal_ = true;
  if (theirs.seconds > 0) is_metered_there_ = theirs.is_metered;
  theirs_ = std::chrono::seconds(theirs.seconds);
  heard_at_ = now;
  return is_idle() && !theirs.is_idle;
}

Micros IdleLink::overdue_at(Micros grace) const {
  return heard_at_ + theirs_ + theirs_ / drift_parts + grace;
}

}  // namespace rejoin::node
