#include "cluster/neighbours.h"

#include <algorithm>

namespace rejoin::node {

namespace {

using NeighbourStep = transport::Neighbour::Step;

// Each node asks for as many as it wants, so it has twice as many on average.
constexpr std::size_t neighbours_factor_max = 3;
constexpr Micros search_delay = std::chrono::milliseconds(20);
constexpr int refusals_before_urgency = 8;
constexpr std::size_t referred_max = 64;
// A hub accepts this many leaves before it starts referring them to other hubs.
constexpr std::size_t leaves_before_referring = 32;
// A node that has a neighbour waits this many exchange intervals before it asks full nodes again.
constexpr int full_hub_intervals = 60;
// Longer than a refused leaf waits between attempts.
constexpr Micros leaf_limit_reported_for = std::chrono::minutes(2);
// The most that a join takes: DNS, TCP, a proxy, TLS, WebSocket, CURVE, the hello and the request.
constexpr int join_round_trips = 12;
// Enough for these at a round trip of 2 s, with some lost packets.
constexpr Micros join_timeout = std::chrono::seconds(45);
constexpr std::size_t overdue_max = mesh_members_max;

bool is_dialable_neighbour(const Peer& peer) {
  return peer.is(Standing::neighbour) && !peer.facts.is_leaf;
}

}  // namespace

// ---- Counting ----

std::size_t Neighbours::count(bool with_candidates) const {
  return static_cast<std::size_t>(std::ranges::count_if(uses_.peers.all(), [&](const Peer& peer) {
    return is_dialable_neighbour(peer) || (with_candidates && peer.is(Standing::candidate));
  }));
}

std::size_t Neighbours::wanted() const {
  const bool wants_all = uses_.members.has_full_mesh() && !overlay().leaf;
  std::size_t others = 0;
  for (const auto& [name, entry] : uses_.members.entries) {
    if (!wants_all && others == overlay().neighbours) break;
    others += name != options().name && !MemberEntry(entry).leaf ? 1 : 0;
  }
  return others;
}

std::size_t Neighbours::most() const {
  return std::max(wanted(), neighbours_factor_max * overlay().neighbours);
}

const Peer& Neighbours::draw() const {
  std::vector<const Peer*> all;
  for (const Peer& peer : uses_.peers.all()) {
    if (is_dialable_neighbour(peer)) all.push_back(&peer);
  }
  REJOIN_ASSERT(!all.empty());
  return *all[context().random.below(all.size())];
}

// ---- Changing a peer's standing ----

void Neighbours::make_candidate(const std::string& name, const std::string& endpoint,
                                bool is_urgent) {
  PeerTable& peers = uses_.peers;
  const Peer* known = peers.find(name);
  Peer& peer = peers.edit(known ? *known : peers.add(name, false));
  if (peer.fills_place()) return;
  choose_endpoint(peer, endpoint);
  peer.overlay.standing = Standing::candidate;
  peer.overlay.is_urgent = is_urgent;
  peer.overlay.candidate_since = peer.next_round = now();
  peer.configured = true;
  peer.facts.is_leaf = false;
  peers.update_policy(peer);
  dials_.push_back(Dial{name, peer.overlay.endpoint, false});
  uses_.members.review_in(candidate_intervals * options().exchange_interval);
}

// A peer can have a configured endpoint and an advertised one. A change aborts the connection in
// progress, so each endpoint gets four times as long as the one before.
void Neighbours::choose_endpoint(Peer& peer, const std::string& endpoint) {
  Peer::Overlay& state = peer.overlay;
  if (peer.is(Standing::overdue)) {
    if (endpoint != state.endpoint) state.next_endpoint = endpoint;
    const int intervals = candidate_intervals << (2 * state.endpoint_changes);
    const Micros turn = intervals * options().exchange_interval;
    if (!state.next_endpoint || now() - state.dialled_at < turn) return;
    if (turn < join_timeout) ++state.endpoint_changes;
    state.endpoint = *state.next_endpoint;
  } else {
    if (history.tried.contains(peer.name)) hang_up(peer.name);  // that connection may be dead
    state.endpoint_changes = 0;
    state.endpoint = endpoint;
  }
  state.next_endpoint.reset();
  state.dialled_at = now();
  state.asked_at = never;
}

// If even the nearest neighbour is far away, this node's own link is slow.
Micros Neighbours::candidate_timeout() const {
  Micros nearest = never;
  for (const Peer& peer : uses_.peers.all()) {
    if (!is_dialable_neighbour(peer)) continue;
    nearest = std::min(nearest, std::max(peer.overlay.accepted_after, peer.round_trip.estimate()));
  }
  const Micros join = nearest == never ? Micros{0} : join_round_trips * nearest;
  return std::max(candidate_intervals * options().exchange_interval, std::min(join, join_timeout));
}

void Neighbours::mark_overdue(const Peer& candidate) {
  const auto overdue = std::ranges::count_if(
      uses_.peers.all(), [](const Peer& peer) { return peer.is(Standing::overdue); });
  if (static_cast<std::size_t>(overdue) >= overdue_max) return part(candidate, false);
  Peer& peer = uses_.peers.edit(candidate);
  peer.overlay.standing = Standing::overdue;
  peer.configured = false;
  if (!is_device()) history.tried[peer.name] = now();
  uses_.members.review_in(search_delay);
}

void Neighbours::give_up_overdue() {
  for (const Peer& peer : uses_.peers.all()) {
    if (!peer.is(Standing::overdue)) continue;
    const Micros left = peer.overlay.dialled_at + join_timeout - now();
    left > Micros{0} ? uses_.members.review_in(left) : part(peer, false);
  }
}

void Neighbours::ask(const Peer& candidate) {
  uses_.peers.edit(candidate).overlay.asked_at = std::min(candidate.overlay.asked_at, now());
  const bool may_heal_partition = uses_.members.life_of(candidate.name) != Life::alive;
  const bool is_urgent = may_heal_partition || candidate.overlay.is_urgent ||
                         history.refusals >= (overlay().leaf ? 1 : refusals_before_urgency);
  // A node that has left must not take the place of a member.
  const bool as_leaf = overlay().leaf || uses_.members.is_leaving;
  uses_.sender.send(
      candidate, transport::Neighbour{NeighbourStep::ask, is_urgent, as_leaf, overlay().endpoint});
}

void Neighbours::accept(const Peer& peer) {
  const bool was_overdue = peer.is(Standing::overdue);
  Peer& link = uses_.peers.edit(peer);
  if (peer.is_asked()) link.overlay.accepted_after = now() - std::min(peer.overlay.asked_at, now());
  link.overlay.standing = Standing::neighbour;
  link.configured = true;
  history.tried.erase(peer.name);
  if (peer.policy.trusted) history.refusals = history.seed_rounds = 0;
  if (is_device() || was_overdue) uses_.members.review_in(Micros{0});  // it may be one too many
  uses_.links.note_heard(peer);
  uses_.gossip.send_all(peer);
}

void Neighbours::part(const Peer& peer, bool tell) {
  if (tell && peer.incarnation != 0) turn_away(peer, NeighbourStep::part);
  if (is_dialable_neighbour(peer) && peer.policy.trusted) history.connected_refusals = 0;
  uses_.peers.edit(peer).overlay.standing = Standing::none;
  uses_.links.close(peer);
  if (peer.policy.dependent) return;
  if (!is_device()) history.tried[peer.name] = now();
  uses_.members.review_in(search_delay);
}

void Neighbours::on_unreachable(const Peer& peer) {
  if (!options().overlay) return;
  if (peer.policy.trusted) uses_.gossip.suspect(peer.name);
  part(peer, true);  // it may still receive, and can then look for another neighbour
}

void Neighbours::tell_parted(const Peer& peer) {
  Micros& parted_at = uses_.peers.edit(peer).overlay.parted_at;
  if (parted_at >= Micros{0} && now() - parted_at < uses_.peers.resend_after(peer)) return;
  parted_at = now();
  turn_away(peer, NeighbourStep::part);
}

// The message names other members, which may have room.
void Neighbours::turn_away(const Peer& peer, NeighbourStep step) {
  transport::Neighbour message{step};
  for (const Peer& other : uses_.peers.all()) {
    if (!peer.policy.is_within_cluster() || message.others.size() == transport::contacts_max) break;
    if (is_dialable_neighbour(other) && other.slot != peer.slot)
      message.others.push_back({other.name, other.overlay.endpoint});
  }
  uses_.sender.send(peer, std::move(message));
}

// ---- Messages; what an untrusted peer says about itself or others is ignored ----

void Neighbours::on_message(const Peer& peer, const transport::Neighbour& message) {
  if (!options().overlay) return;
  if (message.step == NeighbourStep::ask) return on_request(peer, message);
  if (message.step == NeighbourStep::accept)
    return peer.is(Standing::none) ? tell_parted(peer) : accept(peer);
  if (peer.policy.trusted) return on_refusal(peer, message);
  if (peer.is(message.step == NeighbourStep::part ? Standing::neighbour : Standing::candidate))
    part(peer, false);
}

bool Neighbours::has_room_for(const Peer& peer, const transport::Neighbour& message) {
  const MemberList& members = uses_.members;
  const bool is_neighbour = peer.is(Standing::neighbour);
  if (!peer.policy.trusted)
    return is_neighbour || is_device() || (!members.is_leaving && accepts_leaf(peer, true));
  if (overlay().leaf || members.is_leaving) return false;
  if (is_neighbour || members.is_stopping) return is_neighbour;
  if (message.leaf) return accepts_leaf(peer, message.urgent);
  if (count() < most()) return true;
  const Peer* displaced = message.urgent ? &draw() : nullptr;
  if (!displaced && uses_.rare.shares_one(peer.name)) displaced = uses_.rare.draw_spare_neighbour();
  if (displaced) part(*displaced, true);
  return displaced != nullptr;
}

void Neighbours::on_request(const Peer& peer, const transport::Neighbour& message) {
  if (!has_room_for(peer, message)) return turn_away(peer, NeighbourStep::refuse);
  if (peer.policy.trusted) {
    uses_.peers.edit(peer).facts.is_leaf = message.leaf;
    uses_.peers.edit(peer).overlay.endpoint = message.endpoint;
    uses_.peers.update_policy(peer);
  }
  uses_.sender.send(peer, transport::Neighbour{NeighbourStep::accept});
  accept(peer);
}

void Neighbours::on_refusal(const Peer& peer, const transport::Neighbour& message) {
  for (const auto& other : message.others) {
    if (history.referred.size() < referred_max) history.referred[other.name] = other.endpoint;
  }
  const bool is_refusal = message.step == NeighbourStep::refuse;
  if (is_refusal ? !peer.is_asked() : peer.is(Standing::none)) return;
  const bool is_isolated = count() == 0;
  if (is_isolated) ++history.refusals;
  part(peer, false);
  if (!is_refusal || is_isolated) return;
  const Micros pause = full_hub_intervals * options().exchange_interval;
  if (overlay().leaf) {
    history.tried[peer.name] += pause;
  } else {  // the peer stays available for the urgent requests that keep the overlay connected
    history.connected_refusals = std::min(history.connected_refusals + 1, connected_refusals_max);
    history.next_search = now() + pause;
  }
}

// ---- Leaves ----

bool Neighbours::accepts_leaf(const Peer& leaf, bool is_urgent) {
  const auto is_leaf = [](const Peer& peer) {
    return peer.is(Standing::neighbour) && peer.facts.is_leaf;
  };
  const std::size_t leaves =
      static_cast<std::size_t>(std::ranges::count_if(uses_.peers.all(), is_leaf)) +
      uses_.peers.connected_devices;
  if (leaves >= overlay().leaves_max) {
    refused_leaf_ = leaf.name;
    refused_leaf_at_ = now();
    if (limit("leaves_max", leaf_limit_reported_for)) {
      notice(Notice::Kind::rejected, "", leaf.name, leaf_limit_problem(context().now));
    }
    Micros& told_at = uses_.peers.edit(leaf).overlay.refused_at;
    if (told_at >= Micros{0} && now() - told_at < notice_interval) return false;
    told_at = now();
    uses_.sender.send_to_stranger(
        leaf.name, leaf.incarnation,
        transport::Reject{ErrorCode::limit_exceeded, "'" + options().name +
                                                         "' has reached its limit of " +
                                                         std::to_string(overlay().leaves_max) +
                                                         " leaves (overlay.leaves_max)"});
    return false;
  }
  if (is_urgent || leaves < leaves_before_referring) return true;
  // With many hubs, the seeds would otherwise serve every leaf. Each takes twice its share.
  const auto& members = uses_.members.entries;
  const auto known = static_cast<std::size_t>(std::ranges::count_if(
      members, [](const auto& member) { return MemberEntry(member.second).leaf; }));
  const std::size_t hubs = members.size() - known;
  return leaves * hubs <= 2 * std::max(known, leaves) * overlay().neighbours;
}

std::string Neighbours::leaf_limit_problem(Now at) const {
  if (refused_leaf_.empty() || at.monotonic - refused_leaf_at_ >= leaf_limit_reported_for)
    return "";
  return "refused the leaf '" + refused_leaf_ + "' because this node has reached its limit of " +
         std::to_string(overlay().leaves_max) + " leaves; raise overlay.leaves_max, or add a hub";
}

}  // namespace rejoin::node
