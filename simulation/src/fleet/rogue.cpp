#include "fleet/rogue.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "fleet/forgeries.h"

namespace rejoin::simulation {

namespace {
constexpr Duration attack_pause_mean = std::chrono::milliseconds(300);
constexpr std::size_t flood_value_bytes = rogue_space_bytes_max / 2;
constexpr std::size_t spaces_per_device_max = 64;  // docs/how-to/fleets.md
}  // namespace

Host& Rogue::host(NodeIndex node) const { return *world_.hosts()[node]; }

void Rogue::start() {
  floods_ = random_.below(8) == 0;
  attack_later();
  if (random_.coin()) return;
  world_.after(Duration(random_.between_signed(0, world_.scenario().duration.count())),
               [this] { revoke(); });
}

void Rogue::note_sent(NodeIndex to, const transport::Message& message) {
  if (message.receiver == 0) return;
  envelopes_[to] = {message.cluster, message.sender, message.incarnation, message.receiver, {}};
}

// ---- Attacks ----

void Rogue::attack_later() {
  world_.after(random_.exponential(attack_pause_mean), [this] {
    if (!envelopes_.empty() && world_.reachable(node_)) {
      const auto skipped = static_cast<std::ptrdiff_t>(random_.below(envelopes_.size()));
      const NodeIndex target = std::next(envelopes_.begin(), skipped)->first;
      if (world_.reachable(target) && !world_.network().blocked(node_, target))
        attack(host(target));
    }
    attack_later();
  });
}

void Rogue::attack(Host& target) {
  const bool is_hub = layout_.role(target.index()) == FleetRole::hub;
  if (floods_ && is_hub && random_.below(8) == 0) return flood(target);
  std::vector<std::string> spaces = target.core().spaces();
  std::erase_if(spaces, [&](const std::string& space) { return may_change(target, space); });
  spaces.insert(spaces.end(), {catalogue_space, catalogue_space, "shop-0-0"});
  const std::string space = spaces[random_.below(spaces.size())];
  guesses_.insert(space);

  transport::Body body = forge(target, space, envelopes_.at(target.index()), random_);
  const std::string forgery = host(node_).name() + " sent " + target.name() + " a forged " +
                              transport::kind_name(body) + " for " + space;
  const std::map<std::string, std::string> before = protected_state(target);
  deliver(target, std::move(body));
  std::map<std::string, std::string> changed;  // including the spaces that were added or removed
  std::ranges::set_symmetric_difference(before, protected_state(target),
                                        std::inserter(changed, changed.end()));
  if (changed.empty()) return;
  world_.fail(Promise::permissions, forgery + ", and changed " + changed.begin()->first);
}

// Within its permissions, but beyond its limits.
void Rogue::flood(Host& target) {
  const std::string prefix = "notes-" + host(node_).name() + '-';
  const std::size_t hubs = layout_.hubs().size();
  transport::Digests offers;
  for (std::size_t i = 0; i <= spaces_per_device_max * hubs; ++i) {
    offers.digests.push_back(
        {prefix + std::to_string(i), hash_bytes("clock"), hash_bytes("state")});
  }
  const std::string space = offers.digests.front().space;
  deliver(target, std::move(offers));
  for (std::size_t i = 0; i < 4 * hubs + 2; ++i) {
    deliver(target, forge_large_write(space, flood_value_bytes, random_));
  }
  const auto opened = std::ranges::count_if(
      target.core().spaces(), [&](const std::string& name) { return name.starts_with(prefix); });
  // Each hub admits up to the limit before it hears of the others' writes, and one write beyond it.
  const std::size_t values_max = hubs * (rogue_space_bytes_max / flood_value_bytes + 1);
  if (std::cmp_greater(opened, spaces_per_device_max * hubs) ||
      target.document(space).cell_count() > values_max) {
    world_.fail(Promise::permissions,
                host(node_).name() + " exceeded its limits at " + target.name());
  }
}

void Rogue::deliver(Host& target, transport::Body body) {
  transport::Message message = envelopes_.at(target.index());
  message.body = std::move(body);
  world_.count("messages forged", 1);
  world_.trace("forge " + host(node_).name() + '>' + target.name() + ' ' +
               transport::kind_name(message.body));
  target.receive(message.sender, transport::encode(message));
}

bool Rogue::may_change(const Host& target, const std::string& space) const {
  return layout_.permissions(node_).may_write(space) && !is_revoked_at(target) &&
         (layout_.role(target.index()) == FleetRole::hub ||
          layout_.permissions(target.index()).may_write(space));
}

std::map<std::string, std::string> Rogue::protected_state(const Host& target) const {
  const node::Core& core = target.core();
  std::map<std::string, std::string> parts;
  for (const std::string& space : core.spaces()) {
    // A device notes in local_space how current its shared spaces are.
    if (may_change(target, space) || space == node::local_space) continue;
    const Document& document = target.document(space);
    parts["the space " + space] = document.fingerprint().to_string() + document.hash().to_string();
    parts["the retired ids of " + space] = document.retired_hash().to_string();
    parts["the replica id in " + space] = Dot{document.self(), 0}.full_name();
  }
  std::string& members = parts["the members"];
  for (const node::MemberStatus& member : core.members()) {
    members += member.name + ' ' + member.endpoint + ' ' + transport::life_name(member.life) + ' ';
  }
  const node::Badge badge = core.badge().value_or(node::Badge());
  parts["the badge"] = std::to_string(badge.store) + ' ' + std::to_string(badge.cluster) +
                       (badge.settled ? " settled" : "");
  parts["the grant"] = core.grant() == nullptr ? "" : core.grant()->encoded();
  parts["the health"] = std::to_string(core.counters().divergences) + ' ' +
                        std::to_string(core.wrong_clocks(target.local_now()).size());
  return parts;
}

// ---- Revocation ----

void Rogue::revoke() {
  Host& hub = host(layout_.hubs()[random_.below(layout_.hubs().size())]);
  if (!world_.reachable(hub.index())) return;
  hub.operate([&](node::Core& core) {
    if (!core.revoke_device(host(node_).name(), "operator", hub.local_now())) return;
    revoked_at_ = hub.index();
    world_.count("devices revoked", 1);
    world_.moment(hub.name() + " revokes " + host(node_).name());
  });
}

bool Rogue::is_revoked_at(const Host& hub) const {
  const node::DeviceRecords& records = hub.core().device_records();
  const auto record = records.find(host(node_).name());
  return record != records.end() && record->second.is_revoked;
}

std::string Rogue::unenforced_revocation() const {
  // A crash may have lost it before it was durable.
  if (!revoked_at_ || !is_revoked_at(host(*revoked_at_))) return {};
  const std::string& name = host(node_).name();
  for (const NodeIndex hub : layout_.hubs()) {
    if (!is_revoked_at(host(hub))) return host(hub).name() + " still accepts " + name;
  }
  for (const NodeIndex sibling : layout_.site_of(node_)) {
    const node::Grant* grant = host(sibling).up() ? host(sibling).core().grant() : nullptr;
    if (sibling != node_ && grant != nullptr && grant->siblings.contains(name)) {
      return host(sibling).name() + " still accepts " + name;
    }
  }
  return {};
}

}  // namespace rejoin::simulation
