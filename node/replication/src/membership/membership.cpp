#include "membership/membership.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "catch_up/exchange.h"
#include "fleet/absences.h"
#include "garbage/census.h"
#include "garbage/collection.h"
#include "garbage/retirement.h"
#include "membership/interest.h"
#include "membership/member_entry.h"
#include "membership/neighbours.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "sending/sender.h"
#include "space/commits.h"
#include "space/own_ids.h"
#include "space/spaces.h"
#include "space/succession.h"
#include "time/timekeeper.h"

namespace rejoin::node {

namespace {
// Who the members are is read again so long after a change: many may join together.
constexpr Micros members_read_delay = std::chrono::milliseconds(50);
constexpr Micros members_read_delay_each = std::chrono::milliseconds(1);
// Those of processes that began anew, and of peers, stand beside each other until one is written
// over them; only then can their ids leave the clock.
constexpr std::size_t concurrent_entries_max = 2;
// Who finds its entry overwritten so often has a double, and writes it once in this time.
constexpr int overwritten_max = 3;
constexpr Micros contest_interval = std::chrono::minutes(1);
// A max_register beside the entries: the wall time until which members may not have shown.
constexpr char complete_from_name[] = "complete_from";
}  // namespace

bool Membership::is_alone() const {
  if (has_overlay()) {
    return !options().devices.empty() && options().peers.empty() && members_.size() == 1;
  }
  return std::ranges::all_of(names(), [&](const auto& member) { return member == options().name; });
}

bool Membership::is_member(const std::string& name) const {
  return members_.contains(options().name) && members_.contains(name);
}

std::set<std::string> Membership::lacking(std::string_view capability) const {
  std::set<std::string> found;
  if (is_device()) return found;  // a cluster with devices has no earlier release
  for (const std::string& name : names()) {
    if (!members_.contains(name)) found.insert(name);
  }
  for (const auto& [name, entry] : members_) {
    if (!MemberEntry(entry).has_space(capability)) found.insert(name);
  }
  found.erase(options().name);
  return found;
}

void Membership::on_add(const Peer& peer) {
  if (has_overlay()) peers_[peer].is_member = is_member(peer.name);
}

void Membership::greet(const Peer& peer) {
  if (has_overlay() || members_.contains(peer.name) || !uses_.spaces.find(members_space)) return;
  heard_.insert(peer.name);
  stale_ = true;
  read_members();
}

Status Membership::recall(const std::vector<std::string>& members) {
  SpaceReplica* space = uses_.spaces.find(members_space);
  if (!space)
    return make_error(ErrorCode::not_found, "the space is not open on this node", members_space);
  heard_.insert(members.begin(), members.end());
  const auto patience = std::chrono::ceil<std::chrono::milliseconds>(options().member_away_after);
  const std::uint64_t wall = context_.now.wall_millis;
  const std::uint64_t from =
      wall < set_clock_millis_min ? std::max(wall, context_.clock.last().millis()) : wall;
  const Value until(static_cast<std::int64_t>(from) + patience.count());
  const auto written =
      uses_.commits.transact(*space, options().name, "may not know all", [&](Transaction& t) {
        return t.root().reg(complete_from_name, Type::max_register).set(until);
      });
  if (!written.ok()) return written.error();
  stale_ = true;
  read_members();
  return {};
}

// ---- Who the members are ----

void Membership::changed() {
  stale_ = true;
  look_again(members_read_delay +
             members_read_delay_each * static_cast<std::int64_t>(members_.size()));
}

void Membership::tick() {
  if (due_ > now()) return;
  due_ = never;
  uses_.interest.review_rare_spaces();
  read_members();
  if (!has_overlay()) return;
  for (const Rumour& death : liveness_.confirm(now() - options().overlay->refute_within)) {
    spread(death, RecentEvents::from_here);
  }
  remove_the_dead();
  remove_the_stopped();
  uses_.absences.review();
  uses_.neighbours.tend();
  const Micros suspicion = liveness_.oldest_suspicion();
  if (suspicion != never) {
    look_again(std::max(Micros{1}, suspicion + options().overlay->refute_within - now()));
  }
}

void Membership::read_members() {
  const SpaceReplica* space = uses_.spaces.find(members_space);
  if (!space || !std::exchange(stale_, false)) return;
  const MapView root = space->document.root();
  const std::vector<Child> children = root.children();
  Entries members;
  members.reserve(children.size());
  for (const Child& child : children) {
    if (child.type != Type::reg || !transport::is_valid_name(child.name)) continue;
    if (is_device() && child.name != options().name) continue;  // from when it was a member
    const std::optional<Value> entry = root.reg(child.name).get();
    if (!entry || !entry->is_string()) continue;
    members.emplace_hint(members.end(), child.name, entry->as_string());
  }
  const auto former = std::exchange(members_, std::move(members));
  enter_self();
  std::erase_if(heard_,
                [&](const auto& name) { return members_.contains(name) || enter(name, ""); });
  read_patience(space->document.root());
  device_patience_ = options().devices.empty() ? Micros{0} : options().member_away_after;
  for (const auto& [name, entry] : members_) {
    device_patience_ = std::max<Micros>(device_patience_, MemberEntry(entry).device_patience());
  }
  uses_.interest.carry_what_members_have();

  std::vector<std::string> names;
  names.reserve(members_.size() + heard_.size());
  std::ranges::merge(std::views::keys(members_), heard_, std::back_inserter(names));
  if (!is_listed_ && names != options().members) take_up(std::move(names));
  for (const Peer& peer : uses_.peers.all()) {
    if (!former.contains(peer.name) || members_.contains(peer.name) || is_device()) continue;
    uses_.peers.stop_counting(peer);
    if (has_overlay() && uses_.neighbours.standing(peer) == Standing::neighbour) {
      uses_.neighbours.part(peer, true);
    }
  }
}

// A wall clock that was far ahead holds nothing up for longer than a right one would.
void Membership::read_patience(const MapView& root) {
  const std::optional<Value> until = root.reg(complete_from_name, Type::max_register).get();
  const auto wall = static_cast<std::int64_t>(uses_.timekeeper.update().millis());
  if (is_listed_ || !until || !until->is_integer() || until->as_integer() <= wall) return;
  if (std::exchange(patient_until_, until->as_integer()) == until->as_integer()) return;
  using std::chrono::milliseconds;
  complete_from_ = now() + std::min(milliseconds(until->as_integer() - wall),
                                    std::chrono::ceil<milliseconds>(options().member_away_after));
}

void Membership::take_up(std::vector<std::string> names) {
  context_.options.members = std::move(names);
  liveness_.set_members(options().members);
  uses_.census.members_changed();
  if (has_overlay()) tell_members_apart();
  uses_.succession.look_again();
  for (const auto& open : uses_.spaces.all()) {
    uses_.own_ids.review(*open);
    uses_.collection.look_soon(*open);
    uses_.retirement.look_soon(*open);
  }
}

// Together with the view, so that whatever was said under one was said before anybody outside of it
// could hear of a space, or be heard.
void Membership::tell_members_apart() {
  for (const Peer& peer : uses_.peers.all()) {
    const bool is_one = is_member(peer.name);
    if (std::exchange(peers_[peer].is_member, is_one) == is_one) continue;
    if (!is_one) {
      uses_.peers.forget(peer);
      for (const auto& space : uses_.spaces.all()) space->waiting.drop_from(peer.slot);
      continue;
    }
    uses_.exchange.doubt_all(peer);
    if (peer.incarnation == 0) continue;
    for (const auto& space : uses_.spaces.all()) {
      uses_.holdings.expect_takeover(*space, peer);
    }
    if (peer.alive) uses_.exchange.send_summary(peer);
  }
}

// The space may come to lack this node: it is new, or was taken out while it was away.
void Membership::enter_self() {
  // Where all talk with all, nobody need be found.
  std::vector<std::string> listed =
      has_full_mesh() ? std::vector<std::string>() : uses_.interest.rare_spaces();
  if (options().protocol_level >= transport::ProtocolLevel::sorted_sets) listed.emplace_back(MemberEntry::deleting_capability);
  if (is_rebasing_leaf()) listed.emplace_back(MemberEntry::rebasing_capability);
  if (!options().devices.empty()) {
    const auto patience = std::chrono::ceil<std::chrono::milliseconds>(options().member_away_after);
    listed.push_back(std::string(MemberEntry::hub_capability) + std::to_string(patience.count()));
  }
  if (stopping_) {
    const auto after = std::chrono::ceil<std::chrono::milliseconds>(options().overlay->leave_after);
    listed.push_back(std::string(MemberEntry::stop_mark) + std::to_string(after.count()));
  }
  const std::string& name = options().name;
  const std::string entry =
      MemberEntry::encode(options().overlay.value_or(OverlayOptions()), listed);
  const auto found = members_.find(name);
  if (leaving_ || (found != members_.end() && is_name_contested(found->second))) return;
  const bool is_there = found != members_.end() && found->second == entry;
  const MapView root = uses_.spaces.find(members_space)->document.root();
  if (!is_there || root.reg(name).siblings().size() > concurrent_entries_max) enter(name, entry);
}

bool Membership::announce_stop() {
  if (!std::exchange(stopping_, true)) stale_ = true;
  read_members();
  const auto own = members_.find(options().name);
  return leaving_ || (own != members_.end() && MemberEntry(own->second).leave_after().count() > 0);
}

// Two that overwrote each other's entry at once would never stop.
bool Membership::is_name_contested(std::string_view entry) {
  const std::string other(MemberEntry(entry).endpoint);
  if (other == (has_overlay() ? options().overlay->endpoint : "")) return false;
  overwritten_ = std::min(overwritten_ + 1, overwritten_max + 1);
  if (overwritten_ <= overwritten_max) return false;
  if (!limit("contested", contest_interval)) {
    stale_ = true;
    look_again(contest_interval);
    return true;
  }
  notice(Notice::Kind::name_doubled, "", options().name,
         "the node at " + (other.empty() ? "another address" : other) +
             " has the same name as this node; stop one of them, or rename it");
  return false;
}

bool Membership::enter(const std::string& name, const std::string& entry) {
  const auto written =
      uses_.commits.transact(*uses_.spaces.find(members_space), options().name, "joins",
                             [&](Transaction& t) { return t.root().reg(name).set(Value(entry)); });
  if (written.ok()) {
    members_[name] = entry;
  } else {  // the disk is slow, say
    stale_ = true;
    look_again(options().exchange_interval);
  }
  return written.ok();
}

Status Membership::remove(const std::string& member, const std::string& author) {
  SpaceReplica* space = uses_.spaces.find(members_space);
  const bool was_absent = uses_.absences.forget(member, author);
  if (!space || !space->document.root().contains(member, Type::reg)) {
    if (was_absent) return {};
    return make_error(ErrorCode::not_found, "this cluster has no such member", member);
  }
  const bool is_self = member == options().name;
  const auto written = uses_.commits.transact(
      *space, author, is_self ? "leaves" : "is taken out", [&](Transaction& t) {
        if (Status gone = Succession::remove_claims(t, member); !gone) return gone;
        return t.root().remove(member, Type::reg);
      });
  if (!written.ok()) return written.error();
  if (is_self) leaving_ = true;
  if (!has_overlay()) read_members();  // who asks next sees it
  return {};
}

// Each sees to those whose names come before its own, up to one that is alive.
void Membership::remove_the_dead() {
  const Micros patience = options().overlay->remove_dead_after;
  auto member = members_.find(options().name);
  if (patience <= Micros{0} || member == members_.end()) return;
  const Micros together_since = uses_.peers.together_since();
  if (together_since == never || 2 * missed().size() >= members_.size()) outnumbered_at_ = now();
  for (;;) {
    member = std::prev(member == members_.begin() ? members_.end() : member);
    if (life_of(member->first) != Life::dead) return;
    const Micros due = patience + std::max({liveness_.since(member->first), outnumbered_at_,
                                            std::min(together_since, now())});
    if (due > now()) {
      look_again(due - now());
    } else if (!remove(member->first, options().name).ok()) {
      look_again(options().exchange_interval);
    }
  }
}

bool Membership::is_first_running() const {
  const auto first = std::ranges::find_if(members_, [&](const auto& member) {
    const MemberEntry entry(member.second);
    return !entry.leaf && entry.leave_after().count() == 0 && life_of(member.first) != Life::dead;
  });
  return first != members_.end() && first->first == options().name;
}

// These have asked for it, so no majority is needed.
void Membership::remove_the_stopped() {
  if (!is_first_running()) return;
  for (const std::string& name : missed()) {
    const auto member = members_.find(name);
    if (member == members_.end() || life_of(name) != Life::dead) continue;
    const Micros patience = MemberEntry(member->second).leave_after();
    if (patience == Micros{0}) continue;
    if (const Micros due = liveness_.since(name) + patience; due > now()) {
      look_again(due - now());
    } else if (!remove(name, options().name).ok()) {
      look_again(options().exchange_interval);
    }
  }
}

// ---- Who is alive ----

void Membership::suspect(const std::string& member) {
  spread(liveness_.suspect(member, now()), RecentEvents::from_here);
}

// A member that is only slow refutes the suspicion, and both rumours reach all members. To bound
// that cost, only one node suspects, and it does so once per member_away_after.
void Membership::suspect_unwatched(const std::vector<std::string>& members) {
  if (!is_first_running()) return;
  std::erase_if(spared_until_, [&](const auto& member) { return member.second <= now(); });
  for (const std::string& name : members) {
    const Peer* peer = uses_.peers.find(name);
    if ((peer != nullptr && peer->alive) || life_of(name) != Life::alive) continue;
    if (spared_until_.try_emplace(name, now() + options().member_away_after).second) suspect(name);
  }
}

void Membership::spread(const std::optional<Rumour>& rumour, std::uint32_t from) {
  if (!rumour) return;
  news_.emplace_back(*rumour, from);
  look_again(options().overlay->refute_within);
  if (rumour->member == options().name) return;
  constexpr Notice::Kind kinds[] = {Notice::Kind::member_alive, Notice::Kind::member_suspected,
                                    Notice::Kind::member_dead};
  notice(kinds[static_cast<int>(rumour->life)], "", rumour->member, "");
}

void Membership::on_rumours(const Peer& peer, const transport::Rumours& message) {
  if (!has_overlay()) return;
  for (const Rumour& rumour : message.rumours) spread(liveness_.hear(rumour, now()), peer.slot);
}

void Membership::tell_news() {
  const auto news = std::exchange(news_, {});
  if (news.empty() || is_device()) return;
  for (const Peer& peer : uses_.peers.all()) {
    if (!peer.alive || uses_.neighbours.standing(peer) != Standing::neighbour) continue;
    transport::Rumours rumours;
    for (const auto& [rumour, from] : news) {
      // A refutation goes to those as well from whom the rumour came.
      if (from == peer.slot && rumour.member != options().name) continue;
      rumours.rumours.push_back(rumour);
      if (rumours.rumours.size() < transport::rumours_max) continue;
      uses_.sender.send(peer, std::exchange(rumours, {}), 0);
    }
    if (!rumours.rumours.empty()) uses_.sender.send(peer, std::move(rumours), 0);
  }
}

void Membership::tell_beliefs(const Peer& peer) {
  if (peer.is_device || is_device()) return;
  const std::uint64_t beliefs = this->beliefs();
  State& state = peers_[peer];
  const bool told = state.beliefs_told == beliefs && state.told_at >= Micros{0} &&
                    now() - state.told_at < options().exchange_interval;
  if (told || beliefs == 0) return;
  state.beliefs_told = beliefs;
  state.told_at = now();
  transport::Rumours rumours;
  for (const Rumour& rumour : liveness_.all()) {
    rumours.rumours.push_back(rumour);
    if (rumours.rumours.size() == transport::rumours_max) {
      uses_.sender.send(peer, std::exchange(rumours, {}), 0);
    }
  }
  if (!rumours.rumours.empty()) uses_.sender.send(peer, std::move(rumours), 0);
}

}  // namespace rejoin::node
