#include "time/timekeeper.h"

#include <algorithm>
#include <vector>

namespace rejoin::node {
namespace {

constexpr Micros record_interval_min = std::chrono::minutes(10);
// Replacing a file wears flash memory more than the fsync at the end of a window.
constexpr int sync_windows_per_record = 60;
// A peer's clock counts for so many peer timeouts of silence. If a late heartbeat changed the
// majority, the trusted time would jump, and the node would withdraw and repeat its expiry votes.
constexpr int timeouts_of_evidence = 2;

ClockBase nth_earliest(std::vector<ClockBase>& clocks, std::size_t index) {
  const auto nth = clocks.begin() + static_cast<std::ptrdiff_t>(index);
  std::ranges::nth_element(clocks, nth);
  return *nth;
}

}  // namespace

void Timekeeper::note_peer_clock(const Peer& peer, std::uint64_t wall_millis) {
  Peer::WallClock& clock = peers_.edit(peer).clock;
  clock.stated = base_of({now(), wall_millis});
  clock.stated_at = now();
  // The devices of a site lose power together, and then agree on the same wrong date.
  if (!peer.policy.primary || !(peer.policy.trusted || peer.policy.dependent)) return;
  clock.own.reset();
  if (wall_millis >= set_clock_millis_min) clock.own = base_of(context().now);
  summary_due_ = now();
}

std::optional<PeerTimes> Timekeeper::summarize_peers() const {
  const ClockBase own = base_of(context().now);
  std::vector<ClockBase> clocks;
  const auto add = [&](const Peer& peer) {
    const Peer::WallClock& clock = peer.clock;
    const Micros silence = now() - std::max(clock.stated_at, peer.last_heard);
    const bool is_connected = peer.alive || silence < timeouts_of_evidence * options().peer_timeout;
    // After a jump of this node's clock, all peers are asked again.
    if (clock.own && is_connected && time_.is_same_time(*clock.own, own)) {
      clocks.push_back(clock.stated);
    }
  };
  std::ranges::for_each(peers_.all(), add);
  const std::size_t members = clocks.size();
  const ClockBase of_members = members == 0 ? 0 : nth_earliest(clocks, (members - 1) / 2);
  std::ranges::for_each(peers_.devices(), add);
  if (clocks.empty()) return std::nullopt;
  return PeerTimes{
      .own = own,
      .reached = nth_earliest(clocks, clocks.size() / 2),
      .reported = members > 0 ? of_members : nth_earliest(clocks, (clocks.size() - 1) / 2),
      .members = members,
      .devices = clocks.size() - members};
}

const TrustedTime& Timekeeper::update() {
  const bool has_jumped = summary_ && !time_.is_same_time(summary_->own, base_of(context().now));
  if (summary_due_ <= now() || has_jumped) {
    summary_ = summarize_peers();
    // A hub has thousands of peers, and their departures matter only while clocks disagree.
    const bool is_agreed = !summary_ || (time_.is_same_time(summary_->own, summary_->reached) &&
                                         time_.is_same_time(summary_->own, summary_->reported));
    summary_due_ = is_agreed ? never : now() + options().exchange_interval;
  }
  time_.advance(context().now, summary_);
  // Without a node identity, hellos contain no clocks, so nothing could verify this one.
  const bool with_peers = has_peers();
  const bool is_provisional = options().badge && time_.may_be_behind(with_peers);
  if (provisional_.advance(context().now, time_.ttl_origin(with_peers), is_provisional)) {
    stored_.reset();
    context().has_new_ttl_corrections |= provisional_.corrections() != nullptr;
  }
  return time_;
}

ClockDoubt Timekeeper::doubt() const {
  ClockDoubt doubt = time_.doubt(has_peers());
  doubt.provisional_clock = provisional_.current_id();
  doubt.corrections = provisional_.corrections();
  return doubt;
}

TrustedTime Timekeeper::at(Now now) const {
  TrustedTime time = time_;
  time.advance(now, summary_);
  return time;
}

bool Timekeeper::has_peers() const {
  return is_device() || options().members.size() > 1 || !options().peers.empty() ||
         !options().devices.empty() || summary_.has_value();
}

std::optional<ClockRecord> Timekeeper::take_record(bool is_last) {
  const Micros interval =
      std::max(record_interval_min, sync_windows_per_record * options().sync_every);
  update();
  if (stored_ && !is_last && now() - stored_at_ < interval && !time_.has_changed(*stored_)) {
    return std::nullopt;
  }
  stored_at_ = now();
  stored_ = time_.record();
  provisional_.add_to(*stored_);
  return stored_;
}

}  // namespace rejoin::node
