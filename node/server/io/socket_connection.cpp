// Asio reports when a socket is ready, and OpenSSL works on the socket directly. Asio's own TLS
// stream would keep about 70 kB of buffers for each idle connection.
#include "server/io/socket_connection.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <climits>

#include "platform/tcp_socket.h"
#include "server/io/contexts.h"

namespace rejoin::node {

// Asio's waits are never cancelled, because the next request would only start them again.
struct SocketConnection::Waits {
  WatchedSocket socket;
  LoopTimer timer;
  Deadline timer_ends = no_deadline;
  bool for_input = false;
  bool for_room = false;
  bool for_hangup = false;
};

SocketConnection::SocketConnection(IoContexts& io, Descriptor socket, ServiceLoad& load)
    : Connection(load),
      io_(io),
      waits_(new Waits{WatchedSocket(io.loop.get_executor(), socket.get()),
                       LoopTimer(io.loop.get_executor())}),
      tls_(nullptr, SSL_free) {
  socket.release();
}

SocketConnection::~SocketConnection() = default;

void SocketConnection::use_tls(const TlsContext& tls) {
  tls_context_ = tls;
  tls_.reset(SSL_new(tls.get()));
  if (!tls_ || SSL_set_fd(tls_.get(), waits_->socket.native_handle()) != 1) throw std::bad_alloc();
  SSL_set_accept_state(tls_.get());
}

std::string SocketConnection::peer_address() const {
  return address_of_other_side(waits_->socket.native_handle());
}

std::shared_ptr<SocketConnection> SocketConnection::shared() {
  return std::static_pointer_cast<SocketConnection>(shared_from_this());
}

// Pending waits share the connection until close() cancels them.
std::shared_ptr<Connection> SocketConnection::open_beside(Descriptor socket) {
  if (socket.get() < 0) return nullptr;
  const auto opened = std::make_shared<SocketConnection>(io_, std::move(socket), load_);
  return {opened.get(), [opened](Connection* connection) { connection->close(); }};
}

void SocketConnection::end_output() {
  if (tls_) SSL_shutdown(tls_.get());
  ERR_clear_error();
  tls_.reset();
  ::shutdown(waits_->socket.native_handle(), SHUT_WR);
}

void SocketConnection::shut_down() {
  if (waits_->socket.is_open()) {
    ::shutdown(waits_->socket.native_handle(), SHUT_RDWR);
    waits_->socket.cancel();
  }
  waits_->timer.cancel();
}

void SocketConnection::close_if_idle() {
  is_leaving_ = true;
  asio::post(io_.loop, [self = shared()] {
    if (self->idle_since() != no_deadline) self->close();
    self->is_leaving_ = false;
  });
}

// ---- Waiting ----

void SocketConnection::wait_for(const NextEvent& until) {
  const bool was_closed = is_closed_;
  send();
  if (is_closed_ && !was_closed) wake();
  if (is_closed_) return;
  const auto watch = [&](WatchedSocket::wait_type event, bool& is_waiting, auto then) {
    if (is_waiting) return;
    waits_->socket.async_wait(event, [self = shared(), &is_waiting, then](auto failure) {
      is_waiting = false;
      if (failure) return;
      then(*self);
      self->resume();
    });
    is_waiting = true;
  };
  if (!has_input_ended_ && (until.wants_input || input_.size() < io_.buffer.size())) {
    watch(WatchedSocket::wait_read, waits_->for_input,
          [](SocketConnection& self) { self.receive(); });
  } else {
    watch(WatchedSocket::wait_error, waits_->for_hangup,
          [](SocketConnection& self) { self.close(); });
  }
  if (needs_to_write_) {
    watch(WatchedSocket::wait_write, waits_->for_room, [](SocketConnection& self) {
      self.needs_to_write_ = false;
      if (self.tls_ && self.output_.empty()) self.receive();  // continues the handshake
    });
  }
  if (until.deadline >= waits_->timer_ends) return;
  waits_->timer.expires_at(waits_->timer_ends = until.deadline);
  waits_->timer.async_wait([self = shared()](boost::system::error_code failure) {
    if (failure) return;
    self->waits_->timer_ends = no_deadline;
    self->resume();
  });
}

void SocketConnection::wake() {
  asio::post(io_.loop, [self = shared()] { self->resume(); });
}

bool SocketConnection::has_after_turn() const { return io_.has_after_turn; }

void SocketConnection::after_turn(std::function<void()> work) {
  asio::post(io_.loop, [&io = io_, work = std::move(work)] {
    io.has_after_turn = false;
    work();
  });
  io_.has_after_turn = true;
}

Task<> SocketConnection::run_on_pool(std::function<void()> job) {
  const auto keeps_the_loop_running = asio::make_work_guard(io_.loop);
  bool is_done = false;
  asio::post(io_.pool, [&] {
    job();
    asio::post(io_.loop, [&, self = shared()] {
      is_done = true;
      self->resume();
    });
  });
  while (!is_done) co_await next_event(no_deadline);
  co_return {};
}

// ---- Bytes ----

bool SocketConnection::may_retry(long outcome) {
  if (!tls_) return outcome < 0 && (errno == EAGAIN || errno == EINTR);
  const int error = SSL_get_error(tls_.get(), static_cast<int>(outcome));
  needs_to_write_ = needs_to_write_ || error == SSL_ERROR_WANT_WRITE;
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return true;
  SSL_set_quiet_shutdown(tls_.get(), 1);
  ERR_clear_error();  // or the next connection would get this error
  return false;
}

// TLS holds nothing back: the buffer has room for a whole record, and OpenSSL does not read ahead.
void SocketConnection::receive() {
  char* const buffer = io_.buffer.data();
  const long count = tls_ ? SSL_read(tls_.get(), buffer, static_cast<int>(io_.buffer.size()))
                          : ::recv(waits_->socket.native_handle(), buffer, io_.buffer.size(), 0);
  try {
    if (count > 0) input_.append(buffer, static_cast<std::size_t>(count));
  } catch (const std::bad_alloc&) {
    return close();
  }
  if (count > 0 || may_retry(count)) return;
  has_input_ended_ = true;
  set_working(false);
}

// OpenSSL's writes may raise SIGPIPE, which the loop's thread blocks.
void SocketConnection::send() {
  while (sent_ < output_.size()) {
    const std::string_view rest = std::string_view(output_).substr(sent_, INT_MAX);
    const long count =
        tls_ ? SSL_write(tls_.get(), rest.data(), static_cast<int>(rest.size()))
             : ::send(waits_->socket.native_handle(), rest.data(), rest.size(), MSG_NOSIGNAL);
    if (count <= 0) {
      is_closed_ = is_closed_ || !may_retry(count);
      needs_to_write_ = needs_to_write_ || !tls_;
      return;
    }
    sent_ += static_cast<std::size_t>(count);
  }
  output_.clear();
  sent_ = 0;
  if (output_.capacity() > 8 * piece_bytes) output_.shrink_to_fit();
}

}  // namespace rejoin::node
