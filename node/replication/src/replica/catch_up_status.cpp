#include "replica/catch_up_status.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <string>

namespace rejoin::node {
namespace {

// The shares are of the whole transfer: `first` at the time `since`, and `last` at the time `at`.
struct Rate {
  double first = 0;
  double last = 0;
  Micros since{0};
  Micros at{0};
};

CatchUpStatus receiving(const std::string& peer, const Rate& rate, Micros now) {
  CatchUpStatus status{.peer = peer, .phase = CatchUpStatus::Phase::receiving};
  status.percent = static_cast<unsigned>(std::clamp(rate.last * 100, 0.0, 99.0));
  if (rate.last <= rate.first) return status;
  using Seconds = std::chrono::duration<double>;
  const double taken = Seconds(rate.at - rate.since).count();
  const double left = taken * (1 - rate.last) / (rate.last - rate.first);
  status.seconds_left =
      static_cast<std::uint64_t>(std::ceil(std::max(left - Seconds(now - rate.at).count(), 1.0)));
  return status;
}

}  // namespace

std::string CatchUpStatus::to_string() const {
  if (phase == Phase::merging) return "merging";
  if (phase == Phase::storing) return "storing the result";
  if (phase == Phase::waiting_for_disk) {
    return "waiting for at least " + std::to_string(missing_disk_bytes / 1'000'000 + 1) +
           " MB more free disk space";
  }
  return "receiving, " + std::to_string(percent) + "% done" +
         (seconds_left ? ", about " + std::to_string(*seconds_left) + " s left" : "");
}

std::optional<CatchUpStatus> copy_status(const Replica& replica, Micros now) {
  using Phase = CatchUpStatus::Phase;
  const Replica::Copy& copy = replica.copy;
  if (copy.is_folding()) return CatchUpStatus{.phase = Phase::storing, .percent = 100};
  if (const auto& shortage = copy.shortage) {
    return CatchUpStatus{.peer = shortage->peer,
                         .phase = Phase::waiting_for_disk,
                         .missing_disk_bytes = shortage->missing};
  }
  if (const auto& pages = copy.incoming) {
    if (!pages->header.empty())
      return CatchUpStatus{.peer = pages->peer, .phase = Phase::merging, .percent = 100};
    const Rate rate{pages->first_share.value_or(0), pages->share, pages->since, pages->progress_at};
    return receiving(pages->peer, rate, now);
  }
  return std::nullopt;
}

std::optional<CatchUpStatus> delta_status(const Replica& replica, const Peer& peer, Micros now) {
  const Progress* progress = replica.find(peer);
  const IncomingTransfer* delta = progress ? progress->transfer.incoming.get() : nullptr;
  if (delta == nullptr || progress->is(Progress::State::in_sync)) return std::nullopt;
  const double share = static_cast<double>(delta->received()) / static_cast<double>(delta->total);
  return receiving(peer.name, {0, share, delta->started_at, delta->progress_at()}, now);
}

std::optional<CatchUpStatus> catch_up_status(const Replica& replica, const PeerTable& peers,
                                             Micros now) {
  if (auto copy = copy_status(replica, now)) return copy;
  for (const Peer& peer : PeerTable::Audience(peers, replica.devices)) {
    if (auto delta = delta_status(replica, peer, now)) return delta;
  }
  return std::nullopt;
}

}  // namespace rejoin::node
