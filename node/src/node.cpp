// Assembles a node from the engine and the server.
#include "rejoin/node/node.h"

#include <filesystem>
#include <tuple>

#include "absolute_paths.h"
#include "backups.h"
#include "base/encryption/key_command.h"
#include "base/search_files.h"
#include "config/spellings.h"
#include "engine/monitoring/log.h"
#include "engine/runtime.h"
#include "local_clients.h"
#include "optional_redis.h"
#include "rejoin/crdt/agent/budget.h"
#include "server/server.h"
#ifdef REJOIN_SEARCH
#include "search/service.h"
#endif

namespace rejoin::node {
namespace {

Server::Engine engine_for_server(const std::shared_ptr<Runtime>& runtime) {
  return {std::bind_front(&Runtime::log, runtime),
          [runtime](const std::string& space, FillClient client) {
            return runtime->fills().state(space, client);
          },
          [runtime](const std::string& space, std::chrono::microseconds since) {
            return runtime->core().run_stability_round(space, since);
          },
          [runtime](ListenerHealth health) { runtime->listener_report().set(std::move(health)); }};
}

// Owns the application's handler of stop requests, which runs on a callback thread.
class StopHandler {
 public:
  StopHandler(std::shared_ptr<Runtime> runtime, std::function<void()> handler)
      : runtime_(std::move(runtime)),
        callback_(CallbackThreads::make_callback({CallbackThreads::Kind::stop_request},
                                                 std::move(handler))) {}
  ~StopHandler() { runtime_->callbacks().cancel(callback_); }
  StopHandler(const StopHandler&) = delete;
  StopHandler& operator=(const StopHandler&) = delete;

  void request() const { runtime_->callbacks().schedule(callback_); }

 private:
  std::shared_ptr<Runtime> runtime_;
  CallbackThreads::CallbackPtr callback_;
};

}  // namespace

Result<Node> Node::open(NodeOptions options) {
  std::error_code unknown;  // then relative paths stay as they are
  std::string working_directory = std::filesystem::current_path(unknown);
  make_paths_absolute(options, working_directory);
  const KeyCommandReports key_reports([logged = options](const std::string& message) mutable {
    canonicalize(logged);
    const OperatorLog log(logged.name, logged.log_level, logged.log_format);
    log({log_warn, "key_command_waiting", message});
  });
  if (auto seeded = seed_from_backup(options); !seeded) return seeded.error();
  std::shared_ptr<SpaceObserver> observer;
#ifdef REJOIN_SEARCH
  const auto service =
      std::make_shared<rejoin::node::search::Service>(options.directory, options.memory_max);
  observer = {service, &service->indexer()};
#endif
  auto runtime = Runtime::open(std::move(options), agent::check_not_budget_pool, observer);
  if (!runtime) return runtime.error();
  Node node(*std::move(runtime), std::move(working_directory));
  schedule_backups(node, *node.runtime_);
#ifdef REJOIN_SEARCH
  service->indexer().start(node, std::bind_front(&Runtime::log, node.runtime_.shared()));
  node.server_->set_search(service);
#else
  remove_search_files(node.directory());
#endif
  Server& server = *node.server_;
  if (auto loaded = server.reload(server.options()); !loaded) return loaded.error();
  if (!server.options().redis.listen.empty()) {
    node.redis_ = std::make_shared<redis::Listener>(server);
    auto address = node.redis_->open(std::bind_front(&Runtime::log, node.runtime_.shared()));
    if (!address) return address.error();
    server.set_redis_address(*std::move(address));
  }
  if (auto opened = server.open(); !opened) return opened.error();
  return node;
}

Node::Node(std::shared_ptr<Runtime> runtime, std::string working_directory)
    : NodeHandle(std::move(runtime)),
      working_directory_(std::move(working_directory)),
      server_(std::make_unique<Server>(NodeHandle(runtime_), runtime_->options(),
                                       engine_for_server(runtime_.shared()))) {}

Node::Node(Node&& other) noexcept = default;

Node& Node::operator=(Node&& other) noexcept {
  if (this == &other) return *this;
  release();
  runtime_ = std::move(other.runtime_);
  working_directory_ = std::move(other.working_directory_);
  redis_ = std::move(other.redis_);
  server_ = std::move(other.server_);
  return *this;
}

Node::~Node() { release(); }

void Node::release() {
  if (!runtime_) return;
  REJOIN_REQUIRE(!HeldResource::is_held(this), "the callback of drain() destroyed the same node");
  if (!runtime_.shared()->is_in_forked_child()) return stop();
  // The threads are the parent's, and so are the files and sockets. Leaking the servers also keeps
  // the runtime, which they share, from being destroyed.
  std::ignore = server_.release();
  std::ignore = new std::shared_ptr<redis::Listener>(std::move(redis_));
}

Server& Node::server() const {
  runtime_.without_lock();
  return *server_;
}

void Node::stop() {
  if (redis_) redis_->stop_long_scripts();
  // A callback that runs meanwhile may destroy this Node.
  const RuntimePointer runtime = runtime_;
  runtime->stop([this] {
    if (redis_) redis_->close();
    server_->close();
  });
}

Status Node::reload(const Result<NodeOptions>& options) {
  Result<NodeOptions> resolved = options;
  if (resolved) make_paths_absolute(*resolved, working_directory_);
  Status reloaded = runtime_->peers().reload(
      resolved, [this](const NodeOptions& wanted) { return server_->reload(wanted); });
  if (reloaded && runtime_->backups()) runtime_->backups()->configure(resolved->backup);
  return reloaded;
}

std::string Node::metrics() const { return server().metrics(); }
std::string Node::metrics_address() const { return server().metrics_address(); }
std::shared_ptr<Search> Node::search() const { return server().search(); }
std::string Node::http_url() const { return server().http_url(); }
std::string Node::redis_address() const { return server().redis_address(); }

void Node::on_stop_request(std::function<void()> handler) {
  if (!handler) return server().on_stop_request(nullptr);
  const auto owner = std::make_shared<StopHandler>(runtime_.shared(), std::move(handler));
  server().on_stop_request([owner] { owner->request(); });
}

Result<Descriptor> LocalClients::connect(Node& node, bool may_watch) {
  return node.server().connect_local(may_watch);
}

}  // namespace rejoin::node
