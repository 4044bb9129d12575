#include "catch_up/report_queue.h"

#include <algorithm>

#include "catch_up/reports.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "space/spaces.h"
#include "transfers/transfers.h"

namespace rejoin::node {

namespace {
constexpr std::size_t windows_per_digests_message = 4;
// A free slot fits one transfer or many. Each that does not fit wastes a request.
constexpr std::size_t blocked_window = 16;
}  // namespace

std::uint32_t ReportQueue::Waiting::pop() {
  const auto next = spaces.upper_bound(cursor);
  cursor = spaces.extract(next == spaces.end() ? spaces.begin() : next).value();
  return cursor;
}

std::size_t ReportQueue::window() const {
  return std::max<std::size_t>(1, options().digests_per_message / windows_per_digests_message);
}

// Forgets the requests that have timed out.
std::size_t ReportQueue::count_unanswered(const Peer& peer) {
  std::vector<Request>& unanswered = peers_[peer].unanswered;
  const Micros lost_until = now() - uses_.peers.resend_after(peer);
  unanswered.erase(unanswered.begin(),
                   std::ranges::upper_bound(unanswered, lost_until, {}, &Request::sent_at));
  return unanswered.size();
}

void ReportQueue::request(SpaceReplica& space, const Peer& peer) {
  if (uses_.visibility.hears(peer, space) && uses_.reports.ask(space, peer)) {
    peers_[peer].unanswered.push_back({space.index, now()});
  }
}

void ReportQueue::add(SpaceReplica& space, const Peer& peer) {
  std::set<std::uint32_t>& differing = peers_[peer].differing.spaces;
  if (differing.empty() && count_unanswered(peer) < window()) return request(space, peer);
  differing.insert(space.index);
}

void ReportQueue::add_blocked(const SpaceReplica& space, const Peer& peer) {
  peers_[peer].blocked.spaces.insert(space.index);
}

void ReportQueue::note_report(const SpaceReplica& space, const Peer& peer, bool is_answer) {
  State& state = peers_[peer];
  state.blocked.spaces.erase(space.index);
  if (!is_answer) return;
  // Answers arrive in order, so the earlier requests were lost or will not be answered.
  std::vector<Request>& unanswered = state.unanswered;
  const auto answered = std::ranges::find(unanswered, space.index, &Request::space);
  if (answered != unanswered.end()) unanswered.erase(unanswered.begin(), answered + 1);
}

void ReportQueue::remove(const SpaceReplica& space, const Peer& peer) {
  State& state = peers_[peer];
  state.differing.spaces.erase(space.index);
  state.blocked.spaces.erase(space.index);
}

void ReportQueue::on_close(const SpaceReplica& space) {
  for (const Peer& peer : uses_.peers.all()) remove(space, peer);
  for (const Peer& device : uses_.peers.devices()) remove(space, device);
}

void ReportQueue::drain(const Peer& peer) {
  if (peer.incarnation == 0) return;
  State& state = peers_[peer];
  while (!state.differing.spaces.empty() && count_unanswered(peer) < window()) {
    request(uses_.spaces.at(state.differing.pop()), peer);
  }
  const std::size_t retries_max = peer.is_device ? Transfers::slots_per_device : blocked_window;
  while (!state.blocked.spaces.empty() && count_unanswered(peer) < retries_max &&
         uses_.transfers.make_room(peer)) {
    request(uses_.spaces.at(state.blocked.pop()), peer);
  }
}

}  // namespace rejoin::node
