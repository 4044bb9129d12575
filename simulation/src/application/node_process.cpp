#include "application/node_process.h"

#include <chrono>

#include "application/reads.h"
#include "engine/runtime.h"
#include "host/hosting.h"
#include "rejoin/crdt/agent/budget.h"
#include "rejoin/node/access_token.h"
#include "server/server.h"

namespace rejoin::simulation {
namespace {

// The settings that the runtime and the server read. All others are the core's.
node::NodeOptions engine_options(const node::CoreOptions& core) {
  node::NodeOptions options;
  options.name = core.name;
  options.log_level = "off";
  for (const std::string& peer : core.peers) options.peers[peer] = "sim://" + peer;
  if (core.overlay) options.overlay.emplace().region = core.overlay->region;
  options.sync_every = std::chrono::ceil<std::chrono::milliseconds>(core.sync_every);
  options.replicate_before_sync = core.sends_before_durable;
  options.access.push_back({.name = "the application",
                            .token_hash = node::hash_of_access_token(application_token),
                            .spaces = {"*"},
                            .may = node::Permission::operate});
  return options;
}

}  // namespace

NodeProcess::NodeProcess(ProcessOwner& application, Host& host, node::CoreOptions options)
    : application_(application),
      threads_(application.threads()),
      host_(host),
      engine_{[&host] { return host.paused(); }},
      own_threads_(engine_) {
  const Scope machine(this);
  node::NodeOptions engine = engine_options(options);
  runtime_ = node::Runtime::driven_by(*this, std::move(engine), std::move(options),
                                      agent::check_not_budget_pool);
}

NodeProcess::~NodeProcess() = default;

node::NodeHandle NodeProcess::handle() const { return runtime_->handle(); }

void NodeProcess::open(const Workload::Space& space) {
  const Scope machine(this);
  if (const Status opened = runtime_->open_space(space.name, {space.durable}); !opened) {
    application_.cluster().fail(Promise::invariants, host_.name() + " cannot open a new space: " +
                                                         opened.error().to_string());
  }
}

// ---- For the host ----

std::shared_ptr<node::Core> NodeProcess::core() {
  const Scope machine(this);
  return runtime_->driven_core();
}

void NodeProcess::start() {
  const Scope machine(this);
  runtime_->start_driven();
}

void NodeProcess::collect() {
  const Scope machine(this);
  runtime_->collect();
}

bool NodeProcess::follow(const node::Outputs& outputs) {
  const Scope machine(this);
  const bool has_moved = runtime_->follow(outputs);
  pass_on_commits();
  threads_.resume();
  return has_moved;
}

void NodeProcess::read_ahead(const node::Load& load) {
  const Scope machine(this);
  runtime_->read_ahead(load);
}

void NodeProcess::pass_on_commits() {
  for (const auto& [space, event] : std::exchange(commits_, {}))
    application_.note_commit(host_, space, *event);
}

void NodeProcess::before_turn() {
  if (runtime_) runtime_->driven_core()->release_spaces();
}

void NodeProcess::after_turn() {
  if (has_crashed()) return;
  pass_on_commits();
  if (std::exchange(has_published_, false) && !host_.paused()) host_.operate([](node::Core&) {});
}

void NodeProcess::crash() {
  const Scope machine(this);
  engine_.is_killed = true;
  kill_application();
  runtime_->crash();
  if (server_) {
    post([this] {
      for (const auto& connection : std::vector(connections_)) connection->close();
    });
  } else {
    start_thread([this] { stop(); });
  }
  threads_.wake(engine_);
  threads_.unwind();
}

void NodeProcess::stop() {
  if (server_) server_->close();
  runtime_->stop();
  server_.reset();
  runtime_.reset();
}

// ---- Threads ----

void NodeProcess::start_in(const Threads::Group& group, std::function<void()> body) {
  threads_.start(group, [this, body = std::move(body)]() mutable {
    const Scope machine(this);
    std::exchange(body, nullptr)();
  });
}

void NodeProcess::start_thread(std::function<void()> body) { start_in(engine_, std::move(body)); }

void NodeProcess::start_application(std::function<void()> body) {
  start_in(own_threads_, std::move(body));
}

void NodeProcess::kill_application() {
  own_threads_.is_killed = true;
  threads_.wake(own_threads_);
}

void NodeProcess::run_application(const std::function<void()>& code) {
  const Scope machine(this);  // the code may use other nodes
  application_.run_guarded(code);
}

Duration NodeProcess::virtual_time_of(node::SteadyTime time) const {
  if (time == node::SteadyTime::max()) return Duration::max();
  return host_.virtual_time_of(std::chrono::ceil<Duration>(time.time_since_epoch()));
}

void NodeProcess::block(const void* event, node::SteadyTime deadline) {
  threads_.block(event, virtual_time_of(deadline));
}

// ---- What the runtime reports ----

void NodeProcess::opened(const std::string& space, bool is_durable) {
  application_.declare({.name = space, .durable = is_durable});
}

void NodeProcess::committed(const std::string& space, const EventPtr& event) {
  looked_up_paths = nullptr;
  host_.record_commit(space, *event);
  commits_.emplace_back(space, event);
}

void NodeProcess::took_up_defaults(const Event& event) { application_.note_defaults(event); }

void NodeProcess::begin_access() {
  looked_up_.clear();
  const bool is_narrated = threads_.is_in_killable() && application_.narrates_reads();
  looked_up_paths = is_narrated ? &looked_up_ : nullptr;
}

void NodeProcess::only_read(const std::string& space, const Document& document,
                            const Status& outcome) {
  if (std::exchange(looked_up_paths, nullptr) == nullptr) return;
  std::string line = describe_reads(space, document, looked_up_);
  if (!outcome) {
    line +=
        std::string(line.empty() ? "" : "; ") + "a transaction fails: " + outcome.error().message;
  }
  if (!line.empty()) application_.cluster().narrate(host_.index(), host_.name() + ": " + line);
}

// ---- The server ----

node::Server& NodeProcess::server() {
  if (server_) return *server_;
  const Scope machine(this);
  node::Runtime& runtime = *runtime_;
  server_ = std::make_unique<node::Server>(
      handle(), runtime.options(),
      node::Server::Engine{[](const node::LogEntry&) {},
                           std::bind_front(&node::Fills::state, &runtime.fills()),
                           std::bind_front(&node::SharedCore::run_stability_round, &runtime.core()),
                           [](const node::ListenerHealth&) {}});
  server_->open_simulated(
      hash_bytes(host_.name() + ' ' + std::to_string(host_.life())).to_string());
  start_thread([this] { run_loop(); });
  return *server_;
}

void NodeProcess::post(std::function<void()> work) {
  posted_.push_back(std::move(work));
  threads_.notify(&posted_);
}

void NodeProcess::post_at(node::SteadyTime time, std::function<void()> work) {
  Cluster& cluster = application_.cluster();
  cluster.after(virtual_time_of(time) - cluster.now(), [this, work = std::move(work)] {
    if (!has_crashed()) post(work);
  });
}

void NodeProcess::run_loop() {
  while (!has_crashed() || !connections_.empty()) {
    if (posted_.empty()) {
      threads_.block(&posted_, Duration::max());
      continue;
    }
    const std::function<void()> work = std::move(posted_.front());
    posted_.pop_front();
    work();
  }
  posted_.clear();
  stop();
}

}  // namespace rejoin::simulation
