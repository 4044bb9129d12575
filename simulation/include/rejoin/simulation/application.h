// Runs your application's own code on simulated nodes (docs/how-to/simulate-applications.md).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "rejoin/api.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/simulation/main.h"

namespace rejoin::simulation {

// One run. Register the processes and properties, and then call run().
class Simulation {
 public:
  class Process;
  using Code = std::function<void(Process&)>;

  virtual ~Simulation() = default;

  // Shrinking removes nodes, so do not assume their number.
  virtual const std::vector<std::string>& nodes() const = 0;
  virtual Duration now() const = 0;  // since the start of the run

  // The code starts with its node, and again after each crash.
  virtual void on_node(const std::string& node, Code code) = 0;
  void on_each_node(const Code& code) {
    for (const std::string& node : nodes()) on_node(node, code);
  }
  // Adds a fault to those of the scenario.
  virtual void add_fault(const PlannedFault& fault) = 0;

  // Fails the run unless `holds`.
  virtual void always(const std::string& name, bool holds, const std::string& detail = "") = 0;
  // Fails a campaign unless `holds` in some run. Call it with false first, in case no run gets to
  // the other calls.
  virtual void sometimes(const std::string& name, bool holds = true) = 0;
  // Fails the run unless `holds` returns true within the scenario's converge_within, once the
  // faults have ended, the processes have finished and the nodes have converged.
  virtual void eventually(const std::string& name, std::function<bool()> holds) = 0;

  // Runs the processes through the faults, and checks the eventually() properties. The processes
  // have ended when it returns, and the nodes still run.
  virtual void run() = 0;
  // Any node's space, for checks. It throws std::runtime_error while that node is down.
  virtual node::Space space(const std::string& node, const std::string& name) = 0;
};

// One life of the application on a node. Its code runs on a thread of its own, in virtual time: one
// thread runs at a time, until it waits.
//
// If the node crashes, the wait throws an exception that is not a std::exception. Let it pass, and
// do not wait in a destructor.
class Simulation::Process {
 public:
  virtual ~Process() = default;

  virtual const std::string& name() const = 0;  // of the node
  virtual node::NodeHandle& node() = 0;
  // Opens a durable space on all nodes.
  virtual node::Space space(const std::string& name) = 0;

  // Waits for the next step, and returns false once the scenario's duration is over. Steps come at
  // random times, at the mean interval `every`. Shrinking removes those that a failure does not
  // need.
  virtual bool next_step(Duration every) = 0;
  virtual Random& random() = 0;  // each step has a generator of its own
  virtual void sleep(Duration duration) = 0;
  virtual WallTime wall_time() const = 0;         // by the node's clock
  virtual void log(const std::string& line) = 0;  // adds a line to the timeline
  // Never returns, so that watches stay active. Simulation::run() does not wait for this process.
  virtual void keep_running() = 0;
};

// Makes the workload that calls `test` once in each run. Pass it to main(), or set it in
// RunOptions.
std::function<std::unique_ptr<Workload>()> application(std::function<void(Simulation&)> test);

}  // namespace rejoin::simulation
