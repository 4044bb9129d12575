#include "replica/stable_clock.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace rejoin::node {

bool StableClock::advance(const std::optional<Kept>& kept, Micros patience) {
  next_turn_ = never;
  if (!kept) return false;
  bool advanced = false;
  while (!candidates_.empty() && candidates_.front().at + patience <= kept->confirmed_at &&
         kept->clock.includes(candidates_.front().clock)) {
    stable_ = std::move(candidates_.front().clock);
    stable_retired_ = candidates_.front().retired;
    candidates_.pop_front();
    advanced = true;
  }
  if (is_new(kept->clock, kept->retired) && std::ssize(candidates_) < candidates_max) {
    const Micros turn =
        candidates_.empty() ? kept->at : candidates_.back().at + patience / candidates_max;
    if (turn <= kept->at) {
      candidates_.push_back(*kept);
    } else {
      next_turn_ = turn;
    }
  }
  return advanced;
}

bool StableClock::is_new(const Clock& clock, const StateHash& retired) const {
  if (candidates_.empty()) return clock != stable_ || retired != stable_retired_;
  return clock != candidates_.back().clock || retired != candidates_.back().retired;
}

Micros StableClock::next_proof_at(const Clock& here, const StateHash& retired,
                                  Micros patience) const {
  if (is_new(here, retired)) return Micros{0};
  // With a margin, so that the proof also serves members whose candidates are slightly younger.
  constexpr int margin_parts = 64;
  return candidates_.empty() ? never : candidates_.front().at + patience + patience / margin_parts;
}

Micros StableClock::look_again(Micros now, Micros patience, Micros interval) const {
  if (candidates_.empty()) return never;
  // An overdue candidate waits for a member that is silent.
  const Micros ready = candidates_.front().at + patience;
  const bool late = ready + 2 * interval <= now;
  const Micros pause = std::max(interval, late ? patience / candidates_max : Micros{0});
  return std::max(std::min(next_turn_, ready), now + pause);
}

}  // namespace rejoin::node
