// Whom faults keep apart, and how soon those agree whom they do not any more.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "hosts/commits.h"
#include "measure/measurements.h"
#include "network/topology.h"

namespace rejoin::simulation {

class Cuts {
 public:
  using Hosts = std::vector<std::unique_ptr<Host>>;

  // `ways`: who may talk with whom.
  Cuts(const Hosts& hosts, HostServices& services, const Commits& commits, Neighbours ways);

  void began(std::uint64_t id, const PlannedFault& fault);
  void ended(std::uint64_t id);
  void look_soon();  // a process has started or ended
  void clock_moved(const Host& host);

  bool were_connected(NodeIndex a, NodeIndex b, Duration since) const {
    return connected_since_[a * hosts_.size() + b] <= since;
  }
  const std::vector<Cut>& all() const { return cuts_; }

 private:
  struct Active {
    std::size_t cut;
    std::set<NodeIndex> nodes;
  };
  struct Mending {
    Active of;
    std::vector<Clock> wanted = {};  // by space: what any of them had at the fault's end
    std::set<NodeIndex> waiting = {};
  };

  bool are_apart(NodeIndex a, NodeIndex b) const;
  std::vector<NodeIndex> find_islands() const;
  void look();
  std::optional<NodeIndex> common_island(const Active& fault) const;
  std::vector<Clock> known_on(NodeIndex island) const;
  void begin_mending(const Active& fault);
  std::uint64_t lacking(NodeIndex node, const Mending& mending) const;
  void conclude(const Active& fault, Cut::Outcome outcome);

  const Hosts& hosts_;
  HostServices& services_;
  const Commits& commits_;
  const Neighbours ways_;
  std::vector<Cut> cuts_;
  std::map<std::uint64_t, Active> active_;
  std::vector<Active> just_ended_;
  std::vector<Mending> mending_;
  std::vector<NodeIndex> island_;          // of each node: the first that it reaches
  std::vector<Duration> connected_since_;  // of each pair; max() while they are apart
  bool will_look_ = false;
};

}  // namespace rejoin::simulation
