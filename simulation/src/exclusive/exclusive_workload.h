// Clients that make exclusive writes and spend a budget on every node, while nodes stop gracefully.
//
// Each exclusive write must see all earlier ones that have survived. The faults end halfway
// through the run, and every node must then obtain the ownership, and the rights that exist.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/rights_sharing.h"
#include "rejoin/simulation/workload.h"
#include "world/faults.h"
#include "world/world.h"

namespace rejoin::simulation {

class ExclusiveWorkload final : public Workload {
 public:
  ExclusiveWorkload(World& world, Faults& faults) : world_(world), faults_(faults) {}

  std::vector<Space> spaces() const override;
  void start(Cluster& cluster) override;
  void crashed(NodeIndex node) override;
  void lost(NodeIndex node, const std::string& space, const ReplicaId& writer,
            Sequence kept) override;
  std::optional<std::string> wrong_state(NodeIndex node, const std::string& space) override;
  std::optional<Dot> write_at(NodeIndex node, const std::string& space) override;

 private:
  struct Take {
    node::PatientDecrement fetch;
    std::int64_t amount;
    Duration deadline;
  };
  // Of one process.
  struct Client {
    std::map<std::string, node::SpacePin> turns;  // by space
    std::optional<Take> take;
    node::RightsSharing sharing;
    std::map<std::string, Duration> refused_since;  // by what was refused
    bool is_stopping = false;
  };

  void step(NodeIndex node, std::uint64_t number, Duration every);
  void begin_write(NodeIndex node, const std::string& space);
  void begin_take(NodeIndex node);
  void poll();
  void watch_faults();
  void continue_writes(NodeIndex node);
  void write_exclusively(NodeIndex node, const std::string& space);
  void continue_take(NodeIndex node);
  void continue_stop(NodeIndex node);
  void note_outcome(NodeIndex node, const std::string& what, const Status& outcome);

  World& world_;
  Faults& faults_;
  std::vector<Client> clients_;
  std::map<std::string, std::vector<Dot>> order_;  // of the exclusive writes, by space
  bool have_met_ = false;                          // all nodes know all members
  Duration calm_since_{0};
};

}  // namespace rejoin::simulation
