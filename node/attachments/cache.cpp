#include "attachments/cache.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace rejoin::node::attachments {
namespace {

constexpr std::size_t evictions_per_round_max = 64;
constexpr std::size_t peers_asked_max = 3;

}  // namespace

void Cache::try_again_soon() {
  const CoreOptions& options = holdings_.options();
  timer_.reset(holdings_.now());
  busy_until_ = holdings_.now() + options.exchange_interval + options.peer_timeout;
}

void Cache::postpone(Micros pause) {
  timer_.postpone(holdings_.now(), pause);
  busy_until_ = {};
}

void Cache::changed() {
  try_again_soon();
  if (is_overfull()) timer_.start(holdings_.now());
}

bool Cache::is_in_use(const Reference& reference, const Holdings::Item& item) const {
  return fetcher_.is_active(reference) ||
         holdings_.now() < item.used_at + holdings_.options().peer_timeout;
}

void Cache::tick() {
  if (deadline() > holdings_.now()) return;
  timer_.stop();
  if (!is_overfull()) return;
  // A copy that could not be evicted goes to the back of the line.
  std::vector<std::pair<Micros, Reference>> unused;
  for (const auto& [reference, item] : holdings_.items()) {
    if (item.copy == Holdings::Copy::none) continue;
    if (is_in_use(reference, item)) {
      try_again_soon();
    } else {
      unused.emplace_back(std::max(item.used_at, item.checked_at), reference);
    }
  }
  std::ranges::sort(unused);
  unused.resize(std::min(unused.size(), evictions_per_round_max));
  std::uint64_t left = holdings_.bytes();
  for (const auto& [time, reference] : unused) {
    if (left <= holdings_.rule().cache_bytes) break;
    left -= reference.size;
    Holdings::Item& item = holdings_.items().at(reference);
    if (item.checked_at <= item.used_at) try_again_soon();  // others await their turn
    try_to_evict(reference, item);
  }
  timer_.start(holdings_.now());
}

void Cache::try_to_evict(const Reference& reference, Holdings::Item& item) {
  item.checked_at = holdings_.now();
  const Result<CatalogEntry> entry = holdings_.entry(reference);
  if (!entry) return;
  std::vector<AttachmentPeer> peers = holdings_.sources(reference, *entry);
  peers.resize(std::min(peers.size(), std::max(peers_asked_max, entry->holders.size())));
  for (const AttachmentPeer& peer : peers) {
    holdings_.send(peer.name, reference, {{}, {}, Message::Kind::check});
  }
}

void Cache::on_check(const std::string& peer, const Reference& reference) {
  if (!holdings_.has(reference)) return;
  if (!holdings_.rule().on_demand)
    return holdings_.send(peer, reference, {{}, {}, Message::Kind::kept});
  const Result<CatalogEntry> entry = holdings_.entry(reference);
  if (entry && entry->lists(holdings_.options().name)) {
    holdings_.send(peer, reference, {{}, {}, Message::Kind::pinned});
  }
}

void Cache::on_confirmation(const std::string& peer, const Reference& reference,
                            Message::Kind kind) {
  const auto found = holdings_.items().find(reference);
  if (!is_overfull() || found == holdings_.items().end()) return;
  const Holdings::Item& item = found->second;
  const bool was_asked = item.checked_at > item.used_at &&
                         holdings_.now() < item.checked_at + holdings_.options().peer_timeout;
  const Result<CatalogEntry> entry = holdings_.entry(reference);
  if (!was_asked || is_in_use(reference, item) || !entry) return;
  if (kind == Message::Kind::pinned && entry->lists(holdings_.options().name)) return;
  if (std::ranges::count(holdings_.sources(reference, *entry), peer, &AttachmentPeer::name) == 0)
    return;
  fetcher_.cancel(reference);
  (void)holdings_.remove(reference);  // if it fails, the next round tries again
}

}  // namespace rejoin::node::attachments
