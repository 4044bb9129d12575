#include "redis/listener.h"

#include "platform/tcp_socket.h"
#include "redis/execution/instance.h"
#include "redis/sessions/session.h"
#include "server/io/listening.h"
#include "server/server.h"

namespace rejoin::node::redis {
namespace {

LogEntry opening_entry(const RedisConfig& config, const std::string& address) {
  const bool is_local = address.starts_with("127.") || address.starts_with("[::1]");
  std::string warning;
  if (!is_local && !config.require_token) {
    warning = " without a token: anyone who can connect can read and write";
  } else if (!is_local && config.key_file.empty()) {
    warning = " without TLS: tokens and data can be read in transit";
  }
  return {warning.empty() ? log_info : log_warn, "redis_open",
          "serving Redis clients at " + address + warning};
}

}  // namespace

Listener::Listener(Server& server)
    : config_(server.options().redis),
      credentials_(server.credentials()),
      instance_(std::make_unique<Instance>(server.node(), server.options(), server.tokens(),
                                           server.fill_check(), is_stopping_)) {}

Listener::~Listener() { close(); }

Result<std::string> Listener::open(const std::function<void(LogEntry)>& log) try {
  Result<Descriptor> socket = listen_for("redis", config_.listen);
  if (!socket) return socket.error();
  Instance& instance = *instance_;
  instance.address = own_address(socket->get());
  loop_ = std::make_unique<EventLoop>();
  instance.mailbox.set_loop(loop_.get());
  instance.log = log;
  if (Status opened = instance.open(); !opened) return opened.error();

  const auto serve = [this, &instance](Connection& client) {
    if (const TlsContext context = credentials_.tls("redis")) client.use_tls(context);
    return serve_client(instance, client);
  };
  const auto wanted = static_cast<std::size_t>(config_.connections_max);
  loop_->listen(*std::move(socket),
                {fitted_connections(wanted, instance.options.memory_max),
                 credentials_.tls("redis") ? "" : "-ERR max number of clients reached\r\n", serve});
  log(opening_entry(config_, instance.address));
  loop_->start();
  return instance.address;
} catch (const std::exception& failure) {  // no more threads or descriptors
  return make_error(ErrorCode::io,
                    std::string("cannot start the Redis listener: ") + failure.what());
}

bool Listener::drain() {
  if (!loop_) return true;
  loop_->post([&instance = *instance_] { instance.is_draining = true; });
  return loop_->drain();
}

void Listener::close() {
  if (instance_) instance_->mailbox.set_loop(nullptr);
  loop_.reset();
  instance_.reset();
}

}  // namespace rejoin::node::redis
