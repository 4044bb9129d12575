// Faults of provisioning and of small devices: clones, snapshots, wrong names and full memory.
#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "network/topology.h"
#include "world/faults.h"

namespace rejoin::simulation {

// An original and up to three clones. The hub of a star and the seeds of an overlay are spared.
std::vector<NodeIndex> Faults::draw_clones(Random& random) const {
  std::vector<NodeIndex> candidates, drawn;
  for (NodeIndex node = seeds_of(scenario_); node < hosts_.size(); ++node) {
    candidates.push_back(node);
  }
  for (auto left = random.between(2, 4); left > 0 && !candidates.empty(); --left) {
    std::swap(candidates[random.below(candidates.size())], candidates.back());
    drawn.push_back(candidates.back());
    candidates.pop_back();
  }
  return drawn;
}

void Faults::clone(const std::vector<NodeIndex>& nodes, Duration lasts) {
  Random random = luck_.at(queue_.now());
  if (nodes.size() < 2 || !targets_.clones().clone(nodes, random)) return;
  PlannedFault fault{FaultKind::clone, {}, lasts, {}, {}};
  for (const NodeIndex node : nodes) {
    fault.nodes.push_back(hosts_[node]->name());
    // Some start together, and others one after another.
    const Duration delay(random.coin() ? 0 : random.between_signed(0, lasts.count() / 2));
    queue_.after(delay, [this, node] {
      if (!healed_ && !hosts_[node]->up()) targets_.restart(node);
    });
  }
  begin(std::move(fault), [this, nodes] {
    // The cluster must converge despite duplicate names, if it is connected without the nodes that
    // the clones have replaced. Healing renames them afterwards.
    const bool stays_connected = scenario_.topology == Topology::mesh ||
                                 scenario_.topology == Topology::star ||
                                 scenario_.topology == Topology::overlay;
    const bool replaces_seed = *std::ranges::min_element(nodes) < seeds_of(scenario_);
    if (healed_ && stays_connected && !replaces_seed && !scenario_.liveness &&
        !has_stated_links(scenario_)) {
      return;
    }
    for (std::size_t i = 1; i < nodes.size(); ++i) targets_.clones().rename(nodes[i]);
  });
}

void Faults::roll_back(NodeIndex node, Duration lasts) {
  const std::function<bool()> restore = targets_.clones().snapshot(node);
  if (!restore) return;
  for (const Duration after : {lasts / 2, lasts}) {
    queue_.after(after, [this, node, restore] {
      if (!healed_ && restore()) targets_.restart(node);
    });
  }
  note({FaultKind::rollback, {}, lasts, {hosts_[node]->name()}, {}});
}

void Faults::impersonate(NodeIndex node, Duration lasts) {
  using Impostor = Connections::Impostor;
  const Impostor kind =
      luck_.at(queue_.now()).coin() ? Impostor::wrong_key : Impostor::other_cluster;
  const auto on = std::make_shared<bool>(true);
  const std::uint64_t device = next_id_;
  trace("impostor " + hosts_[node]->name());
  begin({FaultKind::impostor, {}, lasts, {hosts_[node]->name()}, {}}, [on] { *on = false; });
  alternate(
      on, true,
      [this, node, kind, device](bool) { targets_.connections().impersonate(node, kind, device); },
      std::chrono::seconds(1));
}

void Faults::limit_memory(NodeIndex node, Duration lasts) {
  constexpr std::uint64_t room_max = 8'192;
  trace("memory_pressure " + hosts_[node]->name());
  hosts_[node]->set_room(luck_.at(queue_.now()).below(room_max));
  begin({FaultKind::memory_pressure, {}, lasts, {hosts_[node]->name()}, {}},
        [this, node] { hosts_[node]->set_room(SIZE_MAX); });
}

}  // namespace rejoin::simulation
