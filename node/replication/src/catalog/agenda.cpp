#include "catalog/agenda.h"

#include <algorithm>

namespace rejoin::node {

namespace {
// The wall clock may jump in the meantime.
constexpr std::chrono::milliseconds expiry_sleep_max = std::chrono::minutes(1);
}  // namespace

void Agenda::update(OpenSpace& space, const Effects& effects) {
  const Replica& replica = space.replica;
  if (space.timer != replica.deadline) set_timer(space, replica.deadline);
  if (replica.expiry.is_active) latest_wall_time_ = std::max(latest_wall_time_, wall_time());
  if (space.expiry != replica.expiry.next) set_expiry(space, replica.expiry.next);
  if (effects.needs_flush && !std::exchange(space.awaits_flush, true)) unflushed_.push_back(&space);
  if (effects.joins_batch) join_batch(space);
  space.has_changed |= effects.has_changed;
  if (effects.has_progressed && !std::exchange(space.has_progressed, true))
    unreported_.push_back(&space);
}

void Agenda::suspend_deadlines(OpenSpace& space) {
  set_timer(space, never);
  set_expiry(space, std::nullopt);
}

void Agenda::remove(OpenSpace& space) {
  suspend_deadlines(space);
  for (auto* spaces : {&unflushed_, &unbatched_, &unreported_}) std::erase(*spaces, &space);
}

// ---- Deadlines ----

void Agenda::set_timer(OpenSpace& space, Micros when) {
  if (space.timer != never) timers_.erase({space.timer, space.replica.id});
  space.timer = when;
  if (when != never) timers_.emplace(when, space.replica.id);
}

void Agenda::set_expiry(OpenSpace& space, const std::optional<WallTime>& when) {
  if (space.expiry) expiries_.erase({*space.expiry, space.replica.id});
  space.expiry = when;
  if (when) expiries_.emplace(*when, space.replica.id);
  update_expiry_deadline();
}

void Agenda::update_expiry_deadline() {
  expiry_deadline_ = expiries_.empty() ? never
                                       : now() + std::clamp(expiries_.begin()->first - wall_time(),
                                                            {}, expiry_sleep_max);
}

std::vector<OpenSpace*> Agenda::take_expired() {
  std::vector<OpenSpace*> spaces;
  if (wall_time() < std::exchange(latest_wall_time_, wall_time())) {
    for (const auto& space : catalog_.all()) {
      if (space->replica.expiry.is_active) spaces.push_back(space.get());
    }
  } else {
    for (auto at = expiries_.begin(); at != expiries_.end() && at->first <= wall_time(); ++at) {
      spaces.push_back(catalog_.find(at->second));
    }
  }
  update_expiry_deadline();
  return spaces;
}

// ---- Outputs ----

std::vector<OpenSpace*> Agenda::take_unflushed() {
  for (OpenSpace* space : unflushed_) space->awaits_flush = false;
  return std::exchange(unflushed_, {});
}

void Agenda::join_batch(OpenSpace& space) {
  if (!std::exchange(space.awaits_batch, true)) unbatched_.push_back(&space);
}

std::vector<OpenSpace*> Agenda::take_unbatched() {
  for (OpenSpace* space : unbatched_) space->awaits_batch = false;
  return std::exchange(unbatched_, {});
}

void Agenda::take_notices(std::vector<Notice>& notices) {
  for (OpenSpace* space : unreported_) {
    Replica& replica = space->replica;
    const bool is_taken = replica.take_or_defer();
    space->has_progressed = false;
    if (!is_taken) continue;
    if (std::exchange(space->has_changed, false)) {
      notices.push_back(
          Notice{Notice::Kind::changed, replica.name, "", "", replica.document().take_changes()});
    }
    notices.push_back(Notice{Notice::Kind::progress, replica.name, "", "", {}});
  }
  unreported_.clear();
}

}  // namespace rejoin::node
