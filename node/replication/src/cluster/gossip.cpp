#include "cluster/gossip.h"

#include <algorithm>

namespace rejoin::node {

void Gossip::suspect(const std::string& member) {
  spread(members_.liveness.suspect(member, now()));
}

// A member that is only slow refutes the suspicion, and both rumours reach all members. To bound
// that cost, only one node suspects, and it does so once per member_away_after.
void Gossip::suspect_unwatched(const std::vector<std::string>& members) {
  if (!members_.is_first_running()) return;
  std::erase_if(spared_until_, [&](const auto& member) { return member.second <= now(); });
  for (const std::string& name : members) {
    const Peer* peer = peers_.find(name);
    if ((peer != nullptr && peer->alive) || members_.life_of(name) != Life::alive) continue;
    if (spared_until_.try_emplace(name, now() + options().member_away_after).second) suspect(name);
  }
}

void Gossip::confirm_suspicions() {
  const Micros timeout = overlay().refute_within;
  for (const Rumour& death : members_.liveness.confirm(now() - timeout)) spread(death);
  const Micros oldest = members_.liveness.oldest_suspicion();
  if (oldest != never) members_.review_in(std::max(Micros{1}, oldest + timeout - now()));
}

void Gossip::on_rumours(const Peer& peer, const transport::Rumours& message) {
  if (!members_.has_overlay()) return;
  for (const Rumour& rumour : message.rumours)
    spread(members_.liveness.merge(rumour, now()), &peer);
}

void Gossip::spread(const std::optional<Rumour>& rumour, const Peer* from) {
  if (!rumour) return;
  news_.emplace_back(*rumour, from);
  members_.review_in(overlay().refute_within);
  if (rumour->member == options().name) return;
  if (rumour->life == Life::alive) peers_.other_protocols.erase(rumour->member);
  constexpr Notice::Kind kinds[] = {Notice::Kind::member_alive, Notice::Kind::member_suspected,
                                    Notice::Kind::member_dead};
  notice(kinds[static_cast<int>(rumour->life)], "", rumour->member, "");
}

void Gossip::send(const Peer& peer, const std::vector<Rumour>& rumours) {
  for (auto begin = rumours.begin(); begin != rumours.end();) {
    const auto end =
        begin + std::min<std::ptrdiff_t>(rumours.end() - begin, transport::rumours_max);
    sender_.send(peer, transport::Rumours{{begin, end}});
    begin = end;
  }
}

void Gossip::send_news() {
  if (news_.empty()) return;
  for (const Peer& peer : peers_.all()) {
    if (!peer.alive || !peer.is(Standing::neighbour) || !peer.policy.is_within_cluster()) continue;
    std::vector<Rumour> rumours;
    for (const auto& [rumour, from] : news_) {
      // A refutation also goes to the source of the suspicion.
      if (from != &peer || rumour.member == options().name) rumours.push_back(rumour);
    }
    send(peer, rumours);
  }
  news_.clear();
}

void Gossip::send_all(const Peer& peer) {
  const std::uint64_t hash = members_.liveness_hash();
  if (!peer.policy.is_within_cluster() || hash == 0) return;
  Peer::Overlay& state = peers_.edit(peer).overlay;
  if (state.sent_liveness == hash && now() - state.sent_liveness_at < options().exchange_interval)
    return;
  state.sent_liveness = hash;
  state.sent_liveness_at = now();
  send(peer, members_.liveness.all());
}

}  // namespace rejoin::node
