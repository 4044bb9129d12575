#include "server/io/event_loop.h"

#include <algorithm>
#include <future>
#include <list>

#include "platform/system.h"
#include "rejoin/transport/blocked_signals.h"
#include "server/io/contexts.h"

namespace rejoin::node {
namespace {

// The timer belongs to its handler, which the pool discards when it is destroyed.
void repeat_at(const std::shared_ptr<LoopTimer>& timer, Deadline time,
               std::function<Deadline()> work) {
  timer->expires_at(time);
  timer->async_wait([timer, work = std::move(work)](boost::system::error_code cancelled) {
    if (!cancelled) repeat_at(timer, work(), work);
  });
}

}  // namespace

class EventLoop::Listener {
 public:
  Listener(IoContexts& io, Descriptor socket, Service service)
      : io_(io),
        socket_(io.loop.get_executor()),
        pause_(io.loop.get_executor()),
        service_(std::move(service)),
        // The store and the peers need descriptors too.
        load_{0, std::min(service_.connections_max, platform::descriptor_limit() / 4 * 3)} {
    if (socket.get() < 0) {
      keep_loop_running();
      return;
    }
    socket_.assign(socket.release());
    socket_.non_blocking(true);
    wait_for_client();
  }

  void admit(Descriptor socket, const std::function<Task<>(Connection&)>& protocol) {
    try {
      clients_.push_front({std::make_shared<Connection>(io_, std::move(socket), load_)});
      clients_.front().task.emplace(serve(clients_.begin(), protocol));
    } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch): only this client is affected
    }
  }

  void close() {
    socket_.close();
    pause_.cancel();
    for (Client& client : clients_) client.connection->close();
  }

  void wake_all() {
    for (Client& client : clients_) client.connection->wake();
  }

  bool drain() {
    if (!service_.outlasts_drain && !std::exchange(load_.is_draining, true)) {
      socket_.close();
      keep_loop_running();
      wake_all();
    }
    return std::ranges::none_of(clients_,
                                [](const Client& one) { return one.connection->delays_stop(); });
  }

 private:
  struct Client {
    std::shared_ptr<Connection> connection;
    std::optional<Task<>> task = {};
  };

  void keep_loop_running() {
    pause_.expires_at(no_deadline);
    pause_.async_wait([](boost::system::error_code) {});
  }

  void wait_for_client() {
    socket_.async_wait(WatchedSocket::wait_read, [this](boost::system::error_code) { accept(); });
  }

  void accept() {
    if (!socket_.is_open()) return;
    Descriptor socket = accept_connection(socket_.native_handle());
    if (socket.get() < 0 && errno != EAGAIN) {  // it would fail again at once
      // The process can run out of descriptors before this listener reaches its own limit.
      const bool has_room = errno == EMFILE && close_idlest();
      pause_.expires_after(std::chrono::milliseconds(has_room ? 1 : 100));
      return pause_.async_wait([this](boost::system::error_code) { accept(); });
    }
    wait_for_client();
    if (socket.get() < 0) return;
    if (!make_room()) return (void)write_all(socket.get(), service_.when_full);
    admit(std::move(socket), service_.serve);
  }

  bool make_room() {
    if (clients_.size() < load_.connections_max) return true;
    const auto is_open = [](const Client& client) { return !client.connection->is_closed(); };
    return std::cmp_less(std::ranges::count_if(clients_, is_open), load_.connections_max) ||
           close_idlest();
  }

  bool close_idlest() {
    Connection* idlest = nullptr;
    for (const Client& client : clients_) {
      if (client.connection->is_closed()) continue;
      if (client.connection->idle_since() <
          (idlest != nullptr ? idlest->idle_since() : no_deadline)) {
        idlest = client.connection.get();
      }
    }
    if (idlest != nullptr) idlest->close();
    return idlest != nullptr;
  }

  Task<> serve(std::list<Client>::iterator client, std::function<Task<>(Connection&)> protocol) {
    Connection& connection = *client->connection;
    try {
      co_await protocol(connection);
    } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch): only this client is affected
    }
    connection.close();
    asio::post(io_.loop, [this, client] { clients_.erase(client); });
    co_return {};
  }

  IoContexts& io_;
  WatchedSocket socket_;
  LoopTimer pause_;
  const Service service_;
  ServiceLoad load_;
  std::list<Client> clients_;
};

EventLoop::EventLoop() : io_(std::make_unique<IoContexts>()) {
  listen(Descriptor(-1), {SIZE_MAX, "", nullptr, true});
  adopted_ = listeners_.back().get();
}

// NOLINTNEXTLINE(bugprone-exception-escape): nothing could be done without memory for one handler
EventLoop::~EventLoop() {
  if (loop_thread_.joinable()) {
    asio::post(io_->loop, [this] {
      for (const auto& listener : listeners_) listener->close();
    });
    loop_thread_.join();
  }
  io_->pool.stop();
  for (std::thread& thread : pool_threads_) thread.join();
}

void EventLoop::post(std::function<void()> work) { asio::post(io_->loop, std::move(work)); }

void EventLoop::listen(Descriptor socket, Service service) {
  listeners_.push_back(std::make_unique<Listener>(*io_, std::move(socket), std::move(service)));
}

void EventLoop::adopt(Descriptor socket, std::function<Task<>(Connection&)> serve) {
  asio::post(io_->loop, [this, socket = std::move(socket), serve = std::move(serve)]() mutable {
    adopted_->admit(std::move(socket), serve);
  });
}

void EventLoop::repeat(std::function<Deadline()> work) {
  repeat_at(std::make_shared<LoopTimer>(io_->pool.get_executor()), steady_now(), std::move(work));
}

void EventLoop::start() {
  constexpr std::size_t pool_size = 4;
  while (pool_threads_.size() < pool_size) {
    pool_threads_.push_back(transport::background_thread([this] {
      platform::name_thread("server-pool");
      const auto until_stopped = asio::make_work_guard(io_->pool);
      io_->pool.run();
    }));
  }
  loop_thread_ = transport::background_thread([this] {
    platform::name_thread("server-loop");
    io_->loop.run();
  });
}

bool EventLoop::drain() {
  const auto is_drained = std::make_shared<std::promise<bool>>();
  std::future<bool> answer = is_drained->get_future();
  asio::post(io_->loop, [this, is_drained] {
    bool all = true;
    for (const auto& listener : listeners_) all = listener->drain() && all;
    is_drained->set_value(all);
  });
  constexpr std::chrono::milliseconds patience{200};
  return answer.wait_for(patience) == std::future_status::ready && answer.get();
}

void EventLoop::wake_all() {
  asio::post(io_->loop, [this] {
    for (const auto& listener : listeners_) listener->wake_all();
  });
}

}  // namespace rejoin::node
