#include "fleet/absences.h"

#include <algorithm>
#include <utility>

#include "membership/member_entry.h"
#include "membership/membership.h"
#include "peers/peers.h"
#include "space/commits.h"
#include "space/spaces.h"
#include "space/succession.h"

namespace rejoin::node {
namespace {

// A map in the member list, with a flag for each leaf that was given up.
constexpr char absent_map[] = "absent";

}  // namespace

void Absences::review() {
  Membership& membership = uses_.membership;
  if (!options().takes_rebases || is_device()) return;
  if (is_rebasing_leaf()) {
    forget(options().name, options().name);
    return;
  }
  remove_devices();
  suspect_unseen_leaves();

  // The leaves of a missing hub may still be connected to it.
  const std::vector<std::string> missed = membership.missed();
  const auto entry_of = [&](const std::string& name) {
    const auto found = membership.entries().find(name);
    return MemberEntry(found == membership.entries().end() ? "" : std::string_view(found->second));
  };
  const bool is_hub_missing =
      std::ranges::any_of(missed, [&](const std::string& name) { return !entry_of(name).leaf; });
  if (std::exchange(was_hub_missing_, is_hub_missing)) hub_missed_at_ = now();
  if (is_hub_missing) return;

  for (const std::string& name : missed) {
    if (membership.life_of(name) != Life::dead || !entry_of(name).rebases()) continue;
    const Micros due =
        std::max(membership.missed_since(name), hub_missed_at_) + options().member_away_after;
    if (due > now()) {
      membership.look_again(due - now());
    } else {
      give_up(name);
    }
  }
}

// A leaf that was a member before a rule made it a device.
void Absences::remove_devices() {
  if (options().devices.empty()) return;
  Membership& membership = uses_.membership;
  for (const auto& [name, entry] : membership.entries()) {
    if (!permissions_of(options().devices, name)) continue;
    // It enters itself again as long as it reaches a hub without the rule.
    if (limit("device is member " + name, options().peer_timeout)) {
      (void)membership.remove(name, options().name);
    }
    membership.look_again(options().peer_timeout);
  }
}

// Only its neighbours watch a leaf, so nobody misses one that left before they were restarted.
void Absences::suspect_unseen_leaves() {
  if (has_suspected_) return;
  const Micros due = context_.started_at + options().member_away_after / 2;
  if (due > now()) return uses_.membership.look_again(due - now());
  has_suspected_ = true;
  for (const auto& [name, entry] : uses_.membership.entries()) {
    const Peer* peer = uses_.peers.find(name);
    if (MemberEntry(entry).rebases() && !(peer && peer->alive)) uses_.membership.suspect(name);
  }
}

void Absences::give_up(const std::string& leaf) {
  SpaceReplica& members = *uses_.spaces.find(members_space);
  if (!members.document.root().contains(leaf, Type::reg)) return;
  const auto written =
      uses_.commits.transact(members, options().name, "stops waiting", [&](Transaction& t) {
        Status done = Succession::remove_claims(t, leaf);
        if (done) done = t.root().remove(leaf, Type::reg);
        return done ? t.root().map(absent_map).flag(leaf).set(true) : done;
      });
  if (!written) return uses_.membership.look_again(options().exchange_interval);
  ++counters().leaves_given_up;
  notice(Notice::Kind::member_dead, "", leaf,
         "it has been absent for member_away_after_ms, so expiry and garbage collection continue "
         "without it");
}

std::vector<std::string> Absences::given_up() const {
  std::vector<std::string> names;
  const SpaceReplica* members = uses_.spaces.find(members_space);
  if (members == nullptr || is_device()) return names;
  for (const Child& child : members->document.root().map(absent_map).children()) {
    if (!uses_.membership.entries().contains(child.name)) names.push_back(child.name);
  }
  return names;
}

bool Absences::forget(const std::string& name, const std::string& author) {
  SpaceReplica* members = uses_.spaces.find(members_space);
  if (members == nullptr || !members->document.root().map(absent_map).flag(name).get()) {
    return false;
  }
  const auto remove = [&](Transaction& t) {
    return t.root().map(absent_map).remove(name, Type::enable_flag);
  };
  return uses_.commits.transact(*members, author, "ends an absence", remove).ok();
}

}  // namespace rejoin::node
