#include "fleet/fleet.h"

#include <algorithm>
#include <chrono>
#include <ranges>

#include "fleet/disclosure.h"

namespace rejoin::simulation {

namespace {
constexpr int watches_per_run = 100;
constexpr std::ptrdiff_t checked_devices_max = 16;
constexpr int catalogue_entries = 8;
}  // namespace

Fleet::Fleet(World& world, Clones& clones, StateChecks& checks, Healing& healing,
             const Random& random)
    : world_(world),
      clones_(clones),
      checks_(checks),
      healing_(healing),
      layout_(world.scenario()),
      random_(random),
      deadlines_(world.scenario()),
      oracle_(world) {}

std::set<NodeIndex> Fleet::members() const {
  if (!options_.rules) return {};
  return {layout_.hubs().begin(), layout_.hubs().end()};
}

std::size_t Fleet::further_links(NodeIndex node) const {
  return options_.rules && layout_.role(node) != FleetRole::hub ? layout_.site_of(node).size() : 0;
}

Host& Fleet::host(NodeIndex node) const { return *world_.hosts()[node]; }

std::vector<const Host*> Fleet::running_hubs() const {
  std::vector<const Host*> hubs;
  for (const NodeIndex hub : layout_.hubs()) {
    if (host(hub).up()) hubs.push_back(&host(hub));
  }
  return hubs;
}

void Fleet::start(Cluster& /*cluster*/) {
  const Duration mean = random_.draw(options_.write_every);
  for (NodeIndex node = 0; node < world_.node_count(); ++node) {
    restarted(node);
    if (mean > Duration(0)) write_later(node, mean);
    if (layout_.role(node) != FleetRole::rogue) continue;
    rogues_.try_emplace(node, world_, layout_, node, random_.fork(node)).first->second.start();
  }
  (void)host(layout_.hubs().front()).transact(catalogue_space, "", [](Transaction& transaction) {
    return transaction.root().reg("price 0").set(Value(true));
  });
  plan_absences();
  if (options_.replaced_every > Duration(0)) replace_later();
  if (options_.hub_restored_every > Duration(0)) plan_hub_restores();
  if (options_.damaged_every > Duration(0)) damage_later();
  if (options_.moves) reload_rules_later();
  watch();
}

void Fleet::restarted(NodeIndex node) {
  Host& started = host(node);
  known_hubs_.erase(node);
  const auto open = [&](const FleetLayout::Space& space) {
    started.operate([&](node::Core& core) {
      const Status opened = core.open_space(space.name, {}, started.local_now());
      if (!opened) world_.fail(Promise::invariants, opened.error().to_string());
    });
  };
  for (const std::size_t index : layout_.spaces_of(node)) open(layout_.spaces()[index]);
  if (layout_.role(node) != FleetRole::hub) return;
  for (const FleetLayout::Space& space : layout_.spaces()) {
    if (space.is_common) open(space);
  }
}

void Fleet::disk_lost(NodeIndex node) {
  deadlines_.forget(node);
  status_check_.forget(node);
  has_lost_hub_ |= layout_.role(node) == FleetRole::hub;
  writes_.note_disk_loss(node, has_lost_hub_, [&](const std::string& space, const Dot& dot) {
    const auto can_pass_it_on = [&](const Host* other) {
      const bool counts = layout_.role(other->index()) == FleetRole::hub ||
                          (has_lost_hub_ && space != catalogue_space);
      return counts && other->up() && other->core().has_space(space) &&
             other->is_durable(space, dot);
    };
    return std::ranges::any_of(world_.all_hosts(), can_pass_it_on);
  });
}

// ---- Writes ----

void Fleet::write_later(NodeIndex node, Duration mean) {
  world_.after(random_.exponential(mean), [this, node, mean] {
    if (world_.healing()) return;
    if (world_.reachable(node)) write(node);
    write_later(node, mean);
  });
}

void Fleet::write(NodeIndex node) {
  Host& writer = host(node);
  const bool is_hub = layout_.role(node) == FleetRole::hub;
  const Duration ttl = random_.draw(options_.ttl);
  writes_.set_time(world_.now());
  Status written;
  if (options_.only_expiring && is_hub) {
    written = writer.transact(catalogue_space, "", [&](Transaction& transaction) {
      const std::string name = "price " + std::to_string(random_.below(catalogue_entries));
      return transaction.root().reg(name).set(Value(random_.between_signed(1, 100)));
    });
  } else if (options_.only_expiring) {
    written = writes_.add_expiring(writer, writer.name(), ttl);
  } else {
    const std::vector<std::size_t>& own = layout_.spaces_of(node);
    const std::size_t index =
        is_hub ? random_.below(layout_.spaces().size()) : own[random_.below(own.size())];
    const std::string& space = layout_.spaces()[index].name;
    if (!is_hub && space == catalogue_space) return try_read_only_write(writer);
    if (!writer.core().has_space(space)) return;
    late_.note_write(writer, space);
    if (options_.budgets && random_.below(4) == 0) {
      written = use_budget(writer, space);
    } else if (options_.erasures && random_.below(8) == 0) {
      written = writes_.erase(writer, space, random_);
    } else if (random_.below(3) == 0) {
      written = oracle_.write(writer, space);
    } else {
      written = writes_.write(writer, space, ttl, random_);
    }
  }
  if (written) {
    ++world_.result().commits;
  } else if (written.error().code != ErrorCode::busy) {
    world_.fail(Promise::accepted_writes, writer.name() + ": " + written.error().to_string());
  }
}

void Fleet::try_read_only_write(Host& device) {
  if (device.core().grant() == nullptr) return;
  const auto written = device.transact(catalogue_space, "", [](Transaction& transaction) {
    return transaction.root().counter("sold").add(1);
  });
  if (written) world_.fail(Promise::permissions, device.name() + " wrote to a read-only space");
}

// ---- Absences and replacements ----

void Fleet::plan_absences() {
  const Duration duration = world_.scenario().duration;
  for (const FleetLayout::Site& site : layout_.sites()) {
    if (!random_.chance(options_.absent)) continue;
    const Duration lasts = random_.draw(options_.absent_for);
    const Duration latest = lasts < duration ? duration - lasts : duration / 2;
    world_.after(Duration(random_.between_signed(0, latest.count())),
                 [this, &site, lasts] { be_absent(site, lasts); });
  }
}

void Fleet::be_absent(const FleetLayout::Site& site, Duration lasts) {
  if (world_.healing()) return;
  const auto in_the_end = [&](const std::function<void()>& end) {
    world_.after(lasts, [this, end] {
      if (!world_.healing()) end();
    });
  };
  if (random_.chance(options_.cut_off)) {
    world_.count("sites cut off", 1);
    cut_uplink(site, true);
    in_the_end([this, &site] { cut_uplink(site, false); });
  } else if (random_.chance(options_.restored)) {
    in_the_end([this, node = site.front(), install = clones_.snapshot(site.front())] {
      restore(node, install);
    });
  } else {
    world_.count("sites switched off", 1);
    for (const NodeIndex node : site) switch_off(node);
    in_the_end([this, &site] {
      for (const NodeIndex node : site) switch_on(node);
    });
  }
}

void Fleet::restore(NodeIndex node, const std::function<bool()>& install) {
  if (!install || !install()) return;
  world_.count(layout_.role(node) == FleetRole::hub ? "hubs restored" : "backups restored", 1);
  host(node).mark_restored();
  world_.restart(node);
  if (layout_.role(node) != FleetRole::hub || !options_.rules) return;
  has_restored_hub_ = true;
  check_devices_stay_out(node, world_.now());
  world_.after(random_.exponential(options_.hub_restored_every), [this] { confirm_restores(); });
}

void Fleet::cut_uplink(const FleetLayout::Site& site, bool is_cut) {
  Network& network = world_.network();
  for (const NodeIndex node : site) {
    world_.moment(host(node).name() + (is_cut ? " loses its uplink" : " has an uplink again"));
    for (const NodeIndex hub : layout_.hubs()) {
      is_cut ? network.block(node, hub) : network.unblock(node, hub);
      is_cut ? network.block(hub, node) : network.unblock(hub, node);
    }
    if (is_cut) {
      cut_off_[node] = world_.now();
    } else {
      cut_off_.erase(node);
    }
  }
}

void Fleet::switch_off(NodeIndex node) {
  off_.insert(node);
  if (host(node).up()) world_.crash(node, true);
}

void Fleet::switch_on(NodeIndex node) {
  if (off_.erase(node) > 0 && !world_.failed()) world_.restart(node);
}

void Fleet::replace_later() {
  world_.after(random_.exponential(options_.replaced_every), [this] {
    if (world_.healing() || layout_.shops().empty()) return;
    replace(layout_.shops()[random_.below(layout_.shops().size())]);
    replace_later();
  });
}

// A new device with an empty disk is enrolled under the old name.
void Fleet::replace(NodeIndex node) {
  Host& hub = host(layout_.hubs()[random_.below(layout_.hubs().size())]);
  if (!world_.reachable(node) || !world_.reachable(hub.index())) return;
  world_.count("devices replaced", 1);
  world_.crash(node, false);
  hub.operate([&](node::Core& core) {
    const node::Now now = hub.local_now();
    const std::string key = std::to_string(random_.next());
    if (core.invite_device(host(node).name(), {hub.name(), key, now.wall_millis + 1}, "", now)) {
      (void)core.enrol_device(host(node).name(), key, now);
    }
  });
  if (!world_.failed()) world_.restart(node);
}

// ---- Observations ----

void Fleet::watch() {
  const std::vector<const Host*> hubs = running_hubs();
  const auto cut_off_since = [&](NodeIndex node) {
    const auto found = cut_off_.find(node);
    return found == cut_off_.end() ? Duration::max() : found->second;
  };
  std::uint64_t cells = 0, bytes = 0;
  for (const FleetLayout::Space& space : layout_.spaces()) {
    if (hubs.size() < layout_.hubs().size()) break;
    writes_.note_collected(space.name, hubs, cut_off_since);
    cells += hubs.front()->document(space.name).cell_count();
    bytes += hubs.front()->document(space.name).memory_bytes();
  }
  hub_cells_max_ = std::max(hub_cells_max_, cells);
  hub_bytes_max_ = std::max(hub_bytes_max_, bytes);
  check_status(hubs);
  if (options_.moves) check_known_hubs();
  if (world_.healing()) return;
  const Duration interval = std::max(Duration(1), world_.scenario().duration / watches_per_run);
  deadlines_.observe(world_.all_hosts(), interval);
  world_.after(interval, [this] { watch(); });
}

void Fleet::consult_oracle(const Host& host, const std::string& space) {
  if (damaged_.contains(space)) return;
  if (late_.may_have_moved(space)) oracle_.ignore_positions(space);
  if (const auto wrong = oracle_.wrong_state(space, host.document(space)))
    world_.fail(Promise::state,
                host.name() + " has an incorrect state in " + space + ": " + *wrong);
}

void Fleet::check_status(const std::vector<const Host*>& hubs) {
  std::vector<const Host*> devices;
  for (const NodeIndex shop : layout_.shops() | std::views::take(checked_devices_max)) {
    const auto is_rogue = [&](NodeIndex node) { return layout_.role(node) == FleetRole::rogue; };
    if (host(shop).up() && std::ranges::none_of(layout_.site_of(shop), is_rogue))
      devices.push_back(&host(shop));
  }
  for (const Host* device : devices) status_check_.sample(*device, world_.now());
  for (const Host* hub : hubs) {
    // A message can also wait for its turn at the sender.
    const Duration transit = world_.network().longest_transit() + hub->core_options().peer_timeout;
    for (const node::DeviceStatus& status : hub->core().devices(hub->local_now())) {
      const auto device = std::ranges::find(devices, status.name, &Host::name);
      if (device == devices.end()) continue;
      const std::string lie = status_check_.find_lie(*hub, **device, status, world_.now(), transit);
      if (!lie.empty()) return world_.fail(Promise::state, lie);
    }
  }
}

void Fleet::note_send(const Host& from, NodeIndex to, const node::Send& send) {
  if (rogues_.empty()) return;
  const Result<transport::Message> message = transport::decode(send.bytes);
  if (const auto sender = rogues_.find(from.index()); sender != rogues_.end()) {
    return sender->second.note_sent(to, *message);
  }
  if (layout_.role(to) == FleetRole::hub) return;
  const auto receiver = rogues_.find(to);
  const std::string disclosed =
      disclosure(layout_, from, host(to), message->body,
                 receiver == rogues_.end() ? std::set<std::string>() : receiver->second.guesses());
  if (disclosed.empty()) return;
  world_.fail(Promise::permissions, from.name() + " sent " + send.to + ' ' + disclosed +
                                        ", in a message of kind " + send.kind);
}

void Fleet::note_history(const Host& host, const node::HistoryMessage& message) {
  const node::Permissions& permissions = layout_.permissions(world_.node_index(message.peer));
  const auto* given = std::get_if<transport::History>(&message.body);
  const auto* wanted = std::get_if<transport::WantHistory>(&message.body);
  if (given ? permissions.may_write(given->space) : permissions.may_read(wanted->space)) return;
  world_.fail(Promise::permissions,
              host.name() + " lets " + message.peer + " use a history beyond its permissions");
}

bool Fleet::note(Host& host, const node::Notice& notice) {
  if (fleet_role(notice.peer) == FleetRole::rogue || rogues_.contains(host.index()) ||
      (!notice.space.empty() && !layout_.is_trusted(notice.space))) {
    return false;
  }
  if (explains(host, notice)) return false;
  if (notice.kind == node::Notice::Kind::changed && !node::is_system_space(notice.space)) {
    note_change(host, notice.space);
    if (!may_diverge(notice.space)) checks_.certify(host, notice.space);
    consult_oracle(host, notice.space);
    check_budget(host, notice.space);
    if (const auto wrong = deadlines_.check(host, notice.space, world_.now())) {
      world_.fail(Promise::deadlines, *wrong);
    }
  }
  return true;
}

}  // namespace rejoin::simulation
