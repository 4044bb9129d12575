#include "cluster/absences.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "members/member_space.h"

namespace rejoin::node {

void Absences::review() {
  remove_the_dead();
  remove_the_stopped();
  if (!options().overlay || is_device()) return;
  if (is_leaf()) {
    end_absence(options().name, options().name);
    return;
  }
  remove_devices();
  suspect_unseen_leaves();
  give_up_leaves();
}

Status Absences::remove(const std::string& member, const std::string& author) {
  const bool was_absent = end_absence(member, author);
  const Status removed = uses_.membership.remove(member, author);
  return was_absent && !removed && removed.error().code == ErrorCode::not_found ? Status()
                                                                                : removed;
}

bool Absences::is_due(Micros when) {
  if (when > now()) uses_.members.review_in(when - now());
  return when <= now();
}

void Absences::remove_when_due(const std::string& member, Micros when) {
  if (uses_.peers.awaits_upgrade(member)) return;
  if (is_due(when) && !remove(member, options().name))
    uses_.members.review_in(options().exchange_interval);
}

// ---- Members ----

// Each member removes the dead ones whose names precede its own, up to one that is alive.
void Absences::remove_the_dead() {
  const MemberList& members = uses_.members;
  const Micros timeout = overlay().remove_dead_after;
  auto member = members.entries.find(options().name);
  if (timeout <= Micros{0} || member == members.entries.end()) return;
  const Micros connected_since = uses_.peers.connected_since;
  if (connected_since == never || 2 * members.liveness.missed().size() >= members.entries.size())
    outnumbered_at_ = now();
  // Members that seem dead may be connected only to one that this node refuses.
  for (const auto& [name, refused_at] : uses_.peers.other_protocols) {
    if (members.entries.contains(name)) outnumbered_at_ = std::max(outnumbered_at_, refused_at);
  }
  for (;;) {
    member = std::prev(member == members.entries.begin() ? members.entries.end() : member);
    if (members.life_of(member->first) != Life::dead) return;
    remove_when_due(member->first,
                    timeout + std::max({members.liveness.since(member->first), outnumbered_at_,
                                        std::min(connected_since, now())}));
  }
}

// These have asked for it, so no majority is needed.
void Absences::remove_the_stopped() {
  const MemberList& members = uses_.members;
  if (!members.is_first_running()) return;
  for (const std::string& name : members.liveness.missed()) {
    const Micros timeout = members.entry_of(name).leave_after();
    if (timeout == Micros{0} || members.life_of(name) != Life::dead) continue;
    remove_when_due(name, members.liveness.since(name) + timeout);
  }
}

// ---- Leaves ----

// A leaf that was a member before a rule made it a device.
void Absences::remove_devices() {
  if (options().devices.empty()) return;
  for (const auto& [name, entry] : uses_.members.entries) {
    if (!permissions_of(options().devices, name)) continue;
    // It enters itself again as long as it reaches a hub without the rule.
    if (limit("device is member " + name, options().peer_timeout))
      (void)remove(name, options().name);
    uses_.members.review_in(options().peer_timeout);
  }
}

// Only its neighbours watch a leaf, so none misses one that left before they were restarted.
void Absences::suspect_unseen_leaves() {
  if (has_suspected_ || !is_due(context().started_at + options().member_away_after / 2)) return;
  has_suspected_ = true;
  for (const auto& [name, entry] : uses_.members.entries) {
    const Peer* peer = uses_.peers.find(name);
    if (MemberEntry(entry).leaf && !(peer && peer->alive)) uses_.gossip.suspect(name);
  }
}

void Absences::give_up_leaves() {
  const MemberList& members = uses_.members;
  const std::vector<std::string> missed = members.liveness.missed();
  // The leaves of a missing hub may still be connected to it.
  const bool is_hub_missing = std::ranges::any_of(
      missed, [&](const std::string& name) { return !members.entry_of(name).leaf; });
  if (std::exchange(was_hub_missing_, is_hub_missing)) hub_missed_at_ = now();
  if (is_hub_missing) return;
  for (const std::string& name : missed) {
    if (members.life_of(name) != Life::dead || !members.entry_of(name).leaf) continue;
    if (uses_.peers.awaits_upgrade(name)) continue;
    if (is_due(std::max(members.liveness.since(name), hub_missed_at_) +
               options().member_away_after))
      give_up(name);
  }
}

void Absences::give_up(const std::string& leaf) {
  if (!uses_.catalog.member_list()->replica.document().root().contains(leaf, Type::reg)) return;
  const Status written =
      uses_.membership.write(options().name, "stops waiting", [&](Transaction& transaction) {
        const Status removed = remove_member_from(transaction, leaf);
        return removed ? transaction.root().map(absent_leaves_map).flag(leaf).set(true) : removed;
      });
  if (!written) return uses_.members.review_in(options().exchange_interval);
  ++counters().leaves_given_up;
  notice(Notice::Kind::member_dead, "", leaf,
         "it has been absent for member_away_after_ms, so expiry and garbage collection continue "
         "without it");
}

bool Absences::end_absence(const std::string& name, const std::string& author) {
  const OpenSpace* space = uses_.catalog.member_list();
  if (space == nullptr || !space->replica.document().root().map(absent_leaves_map).flag(name).get())
    return false;
  const auto remove_flag = [&](Transaction& transaction) {
    return transaction.root().map(absent_leaves_map).remove(name, Type::enable_flag);
  };
  return uses_.membership.write(author, "ends an absence", remove_flag).ok();
}

std::vector<std::string> Absences::absent_leaves() const {
  std::vector<std::string> names;
  const OpenSpace* space = uses_.catalog.member_list();
  if (space == nullptr || is_device()) return names;
  for (const Child& child : space->replica.document().root().map(absent_leaves_map).children()) {
    if (!uses_.members.entries.contains(child.name) && !uses_.members.removed.contains(child.name))
      names.push_back(child.name);
  }
  return names;
}

}  // namespace rejoin::node
