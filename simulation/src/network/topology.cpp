#include "network/topology.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>

#include "network/places.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/node/node.h"

namespace rejoin::simulation {

namespace {

constexpr NodeIndex overlay_seeds = 3;

void connect(Neighbours& all, NodeIndex a, NodeIndex b) {
  if (a == b) return;
  all[a].push_back(b);
  all[b].push_back(a);
}

// A ring, which keeps everybody connected, with shortcuts: half of the further links of a node are
// its own choice, the others those by which it is chosen. It chooses by the highest of one draw for
// each other node (rendezvous hashing), so that a cluster that lacks a node has most of the links
// of one that has it.
void add_random_links(Neighbours& all, const Scenario& scenario, const Random& random) {
  const std::size_t count = scenario.nodes.size();
  const std::size_t chosen = std::min<std::size_t>((scenario.degree - 2) / 2, count - 1);
  std::vector<std::uint64_t> labels;
  for (const auto& name : scenario.nodes) labels.push_back(hash_bytes(name).low);
  for (NodeIndex node = 0; node < count; ++node) {
    const Random own = random.fork(labels[node]);
    std::vector<std::pair<std::uint64_t, NodeIndex>> draws;
    for (NodeIndex other = 0; other < count; ++other) {
      if (other != node) draws.emplace_back(own.fork(labels[other]).next(), other);
    }
    std::partial_sort(draws.begin(), draws.begin() + static_cast<std::ptrdiff_t>(chosen),
                      draws.end(), std::greater<>());
    for (std::size_t i = 0; i < chosen; ++i) connect(all, node, draws[i].second);
  }
}

Neighbours reached_by(const Scenario& scenario) {
  Neighbours all(scenario.nodes.size());
  for (NodeIndex node = 0; node < all.size() && !scenario.configs.empty(); ++node) {
    const auto& peers = scenario.configs.at(scenario.nodes[node]).content->peers;
    for (NodeIndex other = 0; other < all.size(); ++other) {
      if (other != node && peers.contains(scenario.nodes[other])) all[node].push_back(other);
    }
  }
  for (const Group& group : scenario.deployment->groups) {
    if (group.reaches.empty()) continue;
    const std::set<NodeIndex> reached = nodes_called(scenario, group.reaches);
    for (const NodeIndex node : nodes_called(scenario, group.nodes)) {
      all[node].assign(reached.begin(), reached.end());
      std::erase(all[node], node);
    }
  }
  return all;
}

void add_stated_links(Neighbours& all, const Scenario& scenario) {
  const Neighbours reached = reached_by(scenario);
  for (NodeIndex node = 0; node < all.size(); ++node) {
    for (const NodeIndex other : reached[node]) connect(all, node, other);
  }
}

}  // namespace

bool has_stated_links(const Scenario& scenario) {
  if (!scenario.configs.empty()) return scenario.topology != Topology::overlay;
  return scenario.deployment &&
         std::ranges::any_of(scenario.deployment->groups,
                             [](const Group& group) { return !group.reaches.empty(); });
}

Neighbours dialled_by(const Scenario& scenario, const Random& random) {
  const bool is_stated = has_stated_links(scenario) || !scenario.configs.empty();
  return is_stated ? reached_by(scenario) : neighbours_of(scenario, random);
}

std::size_t seeds_of(const Scenario& scenario) {
  return scenario.topology == Topology::overlay ? overlay_seeds : 1;
}

Neighbours neighbours_of(const Scenario& scenario, const Random& random) {
  const std::size_t count = scenario.nodes.size();
  Neighbours all(count);
  switch (scenario.topology) {
    case Topology::mesh:
      if (has_stated_links(scenario)) {
        add_stated_links(all, scenario);
        break;
      }
      for (NodeIndex a = 0; a < count; ++a) {
        for (NodeIndex b = 0; b < a; ++b) connect(all, a, b);
      }
      break;
    case Topology::star:
      for (NodeIndex a = 1; a < count; ++a) connect(all, 0, a);
      break;
    case Topology::overlay:
      for (NodeIndex a = 1; a < count; ++a) {
        for (NodeIndex seed = 0; seed < std::min<NodeIndex>(a, overlay_seeds); ++seed) {
          connect(all, a, seed);
        }
      }
      break;
    case Topology::line:
    case Topology::ring:
    case Topology::random:
      for (NodeIndex a = 1; a < count; ++a) connect(all, a - 1, a);
      if (scenario.topology != Topology::line) connect(all, count - 1, 0);
      if (scenario.topology == Topology::random) add_random_links(all, scenario, random);
      break;
  }
  for (auto& neighbours : all) {
    std::sort(neighbours.begin(), neighbours.end());
    neighbours.erase(std::unique(neighbours.begin(), neighbours.end()), neighbours.end());
  }
  return all;
}

}  // namespace rejoin::simulation
