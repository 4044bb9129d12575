#include "membership/neighbours.h"

#include <algorithm>

#include "catch_up/exchange.h"
#include "fleet/devices.h"
#include "fleet/uplink.h"
#include "membership/interest.h"
#include "membership/member_entry.h"
#include "membership/membership.h"
#include "peers/peers.h"
#include "rejoin/crdt/assert.h"
#include "sending/sender.h"

namespace rejoin::node {

namespace {

// Each node asks for as many as it wants, so that it has twice as many on average: there must be
// room for those who come.
constexpr std::size_t neighbours_factor_max = 3;
constexpr Micros tend_delay = std::chrono::milliseconds(20);
// How long a candidate may take to answer, and how long until the same one is asked again.
constexpr int candidate_intervals = 2;
// How often one that is believed dead is asked whether it is, in exchange intervals.
constexpr int probe_intervals = 10;
// Who was refused so often in a row asks urgently.
constexpr int refusals_max = 8;
constexpr std::size_t referred_max = 64;
constexpr std::size_t referred_at_once = 4;
// A hub accepts this many leaves before it starts referring them to other hubs.
constexpr std::size_t leaves_before_referring = 32;
// A node that has a neighbour waits this many exchange intervals before it asks full nodes again.
constexpr int full_hub_intervals = 60;
// After this many refusals, a non-leaf node assumes that all others are full.
constexpr int connected_refusals_max = 32;
// Longer than a refused leaf waits between attempts.
constexpr Micros leaf_limit_reported_for = std::chrono::minutes(2);

}  // namespace

std::size_t Neighbours::wanted() const {
  const bool wants_all = uses_.membership.has_full_mesh() && !options().overlay->leaf;
  std::size_t others = 0;
  for (const auto& [name, entry] : uses_.membership.entries()) {
    if (!wants_all && others == options().overlay->neighbours) break;
    others += name != options().name && !MemberEntry(entry).leaf ? 1 : 0;
  }
  return others;
}

std::size_t Neighbours::most() const {
  return std::max(wanted(), neighbours_factor_max * options().overlay->neighbours);
}

std::size_t Neighbours::count(bool leaves, bool candidates) const {
  return static_cast<std::size_t>(std::ranges::count_if(uses_.peers.all(), [&](const Peer& peer) {
    const Standing standing = this->standing(peer);
    return is_leaf(peer) == leaves &&
           (standing == Standing::neighbour || (candidates && standing == Standing::candidate));
  }));
}

// One that is no leaf; there must be one.
const Peer& Neighbours::draw() const {
  std::vector<const Peer*> all;
  for (const Peer& peer : uses_.peers.all()) {
    if (standing(peer) == Standing::neighbour && !is_leaf(peer)) all.push_back(&peer);
  }
  REJOIN_ASSERT(!all.empty());
  return *all[context_.random.below(all.size())];
}

// ---- Seeking ----

void Neighbours::tend() {
  if (is_device()) return uses_.uplink.tend();
  for (const Peer& peer : uses_.peers.all()) {
    if (standing(peer) != Standing::candidate) continue;
    const Micros answer_by =
        peers_[peer].candidate_since + candidate_intervals * options().exchange_interval;
    if (answer_by <= now()) {
      // Those who watched it may have died with it.
      if (peer.incarnation == 0) uses_.membership.suspect(peer.name);
      part(peer, false);
    } else {
      uses_.membership.look_again(answer_by - now());
    }
  }
  while (count(false, false) > most()) part(draw(), true);
  seek();
}

bool Neighbours::is_free(const std::string& name, std::string_view entry) const {
  const Peer* peer = uses_.peers.find(name);
  return (!peer || standing(*peer) == Standing::none) && name != options().name &&
         !MemberEntry(entry).leaf && !tried_.contains(name);
}

std::vector<std::string> Neighbours::list_alive() const {
  std::vector<std::string> alive;
  for (const auto& [name, entry] : uses_.membership.entries()) {
    if (is_free(name, entry) && uses_.membership.life_of(name) == Life::alive)
      alive.push_back(name);
  }
  return alive;
}

std::vector<std::string> Neighbours::list_dead() const {
  const auto& members = uses_.membership.entries();
  std::vector<std::string> dead = uses_.membership.missed();
  std::erase_if(dead, [&](const std::string& name) { return !is_free(name, members.at(name)); });
  // Who does not know them has not found the others yet, or others than they have.
  for (const std::string& seed : options().peers) {
    if (!members.contains(seed)) dead.push_back(seed);
  }
  return dead;
}

// Of many members only some ask after each that is dead. Peers may be known to this node alone.
bool Neighbours::is_our_turn(const std::vector<std::string>& dead) {
  const auto& members = uses_.membership.entries();
  const std::size_t asking = mesh_members_max * dead.size();
  return asking >= members.size() || !members.contains(dead.back()) ||
         context_.random.below(members.size()) < asking;
}

void Neighbours::seek() {
  Membership& membership = uses_.membership;
  if (membership.is_leaving()) return;
  const Micros pause = candidate_intervals * options().exchange_interval;
  const bool is_isolated = count(false, false) == 0;
  std::erase_if(tried_, [&](const auto& entry) {
    const bool is_postponed = entry.second > now();
    if (now() - entry.second < pause && !(is_postponed && is_isolated)) return false;
    // Not before what it was told last has left.
    const Peer* peer = uses_.peers.find(entry.first);
    if (!peer || standing(*peer) == Standing::none) dials_.push_back(Dial{entry.first, "", true});
    return true;
  });
  const std::vector<std::string> dead = list_dead();
  const auto endpoint_of = [&](const std::string& name) {  // empty where nobody said one
    const auto member = membership.entries().find(name);
    return std::string(member == membership.entries().end() ? ""
                                                            : MemberEntry(member->second).endpoint);
  };
  const std::size_t wanted = this->wanted();
  std::size_t have = count(false, true);
  std::vector<std::string> alive;
  if (have < wanted || !uses_.interest.rare_spaces().empty()) alive = list_alive();
  const bool is_backing_off = connected_refusals_ == connected_refusals_max && next_search_ > now();
  for (; have < wanted && !alive.empty() && !is_backing_off; ++have) {
    const std::size_t drawn = context_.random.below(alive.size());
    make_candidate(alive[drawn], endpoint_of(alive[drawn]));
    alive.erase(alive.begin() + static_cast<std::ptrdiff_t>(drawn));
  }
  while (const std::optional<std::string> carrier = uses_.interest.draw_carrier(alive)) {
    make_candidate(*carrier, endpoint_of(*carrier));
    std::erase(alive, *carrier);
  }
  seek_referred(have, wanted);
  if (count(false, false) >= wanted) seek_earlier_name();
  if (count(false, true) == 0 && next_seeds_ <= now()) {
    for (const std::string& seed : options().peers) {
      if (seed != options().name) make_candidate(seed, "");
    }
    // Many may want to join at once.
    const Micros longest = pause * (2 << std::min(seed_rounds_++, 4));
    next_seeds_ = now() + pause + Micros(context_.random.below(longest.count()));
  }
  if (next_probe_ <= now()) {
    next_probe_ = now() + probe_intervals * options().exchange_interval +
                  Micros(context_.random.below(options().exchange_interval.count() + 1));
    // It may be another part of a cluster that was cut in two.
    if (!dead.empty() && is_our_turn(dead)) {
      const std::string& drawn = dead[context_.random.below(dead.size())];
      make_candidate(drawn, endpoint_of(drawn));
    }
  }
  if (!dead.empty()) membership.look_again(next_probe_ - now());
  const bool goes_on = count(false, false) < wanted || membership.entries().size() <= 1;
  if (goes_on || !tried_.empty()) membership.look_again(pause);
}

// Members that have enough neighbours among themselves may be an island, and never learn of it.
// There is none where each has a neighbour whose name comes before its own: all ways lead to the
// first.
void Neighbours::seek_earlier_name() {
  const std::string& own = options().name;
  const bool has_one = std::ranges::any_of(uses_.peers.all(), [&](const Peer& peer) {
    return standing(peer) != Standing::none && !is_leaf(peer) && peer.name < own;
  });
  if (has_one || options().overlay->leaf) return;
  const std::vector<std::string> alive = list_alive();
  const auto earlier =
      static_cast<std::size_t>(std::ranges::lower_bound(alive, own) - alive.begin());
  if (earlier == 0) return;
  const std::string& drawn = alive[context_.random.below(earlier)];
  make_candidate(drawn, std::string(MemberEntry(uses_.membership.entries().at(drawn)).endpoint));
  peers_[*uses_.peers.find(drawn)].urgent = true;
}

void Neighbours::seek_referred(std::size_t have, std::size_t wanted) {
  while (have < wanted + 1 && have < referred_at_once && !referred_.empty()) {
    auto drawn = referred_.begin();
    std::advance(drawn, static_cast<std::ptrdiff_t>(context_.random.below(referred_.size())));
    const auto [name, endpoint] = *drawn;
    referred_.erase(drawn);
    if (name == options().name || uses_.membership.entries().contains(name) ||
        tried_.contains(name)) {
      continue;
    }
    make_candidate(name, endpoint);
    ++have;
  }
}

// It may belong to an island that this node's neighbours do not know, so it is asked urgently.
void Neighbours::discovered(const std::string& name) {
  const Membership& membership = uses_.membership;
  const Peer* peer = uses_.peers.find(name);
  const bool is_alive =
      membership.entries().contains(name) && membership.life_of(name) == Life::alive;
  if (name == options().name || is_alive || (peer && standing(*peer) != Standing::none) ||
      membership.is_leaving() || membership.is_stopping() ||
      count(false, true) - count(false, false) >= referred_at_once + membership.missed().size()) {
    return;
  }
  make_candidate(name, "");
  peers_[*uses_.peers.find(name)].urgent = true;
}

void Neighbours::seek_staying() {
  if (count(false, true) - count(false, false) >= referred_at_once) return;
  const auto& members = uses_.membership.entries();
  std::vector<std::string> alive = list_alive();
  std::erase_if(alive, [&](const std::string& name) {
    return MemberEntry(members.at(name)).leave_after().count() > 0;
  });
  if (alive.empty()) return;
  const std::string& drawn = alive[context_.random.below(alive.size())];
  make_candidate(drawn, std::string(MemberEntry(members.at(drawn)).endpoint));
  peers_[*uses_.peers.find(drawn)].urgent = true;
}

void Neighbours::make_candidate(const std::string& name, const std::string& endpoint) {
  const Peer* known = uses_.peers.find(name);
  const Peer& peer = known ? *known : uses_.peers.add(name, false);
  State& state = peers_[peer];
  if (state.standing != Standing::none) return;
  state.standing = Standing::candidate;
  uses_.peers.set_configured(peer, true);
  state.leaf = state.urgent = false;
  state.endpoint = endpoint;
  state.candidate_since = now();
  uses_.exchange.meet(peer);
  dials_.push_back(Dial{name, endpoint, false});
  uses_.membership.look_again(candidate_intervals * options().exchange_interval);
}

// ---- Asking, taking, parting ----

void Neighbours::ask(const Peer& peer) {
  const bool is_other_part = uses_.membership.life_of(peer.name) != Life::alive;
  uses_.sender.send(
      peer,
      transport::Neighbour{transport::Neighbour::Step::ask,
                           is_other_part || peers_[peer].urgent ||
                               refusals_ >= (options().overlay->leaf ? 1 : refusals_max),
                           options().overlay->leaf, options().overlay->endpoint},
      0);
}

void Neighbours::on_neighbour(const Peer& peer, const transport::Neighbour& message) {
  using Step = transport::Neighbour::Step;
  if (!options().overlay) return;
  if (peer.is_device) return on_device(peer, message.step);
  State& state = peers_[peer];
  switch (message.step) {
    case Step::ask: {
      bool room = !options().overlay->leaf && !uses_.membership.is_leaving() &&
                  (!uses_.membership.is_stopping() || state.standing == Standing::neighbour);
      if (room && state.standing != Standing::neighbour) {
        room = message.leaf ? accepts_leaf(peer, message.urgent) : count(false, false) < most();
        if (!room && !message.leaf) {
          const Peer* spared = message.urgent ? &draw() : uses_.interest.spared_for_carrier(peer);
          if (spared) part(*spared, true);
          room = spared != nullptr;
        }
      }
      if (!room) return turn_away(peer, Step::refuse);
      state.leaf = message.leaf;
      state.endpoint = message.endpoint;
      uses_.sender.send(peer, transport::Neighbour{Step::accept}, 0);
      return become(peer);
    }
    case Step::accept:
      if (state.standing == Standing::none) return tell_parted(peer);
      return become(peer);
    case Step::refuse:
    case Step::part: {
      for (const auto& other : message.others) {
        if (referred_.size() >= referred_max) break;
        referred_[other.name] = other.endpoint;
      }
      if (message.step == Step::refuse && state.standing != Standing::candidate) return;
      if (state.standing == Standing::none) return;
      const bool is_isolated = count(false, false) == 0;
      if (is_isolated) ++refusals_;
      part(peer, false);
      if (message.step == Step::refuse && !is_isolated) back_off(peer);
    }
  }
}

void Neighbours::back_off(const Peer& refusing) {
  const Micros pause = full_hub_intervals * options().exchange_interval;
  if (options().overlay->leaf) {
    tried_[refusing.name] += pause;
    return;
  }
  // The peer stays available for the urgent requests that keep the overlay connected.
  connected_refusals_ = std::min(connected_refusals_ + 1, connected_refusals_max);
  next_search_ = now() + pause;
}

// Nothing that a device says of itself or of others counts.
void Neighbours::on_device(const Peer& peer, transport::Neighbour::Step step) {
  using Step = transport::Neighbour::Step;
  const Standing now_is = standing(peer);
  if (step == Step::ask) {
    const bool has_room = now_is == Standing::neighbour || is_device() ||
                          (!uses_.membership.is_leaving() && accepts_leaf(peer, true));
    if (!has_room) return turn_away(peer, Step::refuse);
    uses_.sender.send(peer, transport::Neighbour{Step::accept}, 0);
    become(peer);
  } else if (step == Step::accept) {
    now_is == Standing::none ? tell_parted(peer) : become(peer);
  } else if (now_is == (step == Step::part ? Standing::neighbour : Standing::candidate)) {
    part(peer, false);
  }
}

bool Neighbours::accepts_leaf(const Peer& leaf, bool is_urgent) {
  const OverlayOptions& overlay = *options().overlay;
  const std::size_t leaves = count(true, false) + uses_.devices.connected();
  if (leaves >= overlay.leaves_max) {
    refused_leaf_ = leaf.name;
    refused_leaf_at_ = now();
    if (limit("leaves_max", leaf_limit_reported_for)) {
      notice(Notice::Kind::rejected, "", leaf.name, leaf_limit_problem(context_.now));
    }
    Micros& told_at = peers_[leaf].refused_at;
    if (told_at >= Micros{0} && now() - told_at < notice_interval) return false;
    told_at = now();
    uses_.sender.send_to_stranger(
        leaf.name, leaf.incarnation,
        transport::Reject{ErrorCode::limit_exceeded,
                          "'" + options().name + "' has reached its limit of " +
                              std::to_string(overlay.leaves_max) + " leaves (overlay.leaves_max)"});
    return false;
  }
  if (is_urgent || leaves < leaves_before_referring) return true;
  // With many hubs, the seeds would otherwise serve every leaf. Each takes twice its share.
  const auto& members = uses_.membership.entries();
  const auto known = static_cast<std::size_t>(std::ranges::count_if(
      members, [](const auto& member) { return MemberEntry(member.second).leaf; }));
  const std::size_t hubs = members.size() - known;
  return leaves * hubs <= 2 * std::max(known, leaves) * overlay.neighbours;
}

std::string Neighbours::leaf_limit_problem(Now at) const {
  if (refused_leaf_.empty() || at.monotonic - refused_leaf_at_ >= leaf_limit_reported_for)
    return "";
  return "refused the leaf '" + refused_leaf_ + "' because this node has reached its limit of " +
         std::to_string(options().overlay->leaves_max) +
         " leaves; raise overlay.leaves_max, or add a hub";
}

void Neighbours::copy_standing(const Peer& from, const Peer& to) {
  if (!options().overlay || standing(from) != Standing::neighbour) return;
  peers_[to] = State(peers_[from]);
}

void Neighbours::become(const Peer& peer) {
  peers_[peer].standing = Standing::neighbour;
  uses_.peers.set_configured(peer, true);
  tried_.erase(peer.name);
  if (!peer.is_device) refusals_ = seed_rounds_ = 0;
  if (is_device()) uses_.membership.look_again(Micros{0});
  uses_.peers.heard(peer);
  uses_.membership.tell_beliefs(peer);
}

void Neighbours::part(const Peer& peer, bool tell) {
  if (tell && peer.incarnation != 0) turn_away(peer, transport::Neighbour::Step::part);
  if (standing(peer) == Standing::neighbour && !is_leaf(peer) && !peer.is_device) {
    connected_refusals_ = 0;
  }
  peers_[peer].standing = Standing::none;
  uses_.exchange.stop(peer);
  uses_.peers.leave(peer);
  if (peer.is_device && !is_device()) return;
  if (!is_device()) tried_[peer.name] = now();
  uses_.membership.look_again(tend_delay);
}

void Neighbours::tell_parted(const Peer& peer) {
  State& state = peers_[peer];
  if (state.parted_at >= Micros{0} && now() - state.parted_at < uses_.peers.resend_after(peer)) {
    return;
  }
  state.parted_at = now();
  turn_away(peer, transport::Neighbour::Step::part);
}

// It is told of others, of whom some may have room.
void Neighbours::turn_away(const Peer& peer, transport::Neighbour::Step step) {
  transport::Neighbour message{step};
  for (const Peer& other : uses_.peers.all()) {
    const bool is_known = standing(other) == Standing::neighbour && !is_leaf(other);
    if (peer.is_device || is_device()) break;
    if (is_known && other.slot != peer.slot && message.others.size() < transport::contacts_max) {
      message.others.push_back({other.name, peers_[other].endpoint});
    }
  }
  uses_.sender.send(peer, std::move(message), 0);
}

void Neighbours::lost(const Peer& peer) {
  if (!options().overlay) return;
  uses_.membership.suspect(peer.name);
  part(peer, true);  // it may hear us, and look for somebody whom it hears
}

}  // namespace rejoin::node
