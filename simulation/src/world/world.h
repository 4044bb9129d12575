// The simulated cluster: its time, network and hosts, and the result so far. Workloads, faults and
// checks work on it, and it knows none of them. Runner (runner/runner.h) puts them together.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "hosts/commits.h"
#include "hosts/host.h"
#include "measure/meter.h"
#include "network/network.h"
#include "network/priority_schedule.h"
#include "rejoin/simulation/run.h"
#include "timeline/event_queue.h"
#include "timeline/trace.h"

namespace rejoin::simulation {

class World : public Cluster {
 public:
  struct Writer {
    NodeIndex host;
    std::string space;
    std::uint64_t disks_lost;  // of the host before it wrote under this id
  };

  // ---- Cluster ----
  Duration now() const override { return queue_.now(); }
  void after(Duration delay, std::function<void()> action) override {
    queue_.after(delay, std::move(action));
  }
  Random& random() override { return workload_random_; }
  bool begin_step(std::uint64_t client, std::uint64_t step) override;
  NodeIndex draw_node() override;
  const Scenario& scenario() const override { return scenario_; }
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
  const node::CoreCounters& counters(NodeIndex node) const override {
    return running_host(node, "counters").core().counters();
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

  // ---- Hosts. The Runner tells every part about a crash or a restart ----
  const std::vector<std::unique_ptr<Host>>& hosts() const { return hosts_; }
  std::vector<Host*> all_hosts() const;  // but those that are gone
  // It has left, or is a device that is switched off.
  virtual bool is_gone(NodeIndex node) const = 0;
  virtual void crash(NodeIndex node, bool keep_disk) = 0;  // a node that is up
  virtual void restart(NodeIndex node) = 0;                // a node that is down

  EventQueue& queue() { return queue_; }
  Network& network() { return *network_; }
  HostServices& services() { return *services_; }
  Workload& workload() { return *workload_; }
  const Random& root_random() const { return random_; }  // for forks (timeline/streams.h)

  // ---- Spaces and writes ----
  bool is_durable(const std::string& space) const;
  static bool is_of_workload(const std::string& space) { return space != node::members_space; }
  const std::map<ReplicaId, Writer>& writers() const { return writers_; }
  // Of Space::write_defaults(), which belong to no node.
  std::set<ReplicaId>& default_writers() { return default_writers_; }
  void note_commit(const Host& host, const std::string& space, const Event& event);
  void note_losses(const Host& host);
  // Meanwhile the workload reads for a check, and not for a client.
  void set_inspecting(bool is_inspecting) { is_inspecting_ = is_inspecting; }

  // ---- Reporting ----
  RunResult& result() { return result_; }
  Recorder* recorder() const { return recorder_.get(); }  // null when nobody records
  bool is_observed() const { return trace_.enabled() || recorder_ != nullptr; }
  void moment(const std::string& text);

 protected:
  World(const Scenario& scenario, const RunOptions& options);
  Network& make_network(Endpoints& endpoints);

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

  const Scenario& scenario_;
  const bool has_own_workload_;
  RunPlace* const place_;
  const Random random_;
  Random workload_random_;  // of the step under way
  EventQueue queue_;
  PrioritySchedule schedule_{queue_};
  std::unique_ptr<Recorder> recorder_;
  Trace trace_;
  std::unique_ptr<Workload> workload_;
  std::unique_ptr<Network> network_;
  std::unique_ptr<HostServices> services_;
  std::vector<std::unique_ptr<Host>> hosts_;
  std::map<ReplicaId, Writer> writers_;
  std::set<ReplicaId> default_writers_;
  Commits commits_;
  std::unique_ptr<Meter> meter_;  // of a deployment
  RunResult result_;
  bool is_inspecting_ = false;
};

}  // namespace rejoin::simulation
