#include "cluster/neighbour_search.h"

#include <algorithm>
#include <iterator>

namespace rejoin::node {

namespace {
// How often a member that is believed dead is contacted, in exchange intervals.
constexpr int probe_intervals = 10;
constexpr std::size_t referred_at_once = 4;
}  // namespace

// ---- Whom to ask ----

bool NeighbourSearch::is_free(const std::string& name, std::string_view entry) const {
  const Peer* peer = uses_.peers.find(name);
  return (!peer || !peer->fills_place()) && name != options().name && !MemberEntry(entry).leaf &&
         !uses_.neighbours.history.tried.contains(name);
}

std::vector<std::string> NeighbourSearch::list_alive() const {
  std::vector<std::string> alive;
  for (const auto& [name, entry] : uses_.members.entries) {
    if (is_free(name, entry) && uses_.members.life_of(name) == Life::alive) alive.push_back(name);
  }
  return alive;
}

std::vector<std::string> NeighbourSearch::list_dead() const {
  const auto& members = uses_.members.entries;
  std::vector<std::string> dead = uses_.members.liveness.missed();
  std::erase_if(dead, [&](const std::string& name) { return !is_free(name, members.at(name)); });
  // A seed that is not a member may have formed a cluster with others.
  for (const std::string& seed : options().peers) {
    if (!members.contains(seed)) dead.push_back(seed);
  }
  return dead;
}

void NeighbourSearch::ask(const std::string& member, bool is_urgent) {
  uses_.neighbours.make_candidate(member, std::string(uses_.members.entry_of(member).endpoint),
                                  is_urgent);
}

std::string NeighbourSearch::take_random(std::vector<std::string>& names) {
  const auto drawn =
      names.begin() + static_cast<std::ptrdiff_t>(context().random.below(names.size()));
  std::string name = std::move(*drawn);
  names.erase(drawn);
  return name;
}

// ---- The periodic search ----

void NeighbourSearch::review() {
  Neighbours& neighbours = uses_.neighbours;
  MemberList& members = uses_.members;
  const Micros timeout = neighbours.candidate_timeout();
  for (const Peer& peer : uses_.peers.all()) {
    if (!peer.is(Standing::candidate)) continue;
    if (const Micros left = peer.overlay.candidate_since + timeout - now(); left > Micros{0}) {
      members.review_in(left);
      continue;
    }
    if (peer.incarnation == 0) uses_.gossip.suspect(peer.name);  // its neighbours may have died too
    neighbours.mark_overdue(peer);
  }
  neighbours.give_up_overdue();
  while (neighbours.count() > neighbours.most()) neighbours.part(neighbours.draw(), true);
  // A node that has left needs a link to deliver its removal, and to learn that it is stored.
  if (members.is_leaving && neighbours.count(true) > 0) return;

  expire_attempts();
  const std::vector<std::string> dead = list_dead();
  seek_members();
  const bool has_enough = neighbours.count() >= neighbours.wanted();
  if (has_enough) seek_earlier_name();
  if (neighbours.count(true) == 0) seek_seeds();
  probe_the_dead(dead);
  if (!has_enough || members.entries.size() <= 1 || !neighbours.history.tried.empty())
    members.review_in(attempt_time());
}

// The connection stays until now, so that the last message to the peer can leave.
void NeighbourSearch::expire_attempts() {
  const bool is_isolated = uses_.neighbours.count() == 0;
  std::erase_if(uses_.neighbours.history.tried, [&](const auto& entry) {
    const bool is_postponed = entry.second > now();
    if (now() - entry.second < attempt_time() && !(is_postponed && is_isolated)) return false;
    const Peer* peer = uses_.peers.find(entry.first);
    if (!peer || peer->is(Standing::none)) uses_.neighbours.hang_up(entry.first);
    return true;
  });
}

void NeighbourSearch::seek_members() {
  Neighbours& neighbours = uses_.neighbours;
  const SearchHistory& history = neighbours.history;
  const std::size_t wanted = neighbours.wanted();
  std::size_t have = neighbours.count(true);
  std::vector<std::string> alive;
  if (have < wanted || uses_.rare.seeks_carriers()) alive = list_alive();
  const bool is_backing_off = history.connected_refusals == Neighbours::connected_refusals_max &&
                              history.next_search > now();
  for (; have < wanted && !alive.empty() && !is_backing_off; ++have) ask(take_random(alive));
  if (!uses_.members.has_full_mesh()) seek_carriers(alive);
  seek_referred(have, wanted);
}

void NeighbourSearch::seek_carriers(std::vector<std::string>& free) {
  Neighbours& neighbours = uses_.neighbours;
  while (const std::optional<std::string> carrier = uses_.rare.draw_carrier(free)) {
    if (neighbours.count(true) >= neighbours.most()) {
      const Peer* spare = uses_.rare.draw_spare_neighbour();
      if (spare == nullptr) return;
      neighbours.part(*spare, true);
    }
    // A full member makes room by itself only for a node that has one of its rare spaces.
    ask(*carrier, !uses_.rare.shares_one(*carrier));
    std::erase(free, *carrier);
  }
}

void NeighbourSearch::seek_referred(std::size_t have, std::size_t wanted) {
  SearchHistory& history = uses_.neighbours.history;
  while (have < wanted + 1 && have < referred_at_once && !history.referred.empty()) {
    const auto place = static_cast<std::ptrdiff_t>(context().random.below(history.referred.size()));
    const auto drawn = history.referred.extract(std::next(history.referred.begin(), place));
    const std::string& name = drawn.key();
    if (name == options().name || uses_.members.entries.contains(name) ||
        history.tried.contains(name))
      continue;
    uses_.neighbours.make_candidate(name, drawn.mapped());
    ++have;
  }
}

// Members that have enough neighbours among themselves can form an island without noticing. There
// is none if each has a neighbour whose name precedes its own, because all paths lead to the first.
void NeighbourSearch::seek_earlier_name() {
  const std::string& own = options().name;
  const bool has_one = std::ranges::any_of(uses_.peers.all(), [&](const Peer& peer) {
    return peer.fills_place() && !peer.facts.is_leaf && peer.name < own;
  });
  if (has_one || overlay().leaf) return;
  std::vector<std::string> alive = list_alive();
  alive.erase(std::ranges::lower_bound(alive, own), alive.end());
  if (!alive.empty()) ask(take_random(alive), true);
}

// With a random backoff, because many nodes may join at once.
void NeighbourSearch::seek_seeds() {
  if (next_seeds_ > now()) return;
  for (const std::string& seed : options().peers) {
    if (seed != options().name) uses_.neighbours.make_candidate(seed, "");
  }
  const Micros longest =
      attempt_time() * (2 << std::min(uses_.neighbours.history.seed_rounds++, 4));
  next_seeds_ = now() + attempt_time() + Micros(context().random.below(longest.count()));
}

// They may be the other side of a partition.
void NeighbourSearch::probe_the_dead(const std::vector<std::string>& dead) {
  Random& random = context().random;
  if (next_probe_ <= now()) {
    const Micros interval = options().exchange_interval;
    next_probe_ = now() + probe_intervals * interval + Micros(random.below(interval.count() + 1));
    // In a large cluster, only a few members probe each. A seed may be known to this node alone.
    const auto& members = uses_.members.entries;
    const std::size_t probing = mesh_members_max * dead.size();
    const bool is_own_turn =
        !dead.empty() && (probing >= members.size() || !members.contains(dead.back()) ||
                          random.below(members.size()) < probing);
    if (is_own_turn) ask(dead[random.below(dead.size())]);
  }
  if (!dead.empty()) uses_.members.review_in(next_probe_ - now());
}

// ---- Requests of the host ----

// It may belong to an island that this node's neighbours do not know, so it is asked urgently.
void NeighbourSearch::on_discovered(const std::string& name) {
  const MemberList& members = uses_.members;
  const bool is_alive = members.entries.contains(name) && members.life_of(name) == Life::alive;
  if (name == options().name || is_alive || members.is_leaving || members.is_stopping ||
      count_candidates() >= referred_at_once + members.liveness.missed().size()) {
    return;
  }
  uses_.neighbours.make_candidate(name, "", true);
}

void NeighbourSearch::seek_staying() {
  if (count_candidates() >= referred_at_once) return;
  std::vector<std::string> alive = list_alive();
  std::erase_if(alive, [&](const std::string& name) {
    return uses_.members.entry_of(name).leave_after().count() > 0;
  });
  if (!alive.empty()) ask(take_random(alive), true);
}

}  // namespace rejoin::node
