#include "membership/membership.h"

#include <algorithm>
#include <utility>

#include "membership/member_entry.h"
#include "parts.h"

namespace rejoin::node {

namespace {
// Who the members are is read again so long after a change: many may join together.
constexpr Micros members_read_delay = std::chrono::milliseconds(50);
constexpr Micros members_read_delay_each = std::chrono::milliseconds(1);
}  // namespace

bool Membership::is_alone() const {
  if (is_dynamic()) return false;
  return std::ranges::all_of(names(), [&](const auto& member) { return member == options().name; });
}

bool Membership::is_member(const std::string& name) const {
  return members_.contains(options().name) && members_.contains(name);
}

void Membership::meet(const Peer& peer) {
  if (is_dynamic()) peers_[peer].is_member = is_member(peer.name);
}

// ---- Who the members are ----

void Membership::changed() {
  stale_ = true;
  look_again(members_read_delay +
             members_read_delay_each * static_cast<std::int64_t>(members_.size()));
}

void Membership::tick() {
  if (!is_dynamic() || due_ > now()) return;
  due_ = never;
  parts_.interest.review_rare_spaces();
  read_members();
  for (const Rumour& death : liveness_.confirm(now() - options().overlay->refute_within)) {
    spread(death, RecentEvents::from_here);
  }
  parts_.neighbours.tend();
  const Micros suspicion = liveness_.oldest_suspicion();
  if (suspicion != never) {
    look_again(std::max(Micros{1}, suspicion + options().overlay->refute_within - now()));
  }
}

void Membership::read_members() {
  const SpaceReplica* space = parts_.spaces.find(members_space);
  if (!space || !std::exchange(stale_, false)) return;
  const MapView root = space->document.root();
  std::map<std::string, std::string, std::less<>> members;
  for (const Child& child : root.children()) {
    if (child.type != Type::reg || !transport::is_valid_name(child.name)) continue;
    const std::optional<Value> entry = root.reg(child.name).get();
    if (!entry || !entry->is_string()) continue;
    members.emplace(child.name, entry->as_string());
  }
  const auto former = std::exchange(members_, std::move(members));
  enter_self();
  parts_.interest.carry_what_members_have();

  std::vector<std::string> names;
  for (const auto& [name, member] : members_) names.push_back(name);
  if (names == options().members) return;
  context_.options.members = names;
  liveness_.set_members(names);
  parts_.peers.refresh_view();
  parts_.census.members_changed();
  tell_members_apart();
  for (const Peer& peer : parts_.peers.all()) {
    const bool was_taken_out = former.contains(peer.name) && !members_.contains(peer.name);
    if (was_taken_out && parts_.neighbours.standing(peer) == Standing::neighbour) {
      parts_.neighbours.part(peer, true);
    }
  }
  for (const auto& open : parts_.spaces.all()) {
    parts_.own_ids.review(*open);
    parts_.collection.look_soon(*open);
  }
}

// Together with the view, so that whatever was said under one was said before anybody outside of it
// could hear of a space, or be heard.
void Membership::tell_members_apart() {
  for (const Peer& peer : parts_.peers.all()) {
    const bool is_one = is_member(peer.name);
    if (std::exchange(peers_[peer].is_member, is_one) == is_one) continue;
    if (!is_one) {
      parts_.peers.forget(peer);
      for (const auto& space : parts_.spaces.all()) space->waiting.drop_from(peer.slot);
      continue;
    }
    parts_.exchange.doubt_all(peer);
    if (peer.incarnation == 0) continue;
    for (const auto& space : parts_.spaces.all()) {
      if (space->name != members_space) parts_.holdings.expect_takeover(*space, peer);
    }
    if (peer.alive) parts_.exchange.send_summary(peer);
  }
}

// The space may come to lack this node: it is new, or was taken out while it was away.
void Membership::enter_self() {
  // Where all talk with all, nobody need be found.
  const std::vector<std::string> rare =
      has_full_mesh() ? std::vector<std::string>() : parts_.interest.rare_spaces();
  const std::string entry = MemberEntry::encode(*options().overlay, rare);
  const auto found = members_.find(options().name);
  const bool is_there = found != members_.end() && found->second == entry;
  if (is_there || leaving_) return;
  const auto written = parts_.transact(
      *parts_.spaces.find(members_space), options().name, "joins",
      [&](Transaction& t) { return t.root().reg(options().name).set(Value(entry)); });
  if (!written.ok()) {  // the disk is slow, say
    stale_ = true;
    return look_again(options().exchange_interval);
  }
  members_[options().name] = entry;
}

Status Membership::remove(const std::string& member, const std::string& author) {
  SpaceReplica* space = is_dynamic() ? parts_.spaces.find(members_space) : nullptr;
  if (!space || !space->document.root().contains(member, Type::reg)) {
    return make_error(ErrorCode::not_found, "this cluster has no such member", member);
  }
  const bool is_self = member == options().name;
  const auto written =
      parts_.transact(*space, author, is_self ? "leaves" : "is taken out",
                      [&](Transaction& t) { return t.root().remove(member, Type::reg); });
  if (!written.ok()) return written.error();
  if (is_self) leaving_ = true;
  return {};
}

// ---- Who is alive ----

void Membership::suspect(const Peer& peer) {
  spread(liveness_.suspect(peer.name, now()), RecentEvents::from_here);
}

void Membership::spread(const std::optional<Rumour>& rumour, std::uint32_t from) {
  if (!rumour) return;
  news_.emplace_back(*rumour, from);
  if (rumour->life != Life::alive) look_again(options().overlay->refute_within);
  if (rumour->member == options().name) return;
  constexpr Notice::Kind kinds[] = {Notice::Kind::member_alive, Notice::Kind::member_suspected,
                                    Notice::Kind::member_dead};
  notice(kinds[static_cast<int>(rumour->life)], "", rumour->member, "");
}

void Membership::on_rumours(const Peer& peer, const transport::Rumours& message) {
  if (!is_dynamic()) return;
  for (const Rumour& rumour : message.rumours) spread(liveness_.hear(rumour, now()), peer.slot);
}

void Membership::tell_news() {
  const auto news = std::exchange(news_, {});
  if (news.empty()) return;
  for (const Peer& peer : parts_.peers.all()) {
    if (!peer.alive || parts_.neighbours.standing(peer) != Standing::neighbour) continue;
    transport::Rumours rumours;
    for (const auto& [rumour, from] : news) {
      // A refutation goes to those as well from whom the rumour came.
      if (from == peer.slot && rumour.member != options().name) continue;
      rumours.rumours.push_back(rumour);
      if (rumours.rumours.size() < transport::rumours_max) continue;
      parts_.sender.send(peer, std::exchange(rumours, {}), 0);
    }
    if (!rumours.rumours.empty()) parts_.sender.send(peer, std::move(rumours), 0);
  }
}

void Membership::tell_beliefs(const Peer& peer) {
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
      parts_.sender.send(peer, std::exchange(rumours, {}), 0);
    }
  }
  if (!rumours.rumours.empty()) parts_.sender.send(peer, std::move(rumours), 0);
}

}  // namespace rejoin::node
