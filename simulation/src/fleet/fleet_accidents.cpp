// Restored hubs and damaged states, and the repairs that they may cause.
#include <algorithm>
#include <utility>

#include "fleet/fleet.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin::simulation {

namespace {

constexpr Duration restore_check_interval = std::chrono::milliseconds(50);

// Every variant takes two dots, so a node that has one ignores the others.
EventPtr equivocal_event(const ReplicaId& writer, std::uint64_t variant) {
  Document document(writer);
  Transaction transaction = document.begin({HybridTime{1}});
  MapRef map = transaction.root().map("damaged");
  const Value value(static_cast<std::int64_t>(variant));
  const Status written = variant % 2 == 0 ? map.reg(writer.short_name()).set(value)
                                          : map.counter(writer.short_name()).add(1);
  REJOIN_ASSERT(written.ok() && map.set("set").add(value).ok());
  return transaction.commit();
}

}  // namespace

// Each backup is taken at a random time before its restore.
void Fleet::plan_hub_restores() {
  for (Duration at = random_.exponential(options_.hub_restored_every);
       at < world_.scenario().duration; at += random_.exponential(options_.hub_restored_every)) {
    const NodeIndex hub = layout_.hubs()[random_.below(layout_.hubs().size())];
    const Duration taken_at(random_.between_signed(0, at.count()));
    world_.after(taken_at, [this, hub, age = at - taken_at] {
      world_.after(age, [this, hub, install = clones_.snapshot(hub)] {
        if (world_.healing() || !host(hub).up()) return;
        for (const FleetLayout::Space& space : layout_.spaces())
          late_.note_restore(host(hub), space.name);
        restore(hub, install);
      });
    });
  }
}

// Only the operator, or a write of another hub to the registry, can let devices in again.
void Fleet::check_devices_stay_out(NodeIndex hub, Duration restored_at) {
  const Host& restored = host(hub);
  if (world_.healing() || confirmed_at_ >= restored_at || !restored.up()) return;
  const std::vector<std::string> heard = restored.core().heard(catalogue_space);
  const auto is_hub = [&](const std::string& name) { return fleet_role(name) == FleetRole::hub; };
  if (std::ranges::any_of(restored.core().heard(node::members_space), is_hub)) return;
  if (const auto device = std::ranges::find_if_not(heard, is_hub); device != heard.end()) {
    return world_.fail(Promise::permissions, restored.name() + " admits " + *device +
                                                 " before its restore has been confirmed");
  }
  world_.after(restore_check_interval,
               [this, hub, restored_at] { check_devices_stay_out(hub, restored_at); });
}

// As an operator does when the health of a hub asks for it.
void Fleet::confirm_restores() {
  const auto asks_for_it = [](const std::string& problem) {
    return problem.find("rejoin confirm-restore") != std::string::npos;
  };
  for (const NodeIndex index : layout_.hubs()) {
    Host& hub = host(index);
    if (!has_restored_hub_ || !world_.reachable(index) ||
        std::ranges::none_of(hub.core().peer_problems(hub.local_now()), asks_for_it)) {
      continue;
    }
    confirmed_at_ = world_.now();
    world_.moment("the restore of " + hub.name() + " is confirmed");
    hub.operate([&](node::Core& core) { (void)core.confirm_restore(hub.local_now()); });
  }
}

void Fleet::note_change(const Host& changed, const std::string& space) {
  if (layout_.role(changed.index()) == FleetRole::hub) return;
  std::vector<const Host*> peers;
  for (const NodeIndex hub : layout_.hubs()) peers.push_back(&host(hub));
  for (const NodeIndex sibling : layout_.site_of(changed.index())) {
    if (sibling != changed.index()) peers.push_back(&host(sibling));
  }
  // A rebase can move elements without changing the clock.
  if (late_.note_change(changed, space, peers, has_lost_hub_, world_.now())) checks_.forget(space);
}

bool Fleet::may_diverge(const std::string& space) const {
  return damaged_.contains(space) || late_.may_diverge(space);
}

void Fleet::damage_later() {
  world_.after(random_.exponential(options_.damaged_every), [this] {
    if (world_.healing()) return;
    damage(layout_.spaces()[random_.below(layout_.spaces().size())]);
    damage_later();
  });
}

void Fleet::damage(const FleetLayout::Space& space) {
  constexpr std::uint64_t variants = 4;
  const std::uint64_t high = random_.next();
  const ReplicaId writer = ReplicaId::from_words(high, random_.next());
  damaged_.insert(space.name);
  world_.count("states damaged", 1);
  for (Host* keeper : keepers_of(space)) {
    if (!world_.reachable(keeper->index()) || random_.coin()) continue;
    const EventPtr event = equivocal_event(writer, random_.below(variants));
    // It is refused where the space is read-only or not open.
    keeper->operate(
        [&](node::Core& core) { (void)core.take_up(space.name, event, keeper->local_now()); });
  }
}

bool Fleet::explains(const Host& host, const node::Notice& notice) const {
  using Kind = node::Notice::Kind;
  if (notice.kind == Kind::rejected)
    return has_restored_hub_ && notice.detail.find("confirm-restore") != std::string::npos;
  if (notice.kind != Kind::divergence && notice.kind != Kind::repaired) return false;
  if (may_diverge(notice.space)) return true;
  // A divergence in this space would have been reported before its repair.
  return notice.kind == Kind::repaired && has_lost_hub_ && host.core().is_read_only(notice.space);
}

// As an operator does after reading them.
void Fleet::discard_local_held_writes() {
  for (const NodeIndex shop : layout_.shops()) {
    Host& device = host(shop);
    if (!device.up()) continue;
    for (const HeldWrite& write : device.core().local_held_writes(catalogue_space)) {
      world_.count("values held on devices", 1);
      device.operate([&](node::Core& core) {
        (void)core.discard_local_held_write(catalogue_space, write.id, device.local_now());
      });
    }
  }
}

}  // namespace rejoin::simulation
