// The workload of a scenario with a [fleet]: devices that write, go absent, are replaced and
// misbehave, and what must hold when the faults have ended.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "fleet/deadlines.h"
#include "fleet/late_insertions.h"
#include "fleet/oracle_writes.h"
#include "fleet/rogue.h"
#include "fleet/shop_writes.h"
#include "fleet/status_check.h"
#include "hosts/host.h"
#include "rejoin/simulation/workload.h"
#include "scenario/fleet_layout.h"
#include "world/healing.h"
#include "world/world.h"

namespace rejoin::simulation {

class Fleet final : public Workload {
 public:
  Fleet(World& world, Clones& clones, StateChecks& checks, Healing& healing, const Random& random);

  const FleetLayout& layout() const { return layout_; }
  // The nodes that replicate the member list; empty: all.
  std::set<NodeIndex> members() const;
  bool is_switched_off(NodeIndex node) const { return off_.contains(node); }
  // The directions in which a device adds to the idle traffic, apart from that to its hub.
  std::size_t further_links(NodeIndex node) const;

  // ---- Workload. The spaces differ from node to node, so the fleet opens and checks them. ----
  std::vector<Space> spaces() const override { return {}; }
  void start(Cluster& cluster) override;
  void restarted(NodeIndex node) override;
  void disk_lost(NodeIndex node) override;
  void finished() override;

  // ---- What the world observes ----
  void note_crash(const Host& host) { writes_.note_crash(host); }
  void note_send(const Host& from, NodeIndex to, const node::Send& send);
  void note_history(const Host& host, const node::HistoryMessage& message);
  // Returns false if a rogue explains the notice, so that it is no failure.
  bool note(Host& host, const node::Notice& notice);

  // Switches off the devices that are still absent.
  void heal();
  // Describes why the fleet is not at rest yet; empty when it is. It must first come to rest while
  // the absent devices stay off and the rogues go on, and then again with all honest devices.
  std::string settle();

 private:
  Host& host(NodeIndex node) const;
  std::vector<const Host*> running_hubs() const;
  std::vector<Host*> keepers_of(const FleetLayout::Space& space) const;

  void write_later(NodeIndex node, Duration mean);
  void write(NodeIndex node);
  void try_read_only_write(Host& device);
  void plan_absences();
  void be_absent(const FleetLayout::Site& site, Duration lasts);
  void cut_uplink(const FleetLayout::Site& site, bool is_cut);
  void switch_off(NodeIndex node);
  void switch_on(NodeIndex node);
  void replace_later();
  void replace(NodeIndex node);
  void restore(NodeIndex node, const std::function<bool()>& install);
  // ---- fleet_accidents.cpp ----
  void plan_hub_restores();
  void check_devices_stay_out(NodeIndex hub, Duration restored_at);
  void confirm_restores();
  void note_change(const Host& changed, const std::string& space);
  bool may_diverge(const std::string& space) const;
  void damage_later();
  void damage(const FleetLayout::Space& space);
  bool explains(const Host& host, const node::Notice& notice) const;
  void discard_local_held_writes();
  // ---- fleet_moves.cpp ----
  void reload_rules_later();
  void check_known_hubs();
  void move_from_first_hub();
  void cut_first_hub(bool is_cut);
  std::string settle_move();
  // ---- fleet_budgets.cpp ----
  Status use_budget(Host& writer, const std::string& space);
  void check_budget(const Host& host, const std::string& space);

  void watch();
  void consult_oracle(const Host& host, const std::string& space);
  void check_status(const std::vector<const Host*>& hubs);

  std::string unsettled() const;
  std::string unsettled(const FleetLayout::Space& space) const;
  std::string wrong_status(const Host& hub) const;
  std::string wrong_held_count(const Host& hub) const;

  World& world_;
  Clones& clones_;
  StateChecks& checks_;
  Healing& healing_;
  const FleetLayout layout_;
  const FleetOptions& options_ = layout_.options();
  Random random_;
  Deadlines deadlines_;
  ShopWrites writes_{deadlines_};
  OracleWrites oracle_;
  LateInsertions late_;
  StatusCheck status_check_;
  std::map<NodeIndex, Rogue> rogues_;
  std::set<NodeIndex> off_;
  std::map<NodeIndex, Duration> cut_off_;            // since when
  std::set<std::string> damaged_;                    // spaces
  std::map<NodeIndex, node::KnownHubs> known_hubs_;  // by each device's current process
  bool has_moved_ = false;
  bool is_first_hub_cut_ = false;
  bool has_lost_hub_ = false;
  bool has_restored_hub_ = false;
  Duration confirmed_at_{-1};  // when an operator last confirmed a restore
  bool have_all_returned_ = false;
  std::uint64_t hub_cells_max_ = 0;
  std::uint64_t hub_bytes_max_ = 0;
};

}  // namespace rejoin::simulation
