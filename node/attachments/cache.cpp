#include "attachments/cache.h"

#include <algorithm>
#include <tuple>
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
  unchecked_ = 0;
}

void Cache::changed() {
  unchecked_ = holdings_.count();
  try_again_soon();
  if (is_overfull()) timer_.start(holdings_.now());
}

bool Cache::is_in_use(const Reference& reference) const {
  return fetcher_.is_active(reference) ||
         holdings_.now() < holdings_.used_at(reference) + holdings_.options().peer_timeout;
}

// In a full sample, the copies that no peer has confirmed in time make room for others.
void Cache::refill_sample() {
  const Micros now = holdings_.now();
  const bool was_full = is_sample_full();
  std::erase_if(sample_, [&](const auto& member) {
    const auto& [reference, sampled] = member;
    const bool is_unconfirmed = sampled.checked_at > holdings_.used_at(reference) &&
                                now >= sampled.checked_at + holdings_.options().peer_timeout;
    if (!was_full || !is_unconfirmed) return holdings_.copy_of(reference) == Holdings::Copy::none;
    if (unchecked_ > 0) --unchecked_;
    return true;
  });
  for (int ends = 0; ends < 2 && !is_sample_full();) {
    const Result<std::optional<Reference>> next = walk_.next(holdings_);
    if (!next) return;
    if (const std::optional<Reference>& reference = *next) {
      sample_.try_emplace(*reference, Sampled{now});
    } else {
      walk_ = {};
      ++ends;
    }
  }
  if (!is_sample_full() && sample_.size() != holdings_.count()) (void)holdings_.recount();
}

void Cache::tick() {
  if (deadline() > holdings_.now()) return;
  timer_.stop();
  if (!is_overfull()) return;
  refill_sample();
  const bool is_full = is_sample_full();
  if (is_full && unchecked_ > 0) try_again_soon();  // others await their turn
  // A copy goes to the back of the line if it could not be evicted, or has just joined a full
  // sample.
  std::vector<std::tuple<Micros, Micros, Reference>> unused;
  for (const auto& [reference, sampled] : sample_) {
    const Micros used_at = holdings_.used_at(reference);
    if (is_in_use(reference)) {
      try_again_soon();
    } else if (!is_full) {
      unused.emplace_back(std::max(used_at, sampled.checked_at), used_at, reference);
    } else if (sampled.checked_at <= used_at) {
      unused.emplace_back(std::max(used_at, sampled.sampled_at), used_at, reference);
    }
  }
  std::ranges::sort(unused);
  unused.resize(std::min(unused.size(), evictions_per_round_max));
  std::uint64_t left = holdings_.bytes();
  for (const auto& [place, used_at, reference] : unused) {
    if (left <= holdings_.rule().cache_bytes) break;
    left -= std::min(left, reference.size);
    Micros& checked_at = sample_.at(reference).checked_at;
    if (!is_full && checked_at <= used_at) try_again_soon();  // others await their turn
    checked_at = holdings_.now();
    ask_peers(reference);
  }
  timer_.start(holdings_.now());
}

void Cache::ask_peers(const Reference& reference) {
  const Result<CatalogEntry> entry = holdings_.entry(reference);
  if (!entry || entry->is_required) return;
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
  const auto sampled = sample_.find(reference);
  if (!is_overfull() || sampled == sample_.end()) return;
  const Micros checked_at = sampled->second.checked_at;
  const bool was_asked = checked_at > holdings_.used_at(reference) &&
                         holdings_.now() < checked_at + holdings_.options().peer_timeout;
  const Result<CatalogEntry> entry = holdings_.entry(reference);
  if (!was_asked || is_in_use(reference) || !entry || entry->is_required) return;
  if (kind == Message::Kind::pinned && entry->lists(holdings_.options().name)) return;
  if (std::ranges::count(holdings_.sources(reference, *entry), peer, &AttachmentPeer::name) == 0)
    return;
  fetcher_.cancel(reference);
  if (holdings_.remove(reference)) sample_.erase(sampled);  // otherwise a later round tries again
}

}  // namespace rejoin::node::attachments
