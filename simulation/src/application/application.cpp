#include "application/application.h"

#include <algorithm>
#include <boost/core/demangle.hpp>
#include <typeinfo>
#include <utility>

#include "host/hosting.h"

namespace rejoin::simulation {
namespace {

constexpr std::chrono::milliseconds convergence_poll_interval{50};
constexpr std::chrono::minutes time_to_finish_min{10};

}  // namespace

Application::Application() = default;
Application::~Application() = default;

void Application::attach(World& world, Faults& faults, Healing& healing) {
  world_ = &world;
  faults_ = &faults;
  healing_ = &healing;
  threads_ = std::make_unique<Threads>(
      world.queue(), [this] { before_turn(); }, [this] { after_turn(); });
  latest_.resize(world.scenario().nodes.size());
}

Cluster& Application::cluster() const { return *world_; }

bool Application::is_observed() const { return world_->is_observed(); }

Recorder* Application::recorder() const { return world_->recorder(); }

std::uint64_t Application::seed() const { return world_->result().seed; }

// ---- Processes ----

std::shared_ptr<HostProcess> Application::make_process(Host& host, node::CoreOptions options) {
  processes_.push_back(std::make_shared<NodeProcess>(*this, host, std::move(options)));
  latest_[host.index()] = processes_.back().get();
  return processes_.back();
}

NodeProcess* Application::process_of(NodeIndex node) const {
  NodeProcess* const process = latest_.at(node);
  return process != nullptr && !process->has_crashed() ? process : nullptr;
}

void Application::before_turn() {
  for (const auto& process : processes_) process->before_turn();
}

void Application::after_turn() {
  for (const Space& space : std::exchange(unopened_, {})) {
    for (NodeProcess* process : latest_) {
      if (process != nullptr && !process->has_crashed()) process->open(space);
    }
  }
  for (NodeProcess* process : latest_) {
    if (process != nullptr) process->after_turn();
  }
}

void Application::stop() {
  for (NodeProcess* process : latest_) {
    if (process != nullptr && !process->has_crashed()) process->crash();
  }
  node::Machine::current = nullptr;
}

void Application::run_guarded(const std::function<void()>& code) {
  try {
    threads_->run_killable(code);
  } catch (const std::exception& exception) {
    cluster().fail(boost::core::demangle(typeid(exception).name()), exception.what());
  } catch (...) {
    cluster().fail("an exception", "the application threw an exception of an unknown type");
  }
  looked_up_paths = nullptr;
}

// ---- Spaces and commits ----

void Application::declare(const Space& space) {
  std::vector<Space>& declared = world_->services().spaces;
  if (std::ranges::count(declared, space.name, &Space::name) > 0) return;
  declared.push_back(space);
  for (const auto& host : world_->hosts()) host->declare(space);
  unopened_.push_back(space);
}

void Application::note_commit(Host& host, const std::string& space, const Event& event) {
  host.note_writer(space, event);
  world_->note_commit(host, space, event);
}

void Application::note_defaults(const Event& event) {
  world_->default_writers().insert(event.writer());
}

// ---- Faults ----

bool Application::has_client_fault(NodeIndex node, FaultKind kind) const {
  return faults_->has_client_fault(node, kind);
}

Status Application::inject(PlannedFault fault) {
  const auto invalid = [&](const std::string& why) {
    return make_error(ErrorCode::invalid_argument,
                      "cannot inject the fault " + std::string(to_string(fault.kind)) + ": " + why);
  };
  const std::vector<std::string>& nodes = world_->scenario().nodes;
  for (const std::string& name : fault.nodes) {
    if (std::ranges::count(nodes, name) == 0) return invalid("there is no node \"" + name + '"');
  }
  const std::size_t count = std::set(fault.nodes.begin(), fault.nodes.end()).size();
  if (count == 0 || count < fault.nodes.size()) return invalid("name each affected node once");
  if (is_of_two(fault.kind) && count != 2) return invalid("it requires two nodes");
  if (fault.kind == FaultKind::clone && count < 2) return invalid("it requires two or more nodes");
  if (fault.kind == FaultKind::partition && count == nodes.size())
    return invalid("list one side of the partition, not all nodes");
  if (fault.lasts < Duration(0)) return invalid("its duration must not be negative");
  fault.lasts = std::min(fault.lasts, world_->scenario().duration);
  faults_->inject(fault);
  return {};
}

void Application::end_faults() { faults_->end_active(); }

// ---- The end ----

void Application::heal() { healing_->begin(); }

void Application::begin_healing() {
  const Duration limit = std::max<Duration>(world_->scenario().converge_within, time_to_finish_min);
  world_->after(limit, [this, limit] {
    if (has_finished_) return;
    cluster().fail("the application finishes", "the application is still running " +
                                                   std::to_string(limit.count() / 1'000'000) +
                                                   " s after the scenario's duration has ended");
  });
  healed();
}

void Application::when_converged(std::function<void()> then) {
  const Duration deadline = world_->now() + world_->scenario().converge_within;
  world_->after(Duration(0),
                [this, deadline, then = std::move(then)] { poll_convergence(deadline, then); });
}

void Application::poll_convergence(Duration deadline, const std::function<void()>& then) {
  const std::string why_not = healing_->why_not_converged();
  if (why_not.empty()) return then();
  if (world_->now() < deadline) {
    return world_->after(convergence_poll_interval,
                         [this, deadline, then] { poll_convergence(deadline, then); });
  }
  const std::string what = "the nodes have not converged in time: " + why_not;
  world_->healing() ? cluster().fail(Promise::convergence, what)
                    : cluster().fail("the nodes converge", what);
}

void Application::finish() {
  if (std::exchange(has_finished_, true)) return;
  world_->after(Duration(0), [this] {
    heal();
    healing_->end_application();
  });
}

}  // namespace rejoin::simulation
