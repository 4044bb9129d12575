// Assembles a node from the engine and the server.
#include "rejoin/node/node.h"

#include "backups.h"
#include "base/search_files.h"
#include "engine/runtime.h"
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
          [runtime](const std::string& space) { return runtime->fills().state(space); },
          [runtime](ListenerHealth health) { runtime->listener_report().set(std::move(health)); }};
}

}  // namespace

Result<Node> Node::open(NodeOptions options) {
  if (auto seeded = seed_from_backup(options); !seeded) return seeded.error();
  std::shared_ptr<SpaceObserver> observer;
#ifdef REJOIN_SEARCH
  const auto service =
      std::make_shared<rejoin::node::search::Service>(options.directory, options.memory_max);
  observer = {service, &service->indexer()};
#endif
  auto runtime = Runtime::open(std::move(options), agent::check_not_budget_pool, observer);
  if (!runtime) return runtime.error();
  Node node(*std::move(runtime));
  schedule_backups(node, *node.runtime_);
#ifdef REJOIN_SEARCH
  service->indexer().start(node, std::bind_front(&Runtime::log, node.runtime_));
  node.server_->set_search(service);
#else
  remove_search_files(node.directory());
#endif
  Server& server = *node.server_;
  if (auto loaded = server.reload(server.options()); !loaded) return loaded.error();
  if (!server.options().redis.listen.empty()) {
    node.redis_ = std::make_shared<redis::Listener>(server);
    auto address = node.redis_->open(std::bind_front(&Runtime::log, node.runtime_));
    if (!address) return address.error();
    server.set_redis_address(*std::move(address));
  }
  if (auto opened = server.open(); !opened) return opened.error();
  return node;
}

Node::Node(std::shared_ptr<Runtime> runtime)
    : NodeHandle(std::move(runtime)),
      server_(std::make_unique<Server>(NodeHandle(runtime_), runtime_->options(),
                                       engine_for_server(runtime_))) {}

Node::Node(Node&& other) noexcept = default;

Node& Node::operator=(Node&& other) noexcept {
  if (this == &other) return *this;
  if (runtime_) stop();
  runtime_ = std::move(other.runtime_);
  server_ = std::move(other.server_);
  redis_ = std::move(other.redis_);
  return *this;
}

Node::~Node() {
  if (runtime_) stop();
}

void Node::stop() {
  runtime_->stop([this] {
    if (redis_) redis_->close();
    server_->close();
  });
}

Status Node::reload(const Result<NodeOptions>& options) {
  Status reloaded = runtime_->peers().reload(
      options, [this](const NodeOptions& wanted) { return server_->reload(wanted); });
  if (reloaded && runtime_->backups()) runtime_->backups()->configure(options->backup);
  return reloaded;
}

std::string Node::metrics() const { return server_->metrics(); }
std::string Node::metrics_address() const { return server_->metrics_address(); }
std::shared_ptr<Search> Node::search() const { return server_->search(); }
std::string Node::http_url() const { return server_->http_url(); }
std::string Node::redis_address() const { return server_->redis_address(); }

void Node::on_stop_request(std::function<void()> handler) {
  server_->on_stop_request(std::move(handler));
}

}  // namespace rejoin::node
