// A workload that uses the nodes as a real application does: through their runtime and server.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "application/node_process.h"
#include "application/threads.h"
#include "rejoin/simulation/workload.h"
#include "world/healing.h"

namespace rejoin::simulation {

class Application : public Workload, public ProcessOwner {
 public:
  Application();
  ~Application() override;

  std::vector<Space> spaces() const final { return {}; }  // it opens its own

  // ---- For the world ----
  void attach(World& world, Faults& faults, Healing& healing);
  std::shared_ptr<HostProcess> make_process(Host& host, node::CoreOptions options);
  void begin_healing();
  // The application's own steps, which the limit on the run's steps allows for.
  virtual std::uint64_t activity() const { return threads_->turns(); }
  virtual void stop();  // ends all threads, while the hosts still exist

  // ---- ProcessOwner ----
  Cluster& cluster() const final;
  Threads& threads() const final { return *threads_; }
  void declare(const Space& space) final;
  void note_commit(Host& host, const std::string& space, const Event& event) final;
  void note_defaults(const Event& event) final;
  bool narrates_reads() const override { return false; }
  void run_guarded(const std::function<void()>& code) final;

  NodeProcess* process_of(NodeIndex node) const;  // null while it is down
  bool has_client_fault(NodeIndex node, FaultKind kind) const;

 protected:
  virtual void healed() = 0;  // all faults have ended for good

  bool is_observed() const;    // by a trace or a recording
  Recorder* recorder() const;  // may be null
  std::uint64_t seed() const;
  Status inject(PlannedFault fault);
  void end_faults();
  void heal();
  // Calls `then` when all nodes are up and have the same writes, or fails the run.
  void when_converged(std::function<void()> then);
  void finish();  // the run ends when the nodes have converged

 private:
  void before_turn();
  void after_turn();
  void poll_convergence(Duration deadline, const std::function<void()>& then);

  World* world_ = nullptr;
  Faults* faults_ = nullptr;
  Healing* healing_ = nullptr;
  std::unique_ptr<Threads> threads_;
  // Former ones are kept too, because timers and threads refer to them.
  std::vector<std::shared_ptr<NodeProcess>> processes_;
  std::vector<NodeProcess*> latest_;  // by node
  std::vector<Space> unopened_;
  bool has_finished_ = false;
};

}  // namespace rejoin::simulation
