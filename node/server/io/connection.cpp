// Asio reports when a socket is ready, and OpenSSL works on the socket directly. Asio's own TLS
// stream would keep about 70 kB of buffers for each idle connection.
#include "server/io/connection.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <climits>

#include "platform/tcp_socket.h"
#include "server/io/contexts.h"

namespace rejoin::node {

// Asio's waits are never cancelled, because the next request would only start them again.
struct Connection::Waits {
  WatchedSocket socket;
  LoopTimer timer;
  Deadline timer_ends = no_deadline;
  bool for_input = false;
  bool for_room = false;
  bool for_hangup = false;
};

Connection::Connection(IoContexts& io, Descriptor socket, ServiceLoad& load)
    : io_(io),
      load_(load),
      waits_(new Waits{WatchedSocket(io.loop.get_executor(), socket.get()),
                       LoopTimer(io.loop.get_executor())}),
      tls_(nullptr, SSL_free) {
  socket.release();
}

Connection::~Connection() = default;

void Connection::use_tls(const TlsContext& tls) {
  tls_context_ = tls;
  tls_.reset(SSL_new(tls.get()));
  if (!tls_ || SSL_set_fd(tls_.get(), waits_->socket.native_handle()) != 1) throw std::bad_alloc();
  SSL_set_accept_state(tls_.get());
}

std::string Connection::peer_address() const {
  return address_of_other_side(waits_->socket.native_handle());
}

void Connection::set_working(bool is_working) {
  const bool works = is_working && !has_input_ended_;
  const bool has_worked = idle_since_.exchange(works ? no_deadline : steady_now()) == no_deadline;
  if (works != has_worked) works ? ++load_.working : --load_.working;
}

void Connection::close() {
  has_input_ended_ = is_closed_ = true;
  set_working(false);
  if (waits_->socket.is_open()) {
    ::shutdown(waits_->socket.native_handle(), SHUT_RDWR);
    waits_->socket.cancel();
  }
  waits_->timer.cancel();
  resume();
}

void Connection::close_if_idle() {
  is_leaving_ = true;
  asio::post(io_.loop, [self = shared_from_this()] {
    if (self->idle_since() != no_deadline) self->close();
    self->is_leaving_ = false;
  });
}

// ---- Waiting ----

void Connection::suspend(std::coroutine_handle<> waiting, const NextEvent& until) {
  waiting_ = waiting;
  const bool was_closed = is_closed_;
  send();
  if (is_closed_ && !was_closed) wake();
  if (is_closed_) return;
  const auto wait_for = [&](WatchedSocket::wait_type event, bool& is_waiting, auto then) {
    if (is_waiting) return;
    waits_->socket.async_wait(event, [self = shared_from_this(), &is_waiting, then](auto failure) {
      is_waiting = false;
      if (failure) return;
      then(*self);
      self->resume();
    });
    is_waiting = true;
  };
  if (!has_input_ended_ && (until.wants_input || input_.size() < io_.buffer.size())) {
    wait_for(WatchedSocket::wait_read, waits_->for_input, [](Connection& self) { self.receive(); });
  } else {
    wait_for(WatchedSocket::wait_error, waits_->for_hangup, [](Connection& self) { self.close(); });
  }
  if (needs_to_write_) {
    wait_for(WatchedSocket::wait_write, waits_->for_room, [](Connection& self) {
      self.needs_to_write_ = false;
      if (self.tls_ && self.output_.empty()) self.receive();  // continues the handshake
    });
  }
  if (until.deadline >= waits_->timer_ends) return;
  waits_->timer.expires_at(waits_->timer_ends = until.deadline);
  waits_->timer.async_wait([self = shared_from_this()](boost::system::error_code failure) {
    if (failure) return;
    self->waits_->timer_ends = no_deadline;
    self->resume();
  });
}

void Connection::resume() {
  if (waiting_) std::exchange(waiting_, {}).resume();
}

void Connection::wake() {
  asio::post(io_.loop, [self = shared_from_this()] { self->resume(); });
}

bool Connection::has_after_turn() const { return io_.has_after_turn; }

void Connection::after_turn(std::function<void()> work) {
  asio::post(io_.loop, [&io = io_, work = std::move(work)] {
    io.has_after_turn = false;
    work();
  });
  io_.has_after_turn = true;
}

Task<> Connection::run_on_pool(std::function<void()> job) {
  const auto keeps_the_loop_running = asio::make_work_guard(io_.loop);
  bool is_done = false;
  asio::post(io_.pool, [&] {
    job();
    asio::post(io_.loop, [&, self = shared_from_this()] {
      is_done = true;
      self->resume();
    });
  });
  while (!is_done) co_await next_event(no_deadline);
  co_return {};
}

// ---- Bytes ----

bool Connection::may_retry(long outcome) {
  if (!tls_) return outcome < 0 && (errno == EAGAIN || errno == EINTR);
  const int error = SSL_get_error(tls_.get(), static_cast<int>(outcome));
  needs_to_write_ = needs_to_write_ || error == SSL_ERROR_WANT_WRITE;
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return true;
  SSL_set_quiet_shutdown(tls_.get(), 1);
  ERR_clear_error();  // or the next connection would get this error
  return false;
}

// TLS holds nothing back: the buffer has room for a whole record, and OpenSSL does not read ahead.
void Connection::receive() {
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
void Connection::send() {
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

Task<bool> Connection::read(Deadline deadline) {
  const std::size_t before = input_.size();
  const NextEvent input{{}, *this, deadline, true};
  while (input_.size() == before && !has_input_ended_ && !is_closed_ && steady_now() < deadline) {
    if (load_.is_draining && input_.empty() && !delays_stop()) break;
    co_await input;
  }
  co_return input_.size() > before;
}

Task<bool> Connection::flush(std::chrono::milliseconds timeout) {
  Deadline deadline = steady_now() + timeout;
  std::size_t piece_begin = sent_;
  for (send(); !output_.empty(); send()) {
    if (sent_ - piece_begin >= piece_bytes) {
      piece_begin = sent_;
      deadline = steady_now() + timeout;
    }
    if (is_closed_ || steady_now() >= deadline) co_return false;
    co_await next_event(deadline);
  }
  co_return true;
}

Task<> Connection::finish(Deadline deadline) {
  if (tls_) SSL_shutdown(tls_.get());
  ERR_clear_error();
  tls_.reset();
  output_.clear();
  ::shutdown(waits_->socket.native_handle(), SHUT_WR);
  for (bool has_more = true; has_more;) {
    input_.clear();
    has_more = co_await read(deadline);
  }
  co_return {};
}

}  // namespace rejoin::node
