#include "time/provisional_clocks.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "rejoin/crdt/hash.h"

namespace rejoin::node {
namespace {

constexpr std::size_t provisional_clocks_max = 64;
// A clock without a battery resumes from a saved time, which may be later than the node's record.
constexpr std::chrono::milliseconds visible_downtime_min = std::chrono::minutes(15);
// Dormant spaces apply a correction only when they wake.
constexpr std::chrono::milliseconds correction_kept_for = std::chrono::days(7);

bool is_clock_step(std::int64_t millis) { return std::abs(millis) > clock_tolerance_millis_min; }

// Replaces the high bits of an id by a hash of the others and of the node's name.
std::uint32_t id_for_node(std::uint32_t id, const std::string& node) {
  constexpr int free_bits = 20;
  const std::uint32_t low = (id & ((1U << free_bits) - 1)) | 1U;
  return static_cast<std::uint32_t>(hash_bytes(node, low).low) << free_bits | low;
}

}  // namespace

ProvisionalClocks::ProvisionalClocks(const CoreOptions& options, Now now)
    : node_(options.name), monotonic_(monotonic_millis(now)), origin_(base_of(now)) {
  if (!options.clock_record) return;
  const ClockRecord& record = *options.clock_record;
  const std::int64_t shown = origin_ + monotonic_ - record.ttl_origin_millis;
  std::int64_t downtime = 0;
  if (record.monotonic_millis && *record.monotonic_millis <= monotonic_) {
    downtime = monotonic_ - *record.monotonic_millis;
    stops_when_off_ = is_clock_step(shown - downtime) ? shown < downtime : record.stops_when_off;
  } else {
    // After a reboot, a correction looks like downtime. A TTL that is too long is the safer error.
    downtime = record.stops_when_off ? 0 : std::max<std::int64_t>(0, shown);
    stops_when_off_ = shown < visible_downtime_min.count();
  }
  clocks_ = record.provisional;
  // On a copy of another node's disk, the two would keep undoing each other's corrections.
  std::erase_if(clocks_,
                [&](const auto& clock) { return clock.id != id_for_node(clock.id, node_); });
  for (ProvisionalClock& clock : clocks_) clock.millis += downtime - monotonic_;
}

bool ProvisionalClocks::advance(Now now, ClockBase origin, bool is_provisional) {
  monotonic_ = monotonic_millis(now);
  const bool has_stepped = is_clock_step(origin - origin_);
  const auto is_outdated = [&](const ProvisionalClock& clock) {
    return clock.settled_millis != 0 &&
           clock.millis + monotonic_ - clock.settled_millis > correction_kept_for.count();
  };
  const bool has_dropped = !clocks_.empty() && std::erase_if(clocks_, is_outdated) > 0;
  if (is_revised_ && !has_stepped && !has_dropped && is_provisional == (current_id_ != 0)) {
    return false;
  }
  if (has_stepped) stops_when_off_ = origin < origin_;
  origin_ = origin;
  revise(now, is_provisional);
  return true;
}

void ProvisionalClocks::revise(Now now, bool is_provisional) {
  is_revised_ = true;
  for (ProvisionalClock& clock : clocks_) {
    if (clock.settled_millis != 0) continue;
    // A TTL never ends before its first deadline, because the clock may be wrong only now.
    const std::int64_t behind = std::max<std::int64_t>(0, origin_ - clock.millis);
    if (is_clock_step(behind - clock.correction_millis.value_or(0))) {
      clock.correction_millis = is_clock_step(behind) ? behind : 0;
    }
    if (!is_provisional) clock.settled_millis = clock.millis + monotonic_;
  }
  std::erase_if(clocks_, [](const ProvisionalClock& clock) {
    return clock.settled_millis != 0 && !clock.correction_millis;
  });
  stops_when_off_ = stops_when_off_ && is_provisional;
  current_id_ = is_provisional ? find_or_add_current(now) : 0;
  publish_corrections();
}

std::uint32_t ProvisionalClocks::find_or_add_current(Now now) {
  for (const ProvisionalClock& clock : clocks_) {
    if (clock.settled_millis == 0 && !is_clock_step(clock.millis - origin_)) return clock.id;
  }
  if (clocks_.size() >= provisional_clocks_max) clocks_.erase(clocks_.begin());
  const std::string unique =
      node_ + ' ' + std::to_string(origin_) + ' ' + std::to_string(now.monotonic.count());
  const std::uint32_t id = id_for_node(static_cast<std::uint32_t>(hash_bytes(unique).low), node_);
  clocks_.push_back({.id = id, .millis = origin_});
  return id;
}

void ProvisionalClocks::publish_corrections() {
  TtlCorrections all;
  for (const ProvisionalClock& clock : clocks_) {
    if (clock.correction_millis) all.emplace(clock.id, *clock.correction_millis);
  }
  if (all.empty()) {
    corrections_.reset();
  } else if (!corrections_ || *corrections_ != all) {
    corrections_ = std::make_shared<const TtlCorrections>(std::move(all));
  }
}

void ProvisionalClocks::add_to(ClockRecord& record) const {
  record.ttl_origin_millis = origin_ + monotonic_;
  record.monotonic_millis = monotonic_;
  record.stops_when_off = stops_when_off_;
  record.provisional = clocks_;
  for (ProvisionalClock& clock : record.provisional) clock.millis += monotonic_;
}

}  // namespace rejoin::node
