#include "network/places.h"

#include <algorithm>
#include <filesystem>
#include <map>

namespace rejoin::simulation {

std::string provider_of(const LinkOptions& link) {
  std::filesystem::path file = link.up.file.empty() ? link.down.file : link.up.file;
  for (const char* ending : {".gz", ".zst", ".up", ".down"}) {
    if (file.extension() == ending) file.replace_extension();
  }
  return file.filename().string();
}

std::vector<Place> places_of(const Scenario& scenario) {
  std::vector<Place> places(scenario.nodes.size());
  std::map<std::string, NodeIndex> index;
  for (NodeIndex node = 0; node < places.size(); ++node) {
    const std::string& name = scenario.nodes[node];
    const std::size_t last = name.find_last_not_of("0123456789-_ ");
    places[node].group = last == std::string::npos ? name : name.substr(0, last + 1);
    index[name] = node;
  }
  for (const LinkOptions& link : scenario.network.links) {
    if (link.nodes.empty() || !index.contains(link.nodes[0]) || provider_of(link).empty()) continue;
    places[index[link.nodes[0]]].provider = provider_of(link);
  }
  if (!scenario.deployment) return places;
  for (const Group& group : scenario.deployment->groups) {
    for (std::size_t i = 0; i < group.nodes.size() && index.contains(group.nodes[i]); ++i) {
      Place& place = places[index[group.nodes[i]]];
      place.group = group.name;
      place.declared = &group;
      if (group.providers.empty()) continue;
      const std::size_t first = group.one_radio ? 0 : i;
      place.provider = group.providers[first % group.providers.size()];
      place.radio = index[group.nodes[first]];
    }
  }
  return places;
}

std::set<NodeIndex> nodes_called(const Scenario& scenario, const Names& names) {
  const std::vector<Place> places = places_of(scenario);
  std::set<NodeIndex> nodes;
  for (const std::string& name : names) {
    const bool is_node = std::ranges::count(scenario.nodes, name) > 0;
    for (NodeIndex node = 0; node < places.size(); ++node) {
      if (name == (is_node ? scenario.nodes[node] : places[node].group)) nodes.insert(node);
    }
  }
  return nodes;
}

std::set<NodeIndex> nodes_called_or_all(const Scenario& scenario, const Names& names) {
  return nodes_called(scenario, names.empty() ? scenario.nodes : names);
}

}  // namespace rejoin::simulation
