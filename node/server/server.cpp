#include "server/server.h"

#include <unistd.h>

#include <algorithm>
#include <thread>

#include "platform/tcp_socket.h"
#include "rejoin/node/access_token.h"
#include "server/admin_socket.h"
#include "server/http/metrics_routes.h"
#include "server/http/routes.h"
#include "server/io/listening.h"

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
  Descriptor http = require(listen_for("http", options().http.listen));
  Descriptor metrics = require(listen_for("metrics", options().metrics_listen));
  const bool has_listener = http.get() >= 0 || metrics.get() >= 0 || !redis_address().empty();
  if (options().admin_socket.empty() && !has_listener) return {};
  auto loop = std::make_unique<EventLoop>(server_threads(options()));

  if (!options().admin_socket.empty()) {
    Descriptor admin = require(listen_unix(options().admin_socket));
    has_admin_socket_ = true;
    loop->listen(std::move(admin),
                 {fitted_connections(admin_connections_max, options().memory_max),
                  refusal_line("busy", "too many admin connections; close one"),
                  [this](Connection& client) { return serve_admin(*this, client); }, true});
  }
  if (metrics.get() >= 0) {
    set_metrics_address(own_address(metrics.get()));
    loop->listen(std::move(metrics),
                 {scrapers_max, HttpExchange::busy_answer(), metrics_service(*this), true});
  }
  if (http.get() >= 0) {
    set_http_url(url_of(options().http, own_address(http.get())));
    const std::string& listen = options().http.listen;
    const bool has_tls = credentials().tls("http") != nullptr;
    const bool is_bare = !has_tls && !listen.starts_with("127.") && !listen.starts_with("[::1]");
    log({is_bare ? log_warn : log_info, "http_open",
         "serving " + http_url() +
             (is_bare ? " to the network without TLS: tokens and data can be read in transit"
                      : "")});
    const std::string random = hash_of_access_token(require(make_access_token()));
    set_process_id(random.substr(random.size() - process_id_digits));
    const auto serve = std::bind_front(&Server::serve_http, this);
    const auto wanted = static_cast<std::size_t>(options().http.connections_max);
    loop->listen(std::move(http), {fitted_connections(wanted, options().memory_max),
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
  set_process_id(std::move(process_id));
  set_simulated();
  set_access(options().access);
}

Task<> Server::serve_http(Connection& client) {
  if (const TlsContext context = credentials().tls("http")) client.use_tls(context);
  return HttpExchange::serve(client, options().http.client_timeout, options().http.keep_alive,
                             [this](HttpExchange& exchange) { return route(*this, exchange); });
}

void Server::start_loop(std::unique_ptr<EventLoop> loop) {
  loop->repeat([this] { return uploads().abandon_idle(); });
  loop->repeat([this] { return refresh_credentials(); });
  loop_ = std::move(loop);
  loop_->start();
}

Result<Descriptor> Server::connect_local(bool may_watch) {
  const std::lock_guard guard(mutex_);
  if (is_closed_) return make_error(ErrorCode::closed, "the node has stopped");
  REJOIN_TRY_ASSIGN(SocketPair sockets, make_socket_pair());
  if (!loop_) start_loop(std::make_unique<EventLoop>(server_threads(options())));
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
  if (std::exchange(has_admin_socket_, false)) ::unlink(options().admin_socket.c_str());
  slow_jobs().end();
  uploads().abandon_idle({});
}

bool Server::drain() {
  const bool is_first = begin_drain();
  std::unique_lock guard(mutex_);
  EventLoop* const loop = loop_.get();
  guard.unlock();  // the loop takes it too
  if (loop != nullptr && is_first) loop->wake_all();
  return loop == nullptr || loop->drain();
}

void Server::wake_connections() {
  const std::lock_guard guard(mutex_);
  if (loop_) loop_->wake_all();  // streams end if their rule has changed
}

}  // namespace rejoin::node
