// One run. It builds the World, the workload and the parts that act on the cluster or check it,
// tells each what happens, and takes the steps.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "application/application.h"
#include "attachments/attachment_clients.h"
#include "fleet/fleet.h"
#include "rejoin/simulation/run.h"
#include "world/clones.h"
#include "world/connections.h"
#include "world/faults.h"
#include "world/healing.h"
#include "world/member_changes.h"
#include "world/orchestrator.h"
#include "world/removable_spaces.h"
#include "world/state_checks.h"
#include "world/step_limit.h"
#include "world/world.h"

namespace rejoin::simulation {

class Runner final : public World, public HostObserver, public SendObserver, public FaultTargets {
 public:
  Runner(const Scenario& scenario, const RunOptions& options);
  ~Runner() override;
  RunResult run();
  Measurements take_measurements() { return std::move(measured_); }  // of a deployment that has run

  // ---- Cluster ----
  bool healing() const override { return healing_.has_begun(); }
  std::vector<std::string> durable_at(NodeIndex node, const std::string& space,
                                      const Dot& dot) override;
  std::vector<std::pair<std::string, std::uint64_t>> messages_sent() const override {
    return {sent_kinds_.begin(), sent_kinds_.end()};
  }
  void count(const std::string& what, std::uint64_t by) override { World::count(what, by); }

 private:
  // ---- HostObserver ----
  void clock_moved(Host& host, const std::string& space) override;
  void send(Host& from, node::Send message) override {
    connections_.send(from, std::move(message));
  }
  void dial(Host& from, const node::Dial& dial) override { connections_.dial(from, dial); }
  void expired(Host& host) override;
  void answered(Host& host, const node::RightsAnswers::Answer& answer) override;
  void writes_as(Host& host, const std::string& space, const ReplicaId& replica) override;
  void notice(Host& host, const node::Notice& notice) override;
  void history(Host& host, const node::HistoryMessage& message) override;
  void attachment(Host& host, const node::AttachmentMessage& message) override;
  void store_damaged(Host& host) override;
  void broken(Promise promise, const std::string& what) override { fail(promise, what); }
  // ---- SendObserver ----
  void sending(Host& from, NodeIndex to, const node::Send& send) override;
  void unroutable(Host& from, NodeIndex to, const node::Send& send) override {
    healing_.overhear(from.index(), to, send);
  }
  // ---- World and FaultTargets ----
  bool is_gone(NodeIndex node) const override;
  void crash(NodeIndex node, bool keep_disk) override;
  Clones& clones() override { return clones_; }
  Connections& connections() override { return connections_; }
  void restart(NodeIndex node) override;
  void began(std::uint64_t id, const PlannedFault& fault) override {
    if (meter_) meter_->cuts().began(id, fault);
  }
  void ended(std::uint64_t id) override {
    if (meter_) meter_->cuts().ended(id);
  }

  void run_steps();
  // Tells the workload when the disk gave back less than it had acknowledged before.
  void check_disk(Host& host, std::uint64_t betrayals_before);
  // ---- runner_setup.cpp ----
  node::NodeOptions config_of(NodeIndex node, const std::vector<NodeIndex>& peers) const;
  void make_hosts();
  void deploy();
  void free_idle_memory();

  void step();
  void finish();

  const std::function<void(Duration)> progress_;
  const std::uint64_t steps_end_;  // the run is broken off there
  Clones clones_{*this};
  Orchestrator orchestrator_{*this};
  MemberChanges members_{*this, orchestrator_};
  RemovableSpaces removable_{*this};
  StateChecks checks_{*this, clones_};
  Connections connections_{*this, members_, *this, scenario_.nodes.size()};
  Faults faults_;
  Healing healing_{*this, faults_, clones_, checks_, members_, orchestrator_, removable_};
  Fleet* fleet_ = nullptr;                                         // the workload, if it is one
  Application* application_ = nullptr;                             // likewise
  std::unique_ptr<AttachmentClients> attachments_;                 // null without them
  std::vector<std::pair<const char*, std::uint64_t>> sent_kinds_;  // few, and found by address
  std::unique_ptr<StepLimit> step_limit_;
  Measurements measured_;
};

}  // namespace rejoin::simulation
