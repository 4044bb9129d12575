#include "scenario/fleet_layout.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/core.h"

namespace rejoin::simulation {

namespace {
constexpr char board_space[] = "board";
}  // namespace

std::optional<FleetRole> fleet_role(const std::string& name) {
  if (name.find('*') != std::string::npos) return std::nullopt;
  if (name.starts_with("hub-")) return FleetRole::hub;
  const std::vector<node::DeviceRule> devices{{"shop-{site}-*"}, {"rogue-{site}-*"}};
  if (!node::permissions_of(devices, name)) return std::nullopt;
  return name.starts_with("shop-") ? FleetRole::shop : FleetRole::rogue;
}

FleetLayout::FleetLayout(const Scenario& scenario) : scenario_(scenario) {
  make_rules();
  std::vector<NodeIndex> devices;
  std::map<std::string, std::size_t> site_numbers;
  for (NodeIndex index = 0; index < scenario.nodes.size(); ++index) {
    Node& node =
        nodes_.emplace_back(Node{fleet_role(scenario.nodes[index]).value_or(FleetRole::hub)});
    if (node.role == FleetRole::hub) {
      hubs_.push_back(index);
      continue;
    }
    (node.role == FleetRole::shop ? shops_ : rogues_).push_back(index);
    devices.push_back(index);
    node.permissions =
        node::permissions_of(rules_, scenario.nodes[index]).value_or(node::Permissions());
    node.site = site_numbers.try_emplace(node.permissions.site, sites_.size()).first->second;
    if (node.site == sites_.size()) sites_.emplace_back();
    sites_[node.site].push_back(index);
  }

  add_space(catalogue_space, devices, true);
  if (options_.shared_writes) add_space(board_space, shops_, true);
  for (const NodeIndex device : devices) add_space(scenario.nodes[device], {device}, false);
  for (const Site& site : sites_) {
    if (site.size() > 1) add_space("site-" + permissions(site.front()).site, site, false);
  }
}

void FleetLayout::make_rules() {
  rules_ = {{"shop-{site}-*", {catalogue_space}, {"{name}", "site-{site}"}},
            {"rogue-{site}-*",
             {catalogue_space},
             {"{name}", "site-{site}", "notes-{name}-*"},
             rogue_space_bytes_max}};
  if (options_.shared_writes) rules_.front().write.emplace_back(board_space);
}

void FleetLayout::add_space(std::string name, std::vector<NodeIndex> devices, bool is_common) {
  for (const NodeIndex device : devices) nodes_[device].spaces.push_back(spaces_.size());
  const bool trusted = is_trusted(name);
  spaces_.push_back({std::move(name), std::move(devices), is_common, trusted});
}

bool FleetLayout::is_trusted(const std::string& space) const {
  return std::ranges::none_of(rogues_,
                              [&](NodeIndex rogue) { return permissions(rogue).may_write(space); });
}

node::PublicKeys FleetLayout::public_keys_of(NodeIndex node) const {
  node::PublicKeys keys;
  for (const NodeIndex hub : hubs_) {
    const std::string& name = scenario_.nodes[hub];
    if (options_.moves && (role(node) == FleetRole::hub || hub == hubs_.front()))
      keys[name] = {"key of " + name};
  }
  return keys;
}

node::NodeOptions FleetLayout::config_of(NodeIndex node) const {
  node::NodeOptions config;
  config.name = scenario_.nodes[node];
  config.directory = config.name;
  for (const NodeIndex hub : hubs_) {
    const bool is_unknown = options_.moves && role(node) != FleetRole::hub && hub != hubs_.front();
    if (hub != node && !is_unknown) config.peers[scenario_.nodes[hub]] = "";
  }
  node::OverlayConfig& overlay = config.overlay.emplace();
  const bool has_rules = options_.rules;
  if (role(node) == FleetRole::hub) {
    if (has_rules) {
      config.devices = rules_;
    } else {
      config.carried = {{.pattern = "shop-*"}, {.pattern = "site-*"}};
    }
    return config;
  }
  overlay.leaf = true;
  if (has_rules && site_of(node).size() > 1) {
    overlay.advertise = "sim://" + config.name;
  } else {
    config.listen.clear();
  }
  return config;
}

}  // namespace rejoin::simulation
