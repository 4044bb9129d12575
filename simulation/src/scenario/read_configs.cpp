#include "scenario/read_configs.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>

#include "rejoin/node/node.h"
#include "scenario/deployment_checks.h"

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

}  // namespace rejoin::simulation
