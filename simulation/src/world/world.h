// One run: the cluster, what happens to it, and everything that must hold.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "measure/meter.h"
#include "network/network.h"
#include "network/priority_schedule.h"
#include "rejoin/simulation/run.h"
#include "world/clones.h"
#include "world/commits.h"
#include "world/connections.h"
#include "world/event_queue.h"
#include "world/faults.h"
#include "world/healing.h"
#include "world/host.h"
#include "world/member_changes.h"
#include "world/orchestrator.h"
#include "world/removable_spaces.h"
#include "world/state_checks.h"
#include "world/step_limit.h"
#include "world/trace.h"

namespace rejoin::simulation {

class Application;
class AttachmentClients;
class Fleet;

class World final : public Cluster, public HostObserver, public FaultTargets {
 public:
  World(const Scenario& scenario, const RunOptions& options);
  ~World() override;
  RunResult run();
  Measurements take_measurements() { return std::move(measured_); }  // of a deployment that has run

  // ---- Cluster ----
  Duration now() const override { return queue_.now(); }
  void after(Duration delay, std::function<void()> action) override {
    queue_.after(delay, std::move(action));
  }
  Random& random() override { return workload_random_; }
  bool begin_step(std::uint64_t client, std::uint64_t step) override;
  NodeIndex draw_node() override;
  const Scenario& scenario() const override { return scenario_; }
  bool healing() const override { return healing_.has_begun(); }
  std::size_t node_count() const override { return hosts_.size(); }
  const std::string& node_name(NodeIndex node) const override { return host_at(node).name(); }
  NodeIndex node_index(const std::string& name) const override;
  bool reachable(NodeIndex node) const override { return up(node) && !hosts_[node]->paused(); }
  bool up(NodeIndex node) const override {
    return host_at(node).up() && hosts_[node]->has_all_spaces();
  }
  const Document& document(NodeIndex node, const std::string& space) const override {
    Host& host = running_host(node, "document");
    if (!is_inspecting_) host.wake(space);
    return host.document(space);
  }
  bool shows(NodeIndex node, const std::string& space, const Clock& token) const override {
    running_host(node, "shows").wake(space);
    if (hosts_[node]->core().is_awake(space)) return hosts_[node]->core().shows(space, token);
    return hosts_[node]->document(space).includes(token);
  }
  std::vector<node::AffinityCandidate> affinity_candidates(NodeIndex node) const override {
    return running_host(node, "affinity_candidates").core().affinity_candidates();
  }
  Result<node::Committed> transact(NodeIndex node, const std::string& space,
                                   const std::string& author,
                                   const std::function<Status(Transaction&)>& write) override;
  void answer_requests(NodeIndex node, const std::string& space,
                       const node::AnswerRule& rule) override;
  bool durable_here(NodeIndex node, const std::string& space, const Dot& dot) override;
  std::vector<std::string> durable_at(NodeIndex node, const std::string& space,
                                      const Dot& dot) override;
  const node::CoreCounters& counters(NodeIndex node) const override {
    return running_host(node, "counters").core().counters();
  }
  std::vector<std::pair<std::string, std::uint64_t>> messages_sent() const override {
    return {sent_kinds_.begin(), sent_kinds_.end()};
  }
  using Cluster::fail;
  void fail(Promise promise, const std::string& what) override;
  void fail(const std::string& check, const std::string& what) override;
  void check(PropertyKind kind, const std::string& name, bool holds,
             const std::string& detail) override;
  void narrate(std::optional<NodeIndex> node, const std::string& line) override;
  bool failed() const override { return !result_.failure.empty(); }
  void count(const std::string& what, std::uint64_t by) override { result_.counts[what] += by; }
  void trace(const std::string& line) override { trace_.line(queue_.now(), line); }
  void explain(const std::string& line) override {
    trace(line);
    if (recorder_) recorder_->explain(line);
  }

 private:
  friend class Application;
  friend class Clones;
  friend class Connections;
  friend class ExclusiveWorkload;
  friend class Fleet;
  friend class Healing;
  friend class MemberChanges;
  friend class Orchestrator;
  friend class RemovableSpaces;
  friend class Rogue;
  friend class StateChecks;

  struct Writer {
    NodeIndex host;
    std::string space;
    std::uint64_t disks_lost;  // of the host before it wrote under this id
  };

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
  // ---- FaultTargets ----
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

  // For the calls of a workload. They throw the exceptions of misuse.h.
  Host& host_at(NodeIndex node) const {
    if (node >= hosts_.size()) throw_misuse(node, "");
    return *hosts_[node];
  }
  Host& running_host(NodeIndex node, const char* call) const {
    if (!host_at(node).up()) throw_misuse(node, call);
    return *hosts_[node];
  }
  [[noreturn]] void throw_misuse(NodeIndex node, const char* call) const;

  void run_steps();
  void sending(Host& from, NodeIndex to, const node::Send& send);
  bool is_durable(const std::string& space) const;
  static bool is_of_workload(const std::string& space) { return space != node::members_space; }
  // Tells the workload when the disk gave back less than it had acknowledged before.
  void check_disk(Host& host, std::uint64_t betrayals_before);
  // ---- world_setup.cpp ----
  node::NodeOptions config_of(NodeIndex node, const std::vector<NodeIndex>& peers) const;
  void make_hosts();
  void deploy();
  void free_idle_memory();

  void note_commit(const Host& host, const std::string& space, const Event& event);
  void note_losses(const Host& host);
  void moment(const std::string& text);
  void step();
  std::vector<Host*> all_hosts() const;  // but those that are gone
  bool is_gone(NodeIndex node) const;    // it has left, or is a device that is switched off
  void finish();

  const Scenario& scenario_;
  const bool has_own_workload_;
  RunPlace* const place_;
  const std::function<void(Duration)> progress_;
  const std::uint64_t steps_end_;  // the run is broken off there
  Random random_;
  Random workload_random_;  // of the step under way
  Random liveness_random_;
  EventQueue queue_;
  PrioritySchedule schedule_{queue_};
  std::unique_ptr<Recorder> recorder_;  // null when nobody records
  Trace trace_;
  std::unique_ptr<Workload> workload_;
  Fleet* fleet_ = nullptr;  // the workload, if it is one
  Application* application_ = nullptr;  // likewise
  std::unique_ptr<Network> network_;
  std::unique_ptr<HostServices> services_;
  std::vector<std::unique_ptr<Host>> hosts_;
  std::unique_ptr<Faults> faults_;
  std::unique_ptr<AttachmentClients> attachments_;  // null without them
  std::map<ReplicaId, Writer> writers_;
  std::set<ReplicaId> default_writers_;  // of Space::write_defaults(), which belong to no node
  std::vector<std::pair<const char*, std::uint64_t>> sent_kinds_;  // few, and found by address
  std::optional<StepLimit> step_limit_;
  Commits commits_;
  std::unique_ptr<Meter> meter_;  // of a deployment
  Measurements measured_;
  RunResult result_;
  Connections connections_{*this, scenario_.nodes.size()};
  Clones clones_{*this};
  MemberChanges members_{*this};
  Orchestrator orchestrator_{*this};
  RemovableSpaces removable_{*this};
  StateChecks checks_{*this};
  Healing healing_{*this};
  bool is_inspecting_ = false;  // the workload reads for a check, and not for a client
};

}  // namespace rejoin::simulation
