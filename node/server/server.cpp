#include "server/server.h"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>
#include <unistd.h>

#include <algorithm>
#include <thread>

#include "platform/tcp_socket.h"
#include "rejoin/node/access_token.h"
#include "server/admin_socket.h"
#include "server/http/metrics_routes.h"
#include "server/http/routes.h"
#include "server/io/listening.h"
#include "server/requests/request_limits.h"

namespace rejoin::node {

namespace {

constexpr std::size_t admin_connections_max = 16384;
constexpr std::size_t scrapers_max = 100;
constexpr std::size_t process_id_digits = 24;

// The other processors are for the disk, the network and the pool.
std::size_t server_threads(const NodeOptions& options) {
  constexpr std::size_t automatic_max = 8;
  if (options.server_threads > 0) return static_cast<std::size_t>(options.server_threads);
  if (options.memory_max != 0) return 1;
  return std::clamp<std::size_t>(std::thread::hardware_concurrency() / 2, 1, automatic_max);
}

// A certificate is for a name; and nobody can go to "any address".
std::string url_of(const HttpConfig& config, const std::string& address) {
  const bool has_tls = !config.certificate_file.empty();
  std::string host(host_of(address));
  const std::string port = address.substr(host.size());
  if (has_tls && !config.hosts.empty()) host = config.hosts.front();
  if (host == "0.0.0.0") host = "127.0.0.1";
  if (host == "[::]") host = "[::1]";
  return (has_tls ? "https://" : "http://") + host + port;
}

}  // namespace

Status Server::open() try {
  // All addresses are known before any request can ask for them.
  Descriptor http = require(listen_for("http", options_.http.listen));
  Descriptor metrics = require(listen_for("metrics", options_.metrics_listen));
  const bool has_listener = http.get() >= 0 || metrics.get() >= 0 || !redis_address_.empty();
  if (options_.admin_socket.empty() && !has_listener) return {};
  auto loop = std::make_unique<EventLoop>(server_threads(options_));

  if (!options_.admin_socket.empty()) {
    Descriptor admin = require(listen_unix(options_.admin_socket));
    has_admin_socket_ = true;
    loop->listen(std::move(admin),
                 {fitted_connections(admin_connections_max, options_.memory_max),
                  refusal_line("busy", "too many admin connections; close one"),
                  [this](Connection& client) { return serve_admin(*this, client); }, true});
  }
  if (metrics.get() >= 0) {
    metrics_address_ = own_address(metrics.get());
    loop->listen(std::move(metrics),
                 {scrapers_max, HttpExchange::busy_answer(), metrics_service(*this), true});
  }
  if (http.get() >= 0) {
    http_url_ = url_of(options_.http, own_address(http.get()));
    const std::string& listen = options_.http.listen;
    const bool has_tls = credentials_.tls("http") != nullptr;
    const bool is_bare = !has_tls && !listen.starts_with("127.") && !listen.starts_with("[::1]");
    engine_.log(
        {is_bare ? log_warn : log_info, "http_open",
         "serving " + http_url_ +
             (is_bare ? " to the network without TLS: tokens and data can be read in transit"
                      : "")});
    const std::string random = hash_of_access_token(require(make_access_token()));
    process_id_ = random.substr(random.size() - process_id_digits);
    const auto serve = std::bind_front(&Server::serve_http, this);
    const auto wanted = static_cast<std::size_t>(options_.http.connections_max);
    loop->listen(std::move(http), {fitted_connections(wanted, options_.memory_max),
                                   has_tls ? "" : HttpExchange::busy_answer(), serve, true});
  }
  const std::lock_guard guard(mutex_);
  start_loop(std::move(loop));
  return {};
} catch (const RequestError& refusal) {
  return refusal.error;
} catch (const std::exception& failure) {  // no more threads or descriptors
  return make_error(ErrorCode::io, std::string("cannot start the server: ") + failure.what());
}

void Server::open_simulated(std::string process_id) {
  process_id_ = std::move(process_id);
  is_simulated_ = true;
  set_access(options_.access);
}

Task<> Server::serve_http(Connection& client) {
  if (const TlsContext context = credentials_.tls("http")) client.use_tls(context);
  return HttpExchange::serve(client, options_.http.client_timeout, options_.http.keep_alive,
                             [this](HttpExchange& exchange) { return route(*this, exchange); });
}

void Server::start_loop(std::unique_ptr<EventLoop> loop) {
  loop->repeat([this] { return uploads_.abandon_idle(); });
  loop->repeat([this] { return refresh_credentials(); });
  loop_ = std::move(loop);
  loop_->start();
}

Result<Descriptor> Server::connect_local(bool may_watch) {
  const std::lock_guard guard(mutex_);
  if (is_closed_) return make_error(ErrorCode::closed, "the node has stopped");
  REJOIN_TRY_ASSIGN(SocketPair sockets, make_socket_pair());
  if (!loop_) start_loop(std::make_unique<EventLoop>(server_threads(options_)));
  const AdminPeer peer = may_watch ? AdminPeer::local_watch : AdminPeer::local_commands;
  loop_->adopt(std::move(sockets.nonblocking),
               [this, peer](Connection& client) { return serve_admin(*this, client, peer); });
  return std::move(sockets.blocking);
}

void Server::close() {
  std::unique_lock guard(mutex_);
  is_closed_ = true;
  std::unique_ptr<EventLoop> loop = std::move(loop_);
  guard.unlock();
  loop.reset();
  if (std::exchange(has_admin_socket_, false)) ::unlink(options_.admin_socket.c_str());
  slow_jobs_.end();
  uploads_.abandon_idle({});
}

bool Server::drain() {
  const bool is_first = !is_draining_.exchange(true);
  std::unique_lock guard(mutex_);
  EventLoop* const loop = loop_.get();
  guard.unlock();  // the loop takes it too
  if (loop != nullptr && is_first) loop->wake_all();
  return loop == nullptr || loop->drain();
}

Status Server::reload(const NodeOptions& options) {
  if (Status loaded = credentials_.load_certificates(); !loaded) return loaded;
  set_access(options.access);
  encrypts_backups_ = !options.backup.encryption_secret.empty();
  return {};
}

void Server::set_access(const std::vector<AccessRule>& rules) {
  credentials_.set_rules(rules);
  engine_.report_health(credentials_.health());
  wake_connections();
}

Deadline Server::refresh_credentials() {
  const std::uint64_t rules_version = tokens_.version();
  credentials_.refresh();
  engine_.report_health(credentials_.health());
  if (tokens_.version() != rules_version) wake_connections();
  return steady_now() + Credentials::refresh_interval;
}

void Server::wake_connections() {
  const std::lock_guard guard(mutex_);
  if (loop_) loop_->wake_all();  // streams end if their rule has changed
}

std::string Server::metrics() const {
  prometheus::MetricFamily refused{"rejoin_access_refused_total",
                                   "Requests that were denied access, by reason.",
                                   prometheus::MetricType::Counter,
                                   {}};
  for (const std::uint64_t count : tokens_.refusals()) {
    prometheus::ClientMetric metric;
    metric.label.push_back({"reason", access_refusal_names[refused.metric.size()]});
    metric.counter.value = static_cast<double>(count);
    refused.metric.push_back(std::move(metric));
  }
  prometheus::MetricFamily expiry{
      "rejoin_tls_certificate_expiry_timestamp_seconds",
      "Unix time at which the certificate that a listener serves expires. Absent without TLS.",
      prometheus::MetricType::Gauge,
      {}};
  for (const auto& [listener, validity] : credentials_.validities()) {
    prometheus::ClientMetric& metric = expiry.metric.emplace_back();
    metric.label.push_back({"listener", listener});
    metric.gauge.value = static_cast<double>(validity.not_after.time_since_epoch().count());
  }
  const prometheus::Serializer& serializer = prometheus::TextSerializer();
  return node_.metrics() + serializer.Serialize({refused, expiry});
}

// Parsed and written, a request of small values takes some fifty times its size.
std::size_t Server::request_bytes_max() const {
  const std::size_t affordable = options_.memory_max == 0 ? SIZE_MAX : options_.memory_max / 256;
  return std::min(node::request_bytes_max, affordable);
}

void Server::flush_after_turn(Connection& connection, const Space& space) {
  if (connection.has_after_turn()) return;
  connection.after_turn([written = space]() mutable { written.flush(); });
}

void Server::on_stop_request(std::function<void()> handler) {
  const std::lock_guard guard(mutex_);
  stop_handler_.swap(handler);  // the previous one is destroyed after the lock is released
}

bool Server::request_stop() {
  const std::lock_guard guard(mutex_);
  if (stop_handler_) stop_handler_();
  return stop_handler_ != nullptr;
}

}  // namespace rejoin::node
