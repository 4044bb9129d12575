#include "doors/doors.h"

#include "doors/http/door.h"
#include "doors/http/metrics_door.h"
#include "doors/http/tcp_socket.h"
#include "runtime/runtime.h"

namespace rejoin::node {
namespace {

// No descriptor where there is no address.
Result<Descriptor> listen_for(const std::string& table, const std::string& address) {
  if (address.empty()) return Descriptor();
  auto socket = listen_tcp(address);
  if (socket) return socket;
  return make_error(ErrorCode::address_in_use,
                    "cannot listen on this address for " + table + ": " + socket.error().message +
                        "; stop the process that uses it, or choose another address in [" + table +
                        "]",
                    address);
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

template <class T>
Status keep_in(T& place, Result<T> made) {
  if (!made) return made.error();
  place = *std::move(made);
  return {};
}

}  // namespace

Status Doors::open() {
  const NodeOptions& options = runtime_.options();
  if (auto taken = take_up(options); !taken) return taken;
  // All addresses are known before any door can be asked for them.
  Descriptor http, metrics;
  if (auto bound = keep_in(http, listen_for("http", options.http.listen)); !bound) return bound;
  if (auto bound = keep_in(metrics, listen_for("metrics", options.metrics_listen)); !bound)
    return bound;
  if (http.get() >= 0) http_url_ = url_of(options.http, own_address(http.get()));
  if (metrics.get() >= 0) metrics_address_ = own_address(metrics.get());

  Status opened;
  if (!options.admin_socket.empty())
    opened = keep_in(admin_, AdminServer::open(options.admin_socket, runtime_));
  if (opened && metrics.get() >= 0)
    opened = keep_in(metrics_, Listener::open(std::move(metrics), metrics_door(runtime_)));
  if (!opened || http.get() < 0) return opened;
  const std::string& listen = options.http.listen;
  const bool is_bare = !tls() && !listen.starts_with("127.") && !listen.starts_with("[::1]");
  log_(
      {is_bare ? log_warn : log_info, "http_open",
       "serving " + http_url_ +
           (is_bare ? " to the network without TLS: tokens and data can be read in transit" : "")});
  return keep_in(http_, Listener::open(std::move(http), http_door()));
}

Listener::Door Doors::http_door() {
  const HttpConfig& config = runtime_.options().http;
  return {static_cast<std::size_t>(config.connections_max),
          tls() ? "" : HttpExchange::busy_answer(),
          [this, &config, door = std::make_shared<HttpDoor>(runtime_, tokens_)](Visit& visit) {
            HttpExchange::serve(visit, tls(), config.client_timeout,
                                [&](HttpExchange& exchange) { door->answer(exchange); });
          }};
}

void Doors::close() {
  admin_.reset();
  http_.reset();
  metrics_.reset();
}

Status Doors::take_up(const NodeOptions& options) {
  if (const HttpConfig& http = runtime_.options().http;
      !http.listen.empty() && !http.key_file.empty()) {
    auto loaded = load_certificate(http.certificate_file, http.key_file);
    const std::lock_guard guard(tls_mutex_);
    if (auto kept = keep_in(tls_, std::move(loaded)); !kept) return kept;
  }
  tokens_.set_rules(options.access);
  return {};
}

TlsContext Doors::tls() const {
  const std::lock_guard guard(tls_mutex_);
  return tls_;
}

}  // namespace rejoin::node
