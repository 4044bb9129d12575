#include "time/trusted_time.h"

#include <algorithm>
#include <utility>

#include "common/bounded_millis.h"
#include "time/span_text.h"

namespace rejoin::node {
namespace {

constexpr auto set_clock_from = static_cast<std::int64_t>(set_clock_millis_min);

}  // namespace

std::int64_t monotonic_millis(Now now) { return now.monotonic / std::chrono::milliseconds(1); }

ClockBase base_of(Now now) { return bounded_millis(now.wall_millis) - monotonic_millis(now); }

TrustedTime::TrustedTime(const CoreOptions& options, Now now)
    : tolerance_(std::max(options.clock_ahead_max.count(), clock_tolerance_millis_min)),
      doubt_period_(options.clock_doubt / std::chrono::milliseconds(1)),
      has_record_(options.clock_record.has_value()),
      is_restored_(options.badge && options.badge->restore),
      monotonic_(monotonic_millis(now)),
      own_(base_of(now)),
      trusted_(own_),
      steady_from_(monotonic_) {
  if (!options.clock_record) return;
  const ClockRecord& record = *options.clock_record;
  trusted_ = record.trusted_millis - monotonic_;
  is_confirmed_ = record.is_confirmed;
  jump_ = record.jump_millis;
  doubted_ = record.doubted_millis;
  if (record.reported_millis != 0) reported_ = record.reported_millis - monotonic_;
}

void TrustedTime::note_stored_write(std::uint64_t wall_millis) {
  if (has_record_ || wall_millis < std::max(last_stored_write_, set_clock_millis_min)) return;
  last_stored_write_ = wall_millis;
  trusted_ = static_cast<std::int64_t>(wall_millis) - monotonic_;
  if (is_restored_) reported_ = trusted_;  // a backup lacks the time that the peers have reported
}

void TrustedTime::advance(Now now, const std::optional<PeerTimes>& peers) {
  const std::int64_t before = std::exchange(monotonic_, monotonic_millis(now));
  const bool has_jumped = !is_same_time(base_of(now), own_);
  own_ = base_of(now);
  const bool was_contradicted = std::exchange(is_contradicted_, false);
  if (trusted_ + monotonic_ < set_clock_from) trusted_ = own_;
  if (peers && is_same_time(peers->own, own_)) {
    if (wall() >= set_clock_from) compare_with(*peers);
    note_reported(*peers);
  }
  if (was_contradicted || is_contradicted_) doubted_ = 0;
  if (was_contradicted || is_contradicted_ || has_jumped) steady_from_ = monotonic_;
  wait_out_jump(std::max<std::int64_t>(0, monotonic_ - std::max(before, steady_from_)));
}

void TrustedTime::accept_clock() {
  trusted_ = own_;
  jump_ = doubted_ = 0;
}

void TrustedTime::compare_with(const PeerTimes& peers) {
  is_contradicted_ = leads(own_, peers.reached);
  if (is_contradicted_) {
    // Wrong peers cannot take back a time that other peers have confirmed.
    trusted_ = is_confirmed_ ? std::max(trusted_, peers.reached) : peers.reached;
    return;
  }
  is_confirmed_ = true;
  if (own_ > trusted_ || !leads(peers.reported, own_)) accept_clock();
}

void TrustedTime::note_reported(const PeerTimes& peers) {
  // The peers agreed with this clock, and it has not jumped since. One peer that disagrees now
  // is the one that has.
  const bool was_agreed = is_report_current_ && reported_ && is_same_time(*reported_, own_);
  if (was_agreed && peers.members < 2 && !is_same_time(peers.reported, own_)) return;
  // A hub follows a single device only if its own clock has gone back.
  const bool is_one_device = peers.members == 0 && peers.devices == 1;
  if (is_one_device && leads(peers.reported, own_) && !leads(trusted_, own_)) return;
  // Peers that are behind a confirmed time are wrong. That time cannot replace their report,
  // because it may lack this node's downtime.
  if (is_confirmed_ && leads(std::min(own_, trusted_), peers.reported)) {
    if (reported_ && !leads(trusted_, own_)) reported_ = std::min(*reported_, own_);
    return;
  }
  reported_ = peers.reported;
  is_report_current_ = true;
  has_agreed_ = has_agreed_ || is_same_time(peers.reported, own_);
}

void TrustedTime::wait_out_jump(std::int64_t elapsed) {
  if (is_same_time(own_, trusted_)) return accept_clock();
  if (own_ < trusted_) {
    // A clock that has gone back deletes nothing early, and is often corrected soon.
    const bool has_waited = monotonic_ - steady_from_ >= doubt_period_ && wall() >= set_clock_from;
    if (has_waited && !(reported_ && leads(*reported_, own_))) accept_clock();
    return;
  }
  // A further jump during the doubt is not accepted together with the first one.
  doubted_ = jump_ == 0 ? 0 : doubted_ + elapsed;
  jump_ = jump_ == 0 ? own_ - trusted_ : std::min(jump_, own_ - trusted_);
  if (doubted_ < doubt_period_) return;
  trusted_ += jump_;
  is_confirmed_ = false;
  jump_ = own_ - trusted_;
  doubted_ = 0;
  if (is_same_time(own_, trusted_)) accept_clock();
}

std::uint64_t TrustedTime::millis() const {
  return static_cast<std::uint64_t>(std::min(own_, trusted_) + monotonic_);
}

ClockDoubt TrustedTime::doubt(bool has_peers) const {
  using std::chrono::milliseconds;
  ClockDoubt doubt;
  doubt.ahead = milliseconds(std::max<std::int64_t>(0, own_ - trusted_));
  doubt.steady_since += milliseconds(own_ + steady_from_);
  if (is_behind(has_peers)) {
    doubt.behind = milliseconds(ttl_origin(has_peers) - own_);
    if (!is_report_current_) doubt.behind.reset();
  }
  return doubt;
}

ClockBase TrustedTime::ttl_origin(bool has_peers) const {
  return reported_ && is_behind(has_peers) ? *reported_ : own_;
}

std::optional<ClockFlaw> TrustedTime::describe(const std::string& node, bool has_peers) const {
  const auto flaw = [&](ClockBase other, const char* text, bool is_certain) {
    return ClockFlaw{node, "the clock of " + node + " is " + span_text(own_ - other) + text,
                     is_certain};
  };
  if (is_behind(has_peers)) {
    const ClockBase reported = ttl_origin(has_peers);
    if (is_report_current_) {
      return flaw(reported, " behind the time of its peers; relative TTLs count from their time",
                  leads(trusted_, own_));
    }
    return flaw(reported,
                " behind the last time that its peers reported; it refuses relative TTLs until it "
                "is corrected or a peer is reachable",
                true);
  }
  if (!leads(own_, trusted_)) return std::nullopt;
  if (is_contradicted_) {
    return flaw(trusted_,
                " ahead of the time that its peers confirm; data that has expired only by this "
                "clock is hidden, but not deleted",
                true);
  }
  return flaw(trusted_,
              " ahead of the last verified time, after downtime or a jump; data that expired in "
              "between is hidden, and is deleted when a peer confirms the time or after "
              "clock_doubt_ms",
              false);
}

ClockRecord TrustedTime::record() const {
  return {.trusted_millis = trusted_ + monotonic_,
          .reported_millis = reported_ ? *reported_ + monotonic_ : 0,
          .jump_millis = jump_,
          .doubted_millis = doubted_,
          .is_confirmed = is_confirmed_};
}

bool TrustedTime::has_changed(const ClockRecord& earlier) const {
  const ClockRecord later = record();
  const auto lead_of_peers = [](const ClockRecord& record) {
    return record.reported_millis == 0 ? record.trusted_millis
                                       : record.reported_millis - record.trusted_millis;
  };
  return later.is_confirmed != earlier.is_confirmed ||
         later.doubted_millis < earlier.doubted_millis ||
         leads(earlier.trusted_millis, later.trusted_millis) ||
         !is_same_time(later.jump_millis, earlier.jump_millis) ||
         (reported_ && !is_same_time(lead_of_peers(later), lead_of_peers(earlier)));
}

}  // namespace rejoin::node
