// An application in C++, which embeds its nodes.
#include <algorithm>
#include <list>
#include <stdexcept>
#include <utility>

#include "application/application.h"
#include "application/node_process.h"
#include "engine/callbacks/deadlock_detection.h"
#include "rejoin/simulation/application.h"
#include "timeline/streams.h"

namespace rejoin::simulation {
namespace {

constexpr std::chrono::milliseconds eventually_interval{100};

node::Space open_or_throw(node::NodeHandle node, const std::string& name) {
  Result<node::Space> space = node.space(name);
  if (!space) space = node.open_space(name);
  if (!space) throw std::runtime_error("cannot open a space: " + space.error().to_string());
  return *std::move(space);
}

// The code of one on_node() call. Its steps continue across crashes.
struct NodeCode {
  NodeIndex node;
  Simulation::Code body;
  std::uint64_t client;
  Random times;  // of its steps, which do not depend on how long the earlier ones took
  std::uint64_t step = 0;
  Duration step_at{0};
};

class EmbeddedProcess final : public Simulation::Process {
 public:
  EmbeddedProcess(Application& application, NodeProcess& process, NodeCode& code,
                  std::function<void()> on_idle)
      : cluster_(application.cluster()),
        threads_(application.threads()),
        process_(process),
        code_(code),
        on_idle_(std::move(on_idle)),
        node_(process.handle()),
        random_(code.times.fork(process.host().life())) {}
  ~EmbeddedProcess() override { become_idle(); }

  const std::string& name() const override { return process_.host().name(); }
  node::NodeHandle& node() override { return node_; }
  node::Space space(const std::string& name) override { return open_or_throw(node_, name); }
  Random& random() override { return random_; }

  bool next_step(Duration every) override {
    if (every <= Duration(0)) throw std::invalid_argument("next_step() needs a positive interval");
    const Duration end = cluster_.scenario().duration;
    for (;;) {
      code_.step_at += code_.times.exponential(every);
      const std::uint64_t step = ++code_.step;
      if (code_.step_at >= end) {
        sleep(end - cluster_.now());
        return false;
      }
      const bool is_missed = code_.step_at < cluster_.now();
      if (is_missed || !cluster_.scenario().workload.takes_step(code_.client, step)) continue;
      sleep(code_.step_at - cluster_.now());
      cluster_.begin_step(code_.client, step);
      random_ = cluster_.random();
      return true;
    }
  }

  void sleep(Duration duration) override { wait_until(cluster_.now() + duration); }

  WallTime wall_time() const override {
    return WallTime(std::chrono::milliseconds(process_.now().wall_millis));
  }

  void log(const std::string& line) override { cluster_.narrate(code_.node, name() + ": " + line); }

  void keep_running() override {
    become_idle();
    wait_until(Duration::max());
  }

 private:
  void wait_until(Duration time) {
    if (node::HeldResource::is_any_held())
      throw std::logic_error("a process cannot wait inside transact() or read()");
    threads_.wait(this, time, [] { return false; });
  }

  void become_idle() {
    if (on_idle_) std::exchange(on_idle_, nullptr)();
  }

  Cluster& cluster_;
  Threads& threads_;
  NodeProcess& process_;
  NodeCode& code_;
  std::function<void()> on_idle_;
  node::NodeHandle node_;
  Random random_;
};

class Embedded final : public Application, public Simulation {
 public:
  explicit Embedded(std::function<void(Simulation&)> test) : test_(std::move(test)) {}

  // ---- Application ----

  void start(Cluster& /*cluster*/) override {
    threads().start(test_group_, [this] {
      run_guarded([this] {
        test_(*this);
        if (phase_ == Phase::setup) throw std::logic_error("the test must call Simulation::run()");
      });
      finish();
    });
  }

  void restarted(NodeIndex node) override {
    for (NodeCode& code : codes_) {
      if (code.node == node && phase_ == Phase::running) launch(code);
    }
  }

  // The processes end first, because they refer to the test's variables.
  void stop() override {
    Application::stop();
    test_group_.is_killed = true;
    threads().wake(test_group_);
    threads().unwind();
  }

  bool narrates_reads() const override { return is_observed() && is_narrating_; }

  // ---- Simulation ----

  const std::vector<std::string>& nodes() const override { return cluster().scenario().nodes; }
  Duration now() const override { return cluster().now(); }

  void on_node(const std::string& node, Code code) override {
    constexpr std::uint64_t labels = 100'000;
    constexpr std::uint64_t codes_max = 1'000;
    require_setup("on_node()");
    const NodeIndex index = index_of(node);
    // The number stays the same if other nodes are removed.
    const auto earlier = std::ranges::count(codes_, index, &NodeCode::node);
    const std::uint64_t client =
        label_of(node) % labels * codes_max + static_cast<std::uint64_t>(earlier);
    codes_.push_back(
        {index, std::move(code), client, Random(seed()).fork(for_application).fork(client)});
  }

  void add_fault(const PlannedFault& fault) override {
    cluster().after(fault.at - now(), [this, fault] {
      if (const Status injected = inject(fault); !injected)
        cluster().fail("the test's faults are valid", injected.error().message);
    });
  }

  void always(const std::string& name, bool holds, const std::string& detail) override {
    cluster().check(PropertyKind::always, name, holds, detail);
  }

  void sometimes(const std::string& name, bool holds) override {
    cluster().check(PropertyKind::sometimes, name, holds, "");
  }

  void eventually(const std::string& name, std::function<bool()> holds) override {
    require_setup("eventually()");
    eventual_.emplace_back(name, std::move(holds));
  }

  void run() override {
    require_setup("run()");
    phase_ = Phase::running;
    for (NodeCode& code : codes_) launch(code);
    await([&] { return cluster().healing() && working_ == 0; });
    when_converged([this] {
      has_converged_ = true;
      threads().notify(this);
    });
    await([&] { return has_converged_; });
    // An exception must not unwind the test while the processes use its variables.
    run_guarded([this] { check_eventual(); });
    phase_ = Phase::over;
    for (NodeIndex node = 0; node < cluster().node_count(); ++node) {
      if (NodeProcess* process = process_of(node)) process->kill_application();
    }
    await([&] { return running_ == 0; });
  }

  node::Space space(const std::string& node, const std::string& name) override {
    const NodeProcess* process = process_of(index_of(node));
    if (process == nullptr) throw std::runtime_error("the node " + node + " is down");
    return open_or_throw(process->handle(), name);
  }

 private:
  enum class Phase : std::uint8_t { setup, running, over };

  void healed() override { threads().notify(this); }

  void require_setup(const std::string& call) const {
    if (phase_ != Phase::setup) throw std::logic_error(call + " was called after run()");
  }

  NodeIndex index_of(const std::string& node) const {
    if (std::ranges::count(nodes(), node) == 0)
      throw std::invalid_argument("the scenario has no node \"" + node + '"');
    return cluster().node_index(node);
  }

  void await(const std::function<bool()>& holds) { threads().wait(this, Duration::max(), holds); }

  void launch(NodeCode& code) {
    NodeProcess* const process = process_of(code.node);
    if (process == nullptr) return;
    ++working_;
    ++running_;
    process->start_application([this, process, &code] {
      {
        EmbeddedProcess own(*this, *process, code, [this] {
          --working_;
          threads().notify(this);
        });
        process->run_application([&] { code.body(own); });
      }
      --running_;
      threads().notify(this);
    });
  }

  void check_eventual() {
    const Duration deadline = now() + cluster().scenario().converge_within;
    for (const auto& [name, holds] : eventual_) {
      // The timeline shows only the reads of the last attempt.
      is_narrating_ = false;
      while (!holds() && now() < deadline)
        threads().wait(&eventual_, now() + eventually_interval, [] { return false; });
      is_narrating_ = true;
      cluster().check(PropertyKind::eventually, name, holds(),
                      "it does not hold after the faults have ended and the nodes have converged");
    }
  }

  const std::function<void(Simulation&)> test_;
  Threads::Group test_group_;
  std::list<NodeCode> codes_;
  std::vector<std::pair<std::string, std::function<bool()>>> eventual_;
  Phase phase_ = Phase::setup;
  std::size_t running_ = 0;  // processes
  std::size_t working_ = 0;  // those of them that run() waits for
  bool has_converged_ = false;
  bool is_narrating_ = true;
};

}  // namespace

std::function<std::unique_ptr<Workload>()> application(std::function<void(Simulation&)> test) {
  return [test = std::move(test)]() -> std::unique_ptr<Workload> {
    return std::make_unique<Embedded>(test);
  };
}

}  // namespace rejoin::simulation
