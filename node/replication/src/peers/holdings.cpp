#include "peers/holdings.h"

#include <algorithm>

#include "peers/peer_clocks.h"

namespace rejoin::node {

namespace {
constexpr std::size_t unknown_replicas_max = 64;
constexpr std::size_t looked_up_max = 8;  // entries, one by one; of more, few are news
}  // namespace

void Holding::absorb(KeptClock& known, const Clock& reported, const Document& ours) {
  if (Clock* own = known.own()) return absorb(*own, reported, ours);
  const auto is_known = [&](const auto& entry) { return known.get(entry.first) > 0; };
  const Clock news = known.lacks_of(reported);
  if (!std::ranges::all_of(news, is_known)) {
    return known.change([&](Clock& clock) { absorb(clock, news, ours); });
  }
  for (const auto& [replica, sequence] : news) {
    if (ours.retired().get(replica) == 0) known.advance({replica, sequence});
  }
}

void Holding::absorb(Clock& known, const Clock& reported, const Document& ours) {
  const bool is_long = reported.size() > looked_up_max;
  const Clock news = is_long ? reported.beyond(known) : Clock();
  for (const auto& [replica, sequence] : is_long ? news : reported) {
    if (ours.retired().get(replica) != 0) continue;
    if (known.size() >= ours.clock().size() + unknown_replicas_max && known.get(replica) == 0 &&
        ours.clock().get(replica) == 0) {
      continue;
    }
    known.advance(Dot{replica, sequence});
  }
}

void Holding::learn_durable(const Clock& reported, const Document& ours) {
  if (applied_.includes(reported)) return absorb(durable_, reported, ours);
  Clock held;  // there was no room for the others
  for (const auto& [replica, sequence] : reported) {
    if (applied_.get(replica) != 0) held.set(replica, sequence);
  }
  absorb(durable_, held, ours);
}

void Holding::named_again(const Dot& last) {
  if (may_lack_retired_) return;
  applied_.advance(last);
  durable_.advance(last);
}

bool Holding::must_take_over() {
  if (!takeover_.empty() && applied_.includes(takeover_)) takeover_ = Clock{};
  return !takeover_.empty() || may_lack_retired_;
}

Holding& Holdings::at(const SpaceReplica& space, const Peer& peer) {
  const bool is_new = !links_.find(space, peer);
  Holding& holding = links_.at(space, peer);
  if (is_new) {
    holding.set_may_lack_retired(!space.document.retired().empty());
  }
  return holding;
}

void Holdings::expect_takeover(const SpaceReplica& space, const Peer& peer) {
  Holding& holding = at(space, peer);
  // It has no elements, and a newcomer's entry is to spread as an event.
  if (space.name != members_space) holding.expect_takeover(space.durable_part());
}

void Holdings::share_clocks(const SpaceReplica& space, const Peer& peer) {
  const Clock& clock = space.document.clock();
  if (clock.size() < KeptClock::large) return;
  KeptClock& agreed = agreed_[space];
  if (*agreed != clock) agreed = clock;
  uses_.peer_clocks.for_each(space, peer, [&](KeptClock& kept) { kept.share(agreed); });
}

}  // namespace rejoin::node
