// The roles of a simulated fleet's nodes, their spaces, and their configuration.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rejoin/api/options.h"
#include "rejoin/simulation/cluster.h"
#include "rejoin/simulation/scenario.h"

namespace rejoin::simulation {

enum class FleetRole { hub, shop, rogue };
std::optional<FleetRole> fleet_role(const std::string& name);

inline constexpr char catalogue_space[] = "catalogue";  // only hubs write it
inline constexpr std::uint64_t rogue_space_bytes_max = 32u << 10;

class FleetLayout {
 public:
  explicit FleetLayout(const Scenario& scenario);

  struct Space {
    std::string name;
    std::vector<NodeIndex> devices;  // that have it
    bool is_common = false;          // to the whole fleet; the hubs open it by themselves
    bool is_trusted = true;          // no rogue may write it
  };
  using Site = std::vector<NodeIndex>;

  const FleetOptions& options() const { return options_; }
  FleetRole role(NodeIndex node) const { return nodes_[node].role; }
  const std::vector<NodeIndex>& hubs() const { return hubs_; }
  const std::vector<NodeIndex>& shops() const { return shops_; }
  const std::vector<Site>& sites() const { return sites_; }
  const std::vector<Space>& spaces() const { return spaces_; }
  // These three are for devices.
  const Site& site_of(NodeIndex node) const { return sites_[nodes_[node].site]; }
  const std::vector<std::size_t>& spaces_of(NodeIndex node) const { return nodes_[node].spaces; }
  const node::Permissions& permissions(NodeIndex node) const { return nodes_[node].permissions; }
  // False for a name that a rogue may write, whether or not it is in spaces().
  bool is_trusted(const std::string& space) const;

  node::NodeOptions config_of(NodeIndex node) const;
  node::PublicKeys public_keys_of(NodeIndex node) const;  // empty unless the fleet moves

 private:
  struct Node {
    FleetRole role = FleetRole::hub;
    node::Permissions permissions = {};
    std::size_t site = 0;
    std::vector<std::size_t> spaces = {};
  };
  void make_rules();
  void add_space(std::string name, std::vector<NodeIndex> devices, bool is_common);

  const Scenario& scenario_;
  const FleetOptions options_ = scenario_.fleet.value_or(FleetOptions());
  std::vector<node::DeviceRule> rules_;
  std::vector<Node> nodes_;
  std::vector<NodeIndex> hubs_, shops_, rogues_;
  std::vector<Site> sites_;
  std::vector<Space> spaces_;
};

}  // namespace rejoin::simulation
