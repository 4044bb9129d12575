#include "scenario/read_configs.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>

#include "rejoin/node/node.h"
#include "scenario/checks.h"
#include "scenario/read_deployment.h"

namespace rejoin::simulation {

void read_configs(TomlTable& top, Scenario& scenario, TomlProblems& problems) {
  const toml::table* files = top.table("config");
  if (files == nullptr) return;
  TomlTable table(*files, "config", problems);
  const bool lists_nodes = top.has("nodes");
  if (!lists_nodes && !top.has("group")) scenario.nodes.clear();
  for (const auto& entry : *files) {
    const std::string key(entry.first.str());
    std::string file;
    table.read(key, file);
    const auto path = std::filesystem::path(scenario.source).parent_path() / file;
    auto options = node::NodeOptions::from_toml_file(path.string());
    if (!options) return table.problem(key, table.full(key) + ": " + options.error().to_string());
    if (options->overlay) scenario.topology = Topology::overlay;
    // The absolute path lets a trace or a shrunk scenario in another directory find the file.
    const Recorded<node::NodeOptions> config{
        std::filesystem::absolute(path).lexically_normal().string(),
        std::make_shared<const node::NodeOptions>(*std::move(options))};
    for (const std::string& name : with_groups_spelled_out(scenario, {key})) {
      if (!lists_nodes && std::ranges::count(scenario.nodes, name) == 0) {
        scenario.nodes.push_back(name);
      }
      // A node's own entry overrides its group's.
      if (name == key || !files->contains(name)) scenario.configs[name] = config;
    }
  }
}

std::string why_no_configs(const Scenario& scenario) {
  if (scenario.configs.empty()) return "";
  const auto has_reaches = [](const Group& group) { return !group.reaches.empty(); };
  if (!scenario.deployment) return "config: requires a deployment";
  if (std::ranges::any_of(scenario.deployment->groups, has_reaches) || scenario.leaf_nodes > 0 ||
      scenario.turnover) {
    return "config: defines the links, so it cannot be combined with group.reaches, leaf_nodes or "
           "turnover";
  }
  for (const std::string& name : scenario.nodes) {
    if (!scenario.configs.contains(name)) return "config: there is no file for \"" + name + '"';
  }
  for (const auto& [name, config] : scenario.configs) {
    if (std::ranges::count(scenario.nodes, name) == 0) return "config: " + no_node(name);
    if (!config.content) return "config." + name + ": the file is named but has not been loaded";
    // Shrinking removes nodes, but cannot change the files.
    if (scenario.seed) continue;
    for (const auto& [peer, endpoint] : config.content->peers) {
      if (std::ranges::count(scenario.nodes, peer) > 0) continue;
      return "config." + name + ": peers: " + no_node(peer);
    }
  }
  return "";
}

}  // namespace rejoin::simulation
