#include "catalog/anti_entropy.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "replica/currency.h"
#include "replica/peer_reports.h"
#include "replica/reports.h"
#include "replica/staleness.h"

namespace rejoin::node {

namespace {

// After this many differing summaries in a row, the digests of all spaces are sent, even of those
// that seem to be in sync. The second limit applies while some space is known to differ.
constexpr int differing_summaries_max = 3;
constexpr int differing_summaries_busy_max = 30;
constexpr std::size_t windows_per_digests_message = 4;
// A free slot fits one transfer or many. Each that does not fit wastes a request.
constexpr std::size_t blocked_window = 16;
// Equal summaries keep a leaf current, and it would have to rebase without them.
constexpr int summaries_per_patience = 8;

std::size_t report_window(const CoreOptions& options) {
  return options.digests_per_message / windows_per_digests_message;
}

bool is_unsynced(const OpenSpace& space, const Peer& peer) {
  const Progress* progress = space.replica.find(peer);
  return space.replica.is_shared_with(peer) &&
         !(progress && progress->is(Progress::State::in_sync));
}

}  // namespace

// ---- Summaries ----

bool AntiEntropy::defers(const Peer& peer) {
  const bool is_deferred = reports::is_deferred(*this, uses_.log, peer, uses_.log.barrier());
  if (is_deferred) uses_.peers.defer_round(peer);
  return is_deferred;
}

transport::Summary AntiEntropy::summary_for(const Peer& peer) {
  Catalog& catalog = uses_.catalog;
  const StateHash of_all = catalog.summary();
  transport::Summary summary;
  if (peer.policy.is_within_cluster()) summary.life = uses_.members.liveness_hash();
  if (peer.policy.scope != LinkPolicy::Scope::all) {
    const bool is_permitted = peer.policy.scope == LinkPolicy::Scope::permitted;
    for (const OpenSpace* space :
         is_permitted ? catalog.spaces_of(peer) : std::vector{catalog.member_list()}) {
      if (space == nullptr || !space->replica.is_shared_with(peer)) continue;
      summary.of_all += space->summary_part;
      ++summary.spaces;
    }
    return summary;
  }
  SpaceSum all{of_all, catalog.all().size()};
  all += uses_.dormant.total();
  all -= peer.sync.dormant_absent.sum();
  summary.of_all = all.hash;
  summary.spaces = static_cast<std::uint32_t>(all.count);
  const auto exclude = [&](const OpenSpace* space) {
    if (space == nullptr) return;
    summary.of_all -= space->summary_part;
    --summary.spaces;
  };
  for (const SpaceId id : peer.sync.absent) exclude(catalog.find(id));
  exclude(catalog.find(local_space));
  return summary;
}

transport::Pause AntiEntropy::offer_pause(const Peer& peer) {
  const CoreOptions& own = options();
  const bool is_metered = own.metered || std::ranges::count(own.metered_peers, peer.name) > 0;
  const Micros longest = peer.policy.patience / summaries_per_patience;
  return uses_.peers.edit(peer).idle.offer(
      now(),
      {own.exchange_interval, std::min(own.idle_interval, longest),
       std::min(own.metered_idle_interval, longest)},
      is_metered);
}

void AntiEntropy::send_summary(const Peer& peer) {
  if (defers(peer)) return uses_.sender.send(peer, transport::Digests{});  // a heartbeat
  transport::Summary summary = summary_for(peer);
  summary.pause = offer_pause(peer);
  uses_.sender.send(peer, summary, uses_.log.barrier());
}

void AntiEntropy::restart(const Peer& peer) {
  send_summary(peer);
  uses_.peers.edit(peer).next_round = now() + options().exchange_interval;
}

void AntiEntropy::send_deferred() {
  for (const Slot slot : uses_.peers.take_deferred()) {
    const Peer& peer = uses_.peers.at(slot);
    if (!peer.alive) continue;
    for (OpenSpace* space : uses_.catalog.spaces_of(peer)) {
      const Progress* progress = space->replica.find(peer);
      if (progress && progress->reports.is_deferred)
        uses_.driver.run_when_free(*space, reports::send_deferred, peer);
    }
    restart(peer);
  }
}

void AntiEntropy::on_summary(const Peer& peer, const transport::Summary& message) {
  if (peer.sync.awaits_dormant) uses_.waker.wake_shared(peer);
  const transport::Summary ours = summary_for(peer);
  Peer& link = uses_.peers.edit(peer);
  if (ours.of_all != message.of_all || ours.spaces != message.spaces) {
    uses_.peers.wake(peer);
    ++link.sync.differing_summaries;
    return send_digests(peer);
  }
  note_equal_summary(peer);
  if (message.life != ours.life) return uses_.peers.wake(peer);
  const bool was_idle = link.idle.is_idle();
  const bool lacks_offer = link.idle.on_offer(message.pause, now());
  if (lacks_offer || (was_idle && !link.idle.is_idle())) restart(peer);  // it waits for an answer
}

void AntiEntropy::note_equal_summary(const Peer& peer) {
  Peer& link = uses_.peers.edit(peer);
  link.sync.differing_summaries = 0;
  link.sync.agreed_at = now();
  link.sync.walk = {};
  if (peer.policy.scope == LinkPolicy::Scope::all) {
    link.sync.has_walked = true;
    link.sync.dormant_agreed = uses_.dormant.last_number();
  }
  const auto run_if_shared = [&](OpenSpace& space, const auto& input) {
    if (!space.replica.is_shared_with(peer)) return;
    if (uses_.leases.is_as_summarized(space, peer)) {
      uses_.driver.run(space, input, peer);
    } else if (is_unsynced(space, peer)) {
      link.sync.unsynced.push_back(space.replica.id);
    }
  };
  const std::vector<SpaceId> unsynced = std::exchange(link.sync.unsynced, {});
  if (std::exchange(link.sync.is_listed, true)) {
    for (const SpaceId id : unsynced)
      run_if_shared(*uses_.catalog.find(id), peer_reports::on_agreement);
  } else {
    for (OpenSpace* space : uses_.catalog.spaces_of(peer))
      run_if_shared(*space, peer_reports::on_agreement);
  }
  if (is_leaf()) {
    if (now() - peer.refreshed_at < peer.policy.patience / staleness::store_every_parts) return;
    link.refreshed_at = now();
    for (OpenSpace* space : uses_.catalog.spaces_of(peer))
      run_if_shared(*space, currency::on_agreement);
  } else if (peer.policy.is_hub &&
             uses_.hubs.caught_up_at.insert_or_assign(peer.name, now()).second) {
    std::erase_if(uses_.hubs.caught_up_at,
                  [&](const auto& hub) { return !uses_.members.is_member(hub.first); });
  }
}

// ---- Digests ----

// Usually only the spaces that are not in sync are listed, so that one busy space among thousands
// does not cause all of them to be compared in every round.
bool AntiEntropy::lists_all(const Peer& peer) {
  Peer::Sync& sync = uses_.peers.edit(peer).sync;
  const int differing_max =
      sync.unsynced.empty() ? differing_summaries_max : differing_summaries_busy_max;
  if (std::exchange(sync.is_listed, true) && sync.differing_summaries < differing_max) return false;
  sync.differing_summaries = 0;
  return true;
}

std::vector<OpenSpace*> AntiEntropy::spaces_to_list(const Peer& peer, bool are_all) {
  Peer::Sync& sync = uses_.peers.edit(peer).sync;
  std::vector<OpenSpace*> spaces;
  if (are_all) {
    spaces = uses_.catalog.spaces_of(peer);
    std::erase_if(spaces,
                  [&](const OpenSpace* space) { return !space->replica.is_shared_with(peer); });
  } else {
    std::ranges::sort(sync.unsynced);
    sync.unsynced.erase(std::unique(sync.unsynced.begin(), sync.unsynced.end()),
                        sync.unsynced.end());
    for (const SpaceId id : sync.unsynced) {
      if (OpenSpace* space = uses_.catalog.find(id); is_unsynced(*space, peer))
        spaces.push_back(space);
    }
  }
  sync.unsynced.clear();
  for (const OpenSpace* space : spaces) {
    if (is_unsynced(*space, peer)) sync.unsynced.push_back(space->replica.id);
  }
  return spaces;
}

void AntiEntropy::send_pages(const Peer& peer, const std::vector<transport::SpaceDigest>& digests) {
  const auto page_size = static_cast<std::ptrdiff_t>(options().digests_per_message);
  for (auto from = digests.begin(); from != digests.end();) {
    const auto to = from + std::clamp<std::ptrdiff_t>(page_size, 1, digests.end() - from);
    uses_.sender.send(peer, transport::Digests{{from, to}}, uses_.log.barrier());
    uses_.peers.edit(peer).sync.digests_sent_at = now();
    from = to;
  }
}

void AntiEntropy::send_digests(const Peer& peer) {
  if (defers(peer)) return;
  const Micros pause = std::max(std::min(options().resend_after, options().exchange_interval / 2),
                                peer.flow.pause_between_rounds());
  if (peer.sync.digests_sent_at >= Micros{0} && now() - peer.sync.digests_sent_at < pause) return;
  const bool are_all = lists_all(peer);
  const bool walks = are_all && RangeWalk::is_possible_with(peer);
  std::vector<transport::SpaceDigest> digests;
  for (OpenSpace* space : spaces_to_list(peer, are_all)) {
    Replica& replica = space->replica;
    if (is_leaf()) uses_.driver.run(*space, currency::on_digest_sent, peer);
    // The member list must not wait for its turn in a long walk.
    const bool goes_first = replica.kind != Replica::Kind::user && is_unsynced(*space, peer);
    if (!walks || goes_first) digests.push_back({replica.name, replica.digest(), replica.hash()});
  }
  send_pages(peer, digests);
  if (peer.sync.differing_summaries >= differing_summaries_max) request_unconfirmed(peer);
  if (walks) {
    uses_.peers.edit(peer).sync.digests_sent_at = now();
    uses_.walk.describe(peer, {});
  }
}

void AntiEntropy::on_range(const Peer& peer, const transport::Range& message) {
  if (RangeWalk::is_possible_with(peer)) {
    message.kind == transport::Range::Kind::request ? uses_.walk.describe(peer, message.range)
                                                    : uses_.walk.on_description(peer, message);
  }
  on_digests(peer, message.digests);
}

void AntiEntropy::on_digests(const Peer& peer, const std::vector<transport::SpaceDigest>& digests) {
  transport::Digests declined;
  for (const transport::SpaceDigest& digest : digests) {
    const Status handled = on_digest(peer, digest, declined);
    if (!handled) load_failed(digest.space, handled.error(), peer.name);
  }
  if (!declined.digests.empty()) uses_.sender.send(peer, std::move(declined));
}

Status AntiEntropy::on_digest(const Peer& peer, const transport::SpaceDigest& digest,
                              transport::Digests& declined) {
  Peer::Sync& sync = uses_.peers.edit(peer).sync;
  OpenSpace* space = uses_.catalog.find_for(peer, digest.space);
  if (space && !space->replica.take_or_defer()) {
    transport::Body alone = transport::Digests{{digest}};
    if (uses_.leases.defer(*space, peer, alone, 0)) return {};
  }
  std::optional<DormantRow> row;
  if (!space && peer.policy.may_read(digest.space)) {
    REJOIN_TRY_ASSIGN(row, uses_.dormant.find(digest.space));
  }
  if (digest.clock == StateHash{} && digest.state == StateHash{}) {
    if (space) uses_.driver.run(*space, peer_reports::on_absence, peer);
    if (row && peer.policy.trusted) {
      sync.dormant_absent.insert(row->entry());
      absences_.push_back(digest.space);
    }
    sync.offered.erase(digest.space);
    return {};
  }
  sync.listed_at = now();
  if (row) {
    const bool is_equal = digest.clock == row->digest && digest.state == row->state;
    if (is_equal && !sync.dormant_absent.contains(row->entry())) return {};
    transport::Body alone = transport::Digests{{digest}};
    if (uses_.waker.wakes_later(*row, peer, alone, 0)) return {};
    REJOIN_TRY_ASSIGN(space, uses_.waker.wake(*row));
  }
  if (!space) space = uses_.opener.on_offer(peer, digest.space);
  if (!space) {
    declined.digests.push_back({digest.space, {}, {}});
  } else if (uses_.driver.run(*space, peer_reports::on_digest, peer, digest)) {
    const std::size_t window = report_window(options());
    if (sync.reports.differing.spaces.empty() && may_request(peer, window)) {
      request(peer, space->replica.id);
    } else {
      sync.reports.differing.spaces.insert(space->replica.id);
    }
  }
  return {};
}

// ---- Reports ----

bool AntiEntropy::may_request(const Peer& peer, std::size_t window) {
  const Micros lost_until = now() - uses_.peers.resend_after(peer);
  return uses_.peers.edit(peer).sync.reports.count_unanswered(lost_until) <
         std::max<std::size_t>(window, 1);
}

void AntiEntropy::request(const Peer& peer, SpaceId id) {
  OpenSpace* space = uses_.catalog.find(id);
  if (space == nullptr || !space->replica.is_shared_with(peer)) return;
  const auto ask_later = [](Step& step, const Peer& later) {
    if (step.replica.reaches(later)) reports::ask(step, later);
  };
  if (!space->replica.take_or_defer()) return uses_.driver.run_when_free(*space, ask_later, peer);
  if (uses_.driver.run(*space, reports::ask, peer))
    uses_.peers.edit(peer).sync.reports.unanswered.push_back({id, now()});
}

// An equal digest gets no answer, and the summary that would confirm it may differ for long.
void AntiEntropy::request_unconfirmed(const Peer& peer) {
  const Micros silent_since = now() - differing_summaries_max * options().exchange_interval;
  const std::size_t window = report_window(options());
  for (const SpaceId id : std::vector(peer.sync.unsynced)) {
    const OpenSpace* space = uses_.catalog.find(id);
    const Progress* progress = space != nullptr ? space->replica.find(peer) : nullptr;
    const bool is_unconfirmed = progress != nullptr && progress->reports.heard_at < silent_since &&
                                !progress->durable().includes(space->replica.durable_clock());
    if (is_unconfirmed && may_request(peer, window)) request(peer, id);
  }
}

void AntiEntropy::request_reports(const Peer& peer) {
  if (peer.incarnation == 0) return;
  ReportWindow& queues = uses_.peers.edit(peer).sync.reports;
  const std::size_t window = report_window(options());
  while (!queues.differing.spaces.empty() && may_request(peer, window))
    request(peer, queues.differing.pop());
  const std::size_t retries =
      peer.policy.trusted ? blocked_window : TransferSlots::slots_per_device;
  while (!queues.blocked.spaces.empty() && may_request(peer, retries) &&
         uses_.slots.free_slot(peer)) {
    request(peer, queues.blocked.pop());
  }
  uses_.walk.advance(peer);
}

}  // namespace rejoin::node
