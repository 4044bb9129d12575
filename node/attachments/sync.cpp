#include "attachments/sync.h"

#include <algorithm>

namespace rejoin::node::attachments {

namespace {

constexpr int lingers_per_interval = 10;
// Sync::retry() slows down while so many spaces have work.
constexpr std::ptrdiff_t busy_spaces_max = 64;

}  // namespace

// A space rests this long after its last input, so that a burst of inputs stores one schedule.
Micros Sync::linger() const {
  return std::max(Micros{1}, options_.exchange_interval / lingers_per_interval);
}

Status Sync::keep_awake(Open& open) {
  open.rest_at = host_.now() + linger();
  if (open.pin) return {};
  const Holdings& holdings = open.space->holdings();
  return holdings.with_space(
      [&](Core& core, Now /*now*/) { open.pin = core.pin(holdings.space()); });
}

Status Sync::with_space(const std::string& name, const std::function<void(SpaceSync&)>& work) {
  auto open = spaces_.find(name);
  if (open == spaces_.end()) {
    const auto rule = std::ranges::find_if(
        rules_, [&](const AttachmentRule& one) { return matches(one.spaces, name); });
    Open opened{std::make_unique<SpaceSync>(
        host_, options_, name, rule == rules_.end() ? AttachmentRule() : *rule, limits_)};
    REJOIN_TRY(keep_awake(opened));
    if (Status loaded = opened.space->holdings().load(); !loaded) {
      // The wake may have been for a timer.
      (void)host_.with_core([&](Core& core, Now now) { schedule_scan(core, name, now); });
      return loaded;
    }
    opened.space->set_frozen(is_frozen_);
    open = spaces_.emplace(name, std::move(opened)).first;
  }
  REJOIN_TRY(keep_awake(open->second));
  work(*open->second.space);
  reschedule(name, open->second);
  return {};
}

bool Sync::close_if_dormant(const std::string& name) {
  const auto open = spaces_.find(name);
  if (open == spaces_.end()) return true;
  bool is_awake = true;
  if (!open->second.pin)
    (void)host_.with_core([&](Core& core, Now /*now*/) { is_awake = core.is_awake(name); });
  if (!is_awake) close(name);
  return !is_awake;
}

void Sync::close(const std::string& name) {
  const auto open = spaces_.find(name);
  if (open == spaces_.end()) return;
  responder_.forget(open->second.space->holdings());
  schedule_.erase({open->second.due, name});
  spaces_.erase(open);
}

void Sync::receive(const AttachmentMessage& message) {
  (void)with_space(message.body.space, [&](SpaceSync& space) {
    space.receive(message.peer, message.body, responder_);
  });
}

void Sync::set_frozen(bool is_frozen) {
  is_frozen_ = is_frozen;
  for (auto& [name, open] : spaces_) {
    open.space->set_frozen(is_frozen);
    reschedule(name, open);
  }
}

void Sync::reschedule(const std::string& name, Open& open) {
  schedule_.erase({open.due, name});
  open.due = open.space->deadline();
  if (open.pin && !open.space->is_busy()) open.due = std::min(open.due, open.rest_at);
  schedule_.emplace(open.due, name);
}

// A timer that finds nothing to do does not count as a use of the space.
void Sync::tick_space(const std::string& name) {
  if (close_if_dormant(name)) return;
  Open& open = spaces_.at(name);
  SpaceSync& space = *open.space;
  space.tick();
  if (space.is_busy() || responder_.is_serving(space.holdings())) {
    (void)keep_awake(open);
  } else if (open.rest_at <= host_.now()) {
    if (space.rest()) {
      open.pin.reset();
    } else {  // its timers then run in memory, for example on a full disk
      (void)keep_awake(open);
      open.rest_at = host_.now() + options_.peer_timeout;
    }
  }
  reschedule(name, open);
}

void Sync::retry(const std::vector<std::string>& names) {
  to_retry_.insert(names.begin(), names.end());
}

void Sync::retry_some() {
  if (to_retry_.empty() || retry_at_ > host_.now()) return;
  retry_at_ = host_.now() + linger();
  const auto is_busy = [](const auto& open) { return open.second.pin != nullptr; };
  // At least one, because some spaces may stay busy for long.
  auto room =
      std::max<std::ptrdiff_t>(1, busy_spaces_max - std::ranges::count_if(spaces_, is_busy));
  for (; room > 0 && !to_retry_.empty(); --room)
    (void)with_space(to_retry_.extract(to_retry_.begin()).value(), &SpaceSync::retry);
}

void Sync::tick() {
  retry_some();
  std::vector<std::string> due = responder_.tick();
  for (auto next = schedule_.begin(); next != schedule_.end() && next->first <= host_.now();
       ++next) {
    due.push_back(next->second);
  }
  for (const std::string& name : due) tick_space(name);
}

Micros Sync::deadline() const {
  return std::min({responder_.deadline(), schedule_.empty() ? never : schedule_.begin()->first,
                   to_retry_.empty() ? never : retry_at_});
}

}  // namespace rejoin::node::attachments
