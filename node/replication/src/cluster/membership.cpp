#include "cluster/membership.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "common/permissions.h"
#include "members/member_space.h"
#include "replica/machine.h"
#include "replica/ownership.h"

namespace rejoin::node {

namespace {
// The list is read this long after a change, because many nodes may join together.
constexpr Micros read_delay = std::chrono::milliseconds(50);
constexpr Micros read_delay_per_member = std::chrono::milliseconds(1);
// Concurrent entries keep their writers' ids in the clock until one overwrites them.
constexpr std::size_t concurrent_entries_max = 2;
// A node whose entry was overwritten this often shares its name, and writes less often.
constexpr int overwritten_max = 3;
constexpr Micros contest_interval = std::chrono::minutes(1);
// A max_register beside the entries: the wall time until which members may be missing.
constexpr char complete_from_name[] = "complete_from";

std::string millis_text(Micros time) {
  return std::to_string(std::chrono::ceil<std::chrono::milliseconds>(time).count());
}
}  // namespace

// ---- Reading ----

void Membership::on_changed() {
  MemberList& members = uses_.members;
  members.is_stale = true;
  members.review_in(read_delay +
                    read_delay_per_member * static_cast<std::int64_t>(members.entries.size()));
  disconnect_removed();
}

std::int64_t Membership::removal_version_of(const std::string& name) const {
  const OpenSpace* space = uses_.catalog.member_list();
  return space != nullptr ? removal_version(*this, space->replica.document(), name) : 0;
}

// The handshake refuses them from now on.
void Membership::disconnect_removed() {
  for (const Peer& peer : uses_.peers.all()) {
    if (peer.incarnation == 0 || !is_removal(removal_version_of(peer.name))) continue;
    uses_.sender.discard([&](const std::string& receiver) { return receiver == peer.name; });
    uses_.sender.reset(peer);
    uses_.links.drop_waiting_events(peer);
    if (uses_.members.has_overlay()) {
      uses_.neighbours.part(peer, true);
      continue;
    }
    const bool is_dialled = peer.configured;  // and must be again after an admission
    uses_.links.close(peer);
    if (!is_dialled) continue;
    uses_.peers.edit(peer).configured = true;
    uses_.peers.sync_by(peer, now() + options().exchange_interval);
  }
}

// After a restore, the removals of the backup are written again, so that new members learn them.
void Membership::read_removals() {
  const Document& document = uses_.catalog.member_list()->replica.document();
  std::set<std::string> names;
  for (const Child& child : document.root().map(removed_members_map).children())
    names.insert(child.name);
  if (const Badge::Restore* restored = restore_record()) {
    for (const auto& removal : restored->removals) {
      names.insert(removal.first);
      if (removal.second <= stored_removal_version(document, removal.first)) continue;
      (void)write(options().name, "restores a removal", [&](Transaction& transaction) {
        return set_removal_version(transaction, removal.first, removal.second);
      });
    }
  }
  std::erase_if(names, [&](const auto& name) { return !is_removal(removal_version_of(name)); });
  uses_.members.removed = std::move(names);
}

void Membership::read() {
  MemberList& members = uses_.members;
  const OpenSpace* space = uses_.catalog.member_list();
  if (!space || !std::exchange(members.is_stale, false)) return;
  read_removals();
  const MemberList::Entries former = std::move(members.entries);
  read_entries(space->replica.document().root());
  std::erase_if(members.left_at,
                [&](const auto& left) { return now() - left.second > options().peer_timeout; });
  for (const std::string& name : std::views::keys(former)) {
    if (!members.entries.contains(name)) members.left_at[node_key(name)] = now();
  }
  for (const std::string& name : std::views::keys(members.entries))
    members.left_at.erase(node_key(name));
  members.successors.read(space->replica.document().root());
  if (!members.successors.seats.empty()) members.return_seats_at = now();
  enter_self();
  std::erase_if(unentered_, [&](const auto& name) {
    return members.entries.contains(name) || members.removed.contains(name) || enter(name, "");
  });
  read_complete_from(space->replica.document().root());
  members.device_patience = options().devices.empty() ? Micros{0} : options().member_away_after;
  for (const auto& [name, entry] : members.entries) {
    members.device_patience =
        std::max<Micros>(members.device_patience, MemberEntry(entry).device_patience());
  }
  carry_spaces_of_members();

  std::vector<std::string> names;
  names.reserve(members.entries.size() + unentered_.size());
  std::ranges::merge(std::views::keys(members.entries), unentered_, std::back_inserter(names));
  if (!members.is_fixed() && names != options().members) set_members(std::move(names));
  for (const Peer& peer : uses_.peers.all()) {
    if (!former.contains(peer.name) || members.entries.contains(peer.name) || is_device()) continue;
    uses_.peers.edit(peer).belongs = false;
    if (members.has_overlay() && peer.is(Standing::neighbour)) uses_.neighbours.part(peer, true);
  }
  for (const auto& open : uses_.catalog.all()) {
    if (!open->replica.ownership.record.requests.empty())
      uses_.driver.run(*open, ownership::review);
  }
}

void Membership::read_entries(const MapView& root) {
  const std::vector<Child> children = root.children();
  MemberList::Entries entries;
  entries.reserve(children.size());
  for (const Child& child : children) {
    if (child.type != Type::reg || !transport::is_valid_name(child.name)) continue;
    if (is_device() && child.name != options().name) continue;  // from when it was a member
    if (uses_.members.removed.contains(child.name)) continue;   // it was entered concurrently
    const std::optional<Value> entry = root.reg(child.name).get();
    if (entry && entry->is_string())
      entries.emplace_hint(entries.end(), child.name, entry->as_string());
  }
  uses_.members.entries = std::move(entries);
  ++uses_.members.version;
}

// A wall clock that was far ahead delays nothing for longer than a correct one would.
void Membership::read_complete_from(const MapView& root) {
  using std::chrono::milliseconds;
  const std::optional<Value> until = root.reg(complete_from_name, Type::max_register).get();
  const auto wall = static_cast<std::int64_t>(uses_.timekeeper.at(context().now).millis());
  if (uses_.members.is_fixed() || !until || !until->is_integer() || until->as_integer() <= wall)
    return;
  if (std::exchange(complete_from_millis_, until->as_integer()) == until->as_integer()) return;
  uses_.members.complete_from =
      now() + std::min(milliseconds(until->as_integer() - wall),
                       std::chrono::ceil<milliseconds>(options().member_away_after));
}

void Membership::carry_spaces_of_members() {
  if (options().carried.empty()) return;
  const MemberList& members = uses_.members;
  for (const auto& member : members.entries) {
    if (member.first == options().name || !members.is_member(member.first)) continue;
    MemberEntry(member.second).for_each_space([&](std::string_view space) {
      uses_.opener.carry(std::string(space), member.first);
    });
  }
  // A peer that offered a space before it became a member does not offer it again.
  for (const Peer& peer : uses_.peers.all()) {
    if (!members.is_member(peer.name)) continue;
    for (const std::string& space : peer.sync.offered) uses_.opener.carry(space, peer.name);
  }
}

// The roster and the links change together, so that no node outside a round's roster can have
// exchanged writes with this one.
void Membership::set_members(std::vector<std::string> names) {
  MemberList& members = uses_.members;
  context().options.members = names;
  ++members.version;
  members.liveness.set_members(names);
  const Roster before = std::exchange(members.roster, Roster(std::move(names), options().name));
  uses_.driver.run_all(machine::on_members_changed, before.names);
  uses_.dormant.note_member_change();
  if (members.has_overlay()) {
    for (const Peer& peer : uses_.peers.all()) update_link(peer);
  }
  uses_.succession.on_witnesses_changed();
}

void Membership::update_link(const Peer& peer) {
  Peer& link = uses_.peers.edit(peer);
  const bool is_member = uses_.members.is_member(peer.name);
  const bool was_member = std::exchange(link.facts.is_member, is_member);
  uses_.peers.update_policy(peer);
  if (was_member && !is_member) {
    uses_.links.restart_epoch(peer);
    uses_.links.drop_waiting_events(peer);
  } else if (is_member && !was_member) {
    link.sync.is_listed = false;
    if (peer.incarnation != 0) {
      for (const auto& space : uses_.catalog.all()) machine::on_new_process(space->replica, peer);
    }
    if (peer.alive) uses_.anti_entropy.send_summary(peer);
  }
}

// ---- Writing ----

Status Membership::write(const std::string& author, const char* note,
                         const commits::Write& change) {
  const Status written = uses_.driver.write(*uses_.catalog.member_list(), author, note, change);
  if (written) on_changed();
  return written;
}

bool Membership::enter(const std::string& name, const std::string& entry) {
  const Status written = write(options().name, "joins", [&](Transaction& transaction) {
    return transaction.root().reg(name).set(Value(entry));
  });
  if (written) {
    uses_.members.entries[name] = entry;
    ++uses_.members.version;
  } else {  // the disk is slow
    uses_.members.is_stale = true;
    uses_.members.review_in(options().exchange_interval);
  }
  return written.ok();
}

std::string Membership::own_entry() const {
  // In a full mesh, no node needs to be found.
  std::vector<std::string> listed =
      uses_.members.has_full_mesh() ? std::vector<std::string>() : uses_.rare.advertised();
  if (!options().devices.empty()) {
    listed.push_back(std::string(MemberEntry::hub_capability) +
                     millis_text(options().member_away_after));
    listed.push_back(rules_line());
  }
  if (uses_.members.is_stopping)
    listed.push_back(std::string(MemberEntry::stop_mark) + millis_text(overlay().leave_after));
  return MemberEntry::encode(options().overlay.value_or(OverlayOptions()), listed);
}

std::string Membership::rules_line() const {
  return std::string(MemberEntry::rules_mark) + std::to_string(hash_of(options().devices));
}

std::vector<std::string> Membership::hubs_with_other_rules() const {
  std::vector<std::string> names;
  if (options().devices.empty()) return names;
  const std::string own = rules_line();
  const auto patience = std::chrono::ceil<std::chrono::milliseconds>(options().member_away_after);
  for (const auto& [name, text] : uses_.members.entries) {
    const MemberEntry entry(text);
    if (name == options().name || entry.device_patience().count() == 0) continue;
    bool differs = entry.device_patience() != patience;
    entry.for_each_space([&](std::string_view line) {
      differs |= line.starts_with(MemberEntry::rules_mark) && line != own;
    });
    if (differs) names.push_back(name);
  }
  return names;
}

// The entry is missing if this node is new, or was removed while it was away.
void Membership::enter_self() {
  const MemberList& members = uses_.members;
  const std::string& name = options().name;
  const auto found = members.entries.find(name);
  if (members.is_leaving || (found != members.entries.end() && is_name_contested(found->second)))
    return;
  const std::string entry = own_entry();
  const bool is_current = found != members.entries.end() && found->second == entry;
  const MapView root = uses_.catalog.member_list()->replica.document().root();
  if (!is_current || root.reg(name).siblings().size() > concurrent_entries_max) enter(name, entry);
}

// Two nodes that overwrote each other's entry at once would never stop.
bool Membership::is_name_contested(std::string_view entry) {
  const std::string other(MemberEntry(entry).endpoint);
  if (other == (options().overlay ? overlay().endpoint : "")) return false;
  overwritten_ = std::min(overwritten_ + 1, overwritten_max + 1);
  if (overwritten_ <= overwritten_max) return false;
  if (!limit("contested", contest_interval)) {
    uses_.members.is_stale = true;
    uses_.members.review_in(contest_interval);
    return true;
  }
  notice(Notice::Kind::name_doubled, "", options().name,
         "the node at " + (other.empty() ? "another address" : other) +
             " has the same name as this node; stop one of them, or rename it");
  return false;
}

void Membership::on_peer_up(const Peer& peer) {
  MemberList& members = uses_.members;
  if (!members.successors.seats.empty()) members.return_seats_at = now();
  if (members.has_overlay() || members.entries.contains(peer.name) || !uses_.catalog.member_list())
    return;
  unentered_.insert(peer.name);
  members.is_stale = true;
  read();
}

Status Membership::recall(const std::vector<std::string>& members) {
  if (!uses_.catalog.member_list())
    return make_error(ErrorCode::not_found, "the space is not open on this node", members_space);
  unentered_.insert(members.begin(), members.end());
  const auto patience = std::chrono::ceil<std::chrono::milliseconds>(options().member_away_after);
  const std::uint64_t wall = wall_millis();
  const std::uint64_t from =
      wall < set_clock_millis_min ? std::max(wall, context().clock.last().millis()) : wall;
  const Value until(static_cast<std::int64_t>(from) + patience.count());
  const Status written = write(options().name, "may not know all", [&](Transaction& transaction) {
    return transaction.root().reg(complete_from_name, Type::max_register).set(until);
  });
  if (written) read();
  return written;
}

Status Membership::remove(const std::string& member, const std::string& author) {
  const OpenSpace* space = uses_.catalog.member_list();
  if (!space || !space->replica.document().root().contains(member, Type::reg)) {
    return make_error(ErrorCode::not_found, "this cluster has no such member", member);
  }
  const bool is_self = member == options().name;
  Status written =
      write(author, is_self ? "leaves" : "is taken out",
            [&](Transaction& transaction) { return remove_member_from(transaction, member); });
  if (!written) return written;
  uses_.members.is_leaving |= is_self;
  if (!options().overlay) read();  // so that the next query shows it
  return {};
}

Status Membership::expel(const std::string& member, const std::string& author) {
  const OpenSpace* space = uses_.catalog.member_list();
  const std::int64_t version = removal_version_of(member);
  const auto is_listed = [&](const MapView& root) {
    return root.contains(member, Type::reg) || root.map(absent_leaves_map).flag(member).get();
  };
  if (!space || is_removal(version) || !is_listed(space->replica.document().root()))
    return make_error(ErrorCode::not_found, "this cluster has no such member", member);
  REJOIN_TRY(write(author, "is taken out", [&](Transaction& transaction) -> Status {
    REJOIN_TRY(remove_member_from(transaction, member));
    REJOIN_TRY(transaction.root().map(absent_leaves_map).remove(member, Type::enable_flag));
    return set_removal_version(transaction, member, version + 1);
  }));
  read();  // so that the next query shows it
  return {};
}

Status Membership::admit(const std::string& member, const std::string& author) {
  const std::int64_t version = removal_version_of(member);
  if (!is_removal(version))
    return make_error(ErrorCode::not_found, "this node refuses no member with this name", member);
  return write(author, "is admitted again", [&](Transaction& transaction) {
    return set_removal_version(transaction, member, version + 1);
  });
}

bool Membership::announce_stop() {
  MemberList& members = uses_.members;
  if (!std::exchange(members.is_stopping, true)) members.is_stale = true;
  read();
  return members.is_leaving || members.entry_of(options().name).leave_after().count() > 0;
}

}  // namespace rejoin::node
