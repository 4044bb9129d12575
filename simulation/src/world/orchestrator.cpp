#include "world/orchestrator.h"

#include <algorithm>

#include "timeline/streams.h"

namespace rejoin::simulation {

namespace {
constexpr Duration stop_poll_interval = std::chrono::milliseconds(20);
constexpr char discovery_knob[] = "discover_interval";
}  // namespace

bool Orchestrator::has_discovery() const {
  const Scenario& scenario = world_.scenario();
  const auto knob = scenario.core.find(discovery_knob);
  return scenario.topology == Topology::overlay && !scenario.fleet && knob != scenario.core.end() &&
         knob->second.low > 0;
}

void Orchestrator::start() {
  if (!has_discovery()) return;
  random_ = world_.root_random().fork(for_discovery);
  for (const auto& host : world_.hosts()) {
    const auto micros = random_.draw(world_.scenario().core.at(discovery_knob));
    discover(host->index(), Duration(static_cast<std::int64_t>(micros)));
  }
}

// Each answer lacks half of the records, so that nodes first form islands.
void Orchestrator::discover(NodeIndex node, Duration interval) {
  for (const auto& other : world_.hosts()) {
    const NodeIndex index = other->index();
    if (random_.coin() || world_.failed() || !world_.reachable(node) || !world_.reachable(index) ||
        !other->listens() || world_.network().blocked(node, index)) {
      continue;
    }
    Host& host = *world_.hosts()[node];
    if (!host.core_options().overlay) continue;
    host.operate(
        [&](node::Core& core) { core.discovered(other->member_name(), host.local_now()); });
    world_.count("nodes discovered", 1);
  }
  world_.queue().after(interval, [this, node, interval] { discover(node, interval); });
}

void Orchestrator::stop(NodeIndex node, const std::function<void()>& remove) {
  if (world_.failed()) return;
  Host& host = *world_.hosts()[node];
  if (world_.now() + 2 * stop_poll_interval >= world_.scenario().duration) {
    was_any_killed_ = true;
    return remove();
  }
  bool is_done = false;
  if (world_.reachable(node)) {
    host.operate([&](node::Core& core) {
      const node::StopProgress progress = core.hand_over(host.local_now());
      const bool knows_others = core.members().size() > 1;
      is_done = knows_others && progress.peers.empty() && progress.spaces.empty() &&
                !progress.awaits_members && !core.neighbours().empty();
    });
  }
  if (!is_done) {
    world_.queue().after(stop_poll_interval, [this, node, remove] { stop(node, remove); });
    return;
  }
  Stopped& stopped = stopped_.emplace_back(Stopped{host.member_name(), {}});
  for (const auto& space : world_.services().spaces) {
    if (space.durable) stopped.clocks[space.name] = host.document(space.name).clock();
  }
  world_.count("graceful stops", 1);
  remove();
}

std::string Orchestrator::unsettled() const {
  const auto has_lost_data = [](const auto& host) {
    return host->disks_lost() > 0 || host->disk_betrayals() > 0;
  };
  if (was_any_killed_ || std::ranges::any_of(world_.hosts(), has_lost_data)) return {};
  for (const Stopped& stopped : stopped_) {
    for (const Host* host : world_.all_hosts()) {
      for (const auto& [space, clock] : stopped.clocks) {
        if (host->document(space).includes(clock)) continue;
        return host->name() + " lacks writes to " + space + " that " + stopped.member +
               " had when it stopped gracefully";
      }
      if (std::ranges::count(host->core().options().members, stopped.member) > 0) {
        return stopped.member + " has stopped gracefully, but is still a member at " + host->name();
      }
    }
  }
  return {};
}

}  // namespace rejoin::simulation
