#include "server/io/event_loop.h"

#include <algorithm>
#include <future>
#include <list>
#include <mutex>

#include "platform/system.h"
#include "rejoin/transport/blocked_signals.h"
#include "server/io/loop_threads.h"
#include "server/io/socket_connection.h"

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

// It runs on the first thread, except for the coroutines of its clients.
class EventLoop::Listener {
 public:
  Listener(LoopThreads& threads, Descriptor socket, Service service)
      : threads_(threads),
        socket_(threads.first().loop.get_executor()),
        pause_(threads.first().loop.get_executor()),
        service_(std::move(service)),
        // The store and the peers need descriptors too.
        load_{std::min(service_.connections_max, platform::descriptor_limit() / 4 * 3)} {
    if (socket.get() < 0) return;
    socket_.assign(socket.release());
    socket_.non_blocking(true);
    wait_for_client();
  }

  void admit(Descriptor socket, std::function<Task<>(Connection&)> protocol) {
    try {
      LoopThreads::Place place = threads_.least_busy();
      IoContexts& io = *place;
      auto connection = std::make_shared<SocketConnection>(io, std::move(socket), load_);
      const std::lock_guard guard(mutex_);
      clients_.push_front({std::move(place), std::move(connection)});
      asio::post(io.loop, [this, client = clients_.begin(), protocol = std::move(protocol)] {
        client->task.emplace(serve(client, protocol));
      });
    } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch): only this client is affected
    }
  }

  void close() {
    socket_.close();
    pause_.cancel();
    const std::lock_guard guard(mutex_);
    for (const Client& client : clients_)
      asio::post(client.place->loop, [connection = client.connection] { connection->close(); });
  }

  void wake_all() {
    const std::lock_guard guard(mutex_);
    for (const Client& client : clients_) client.connection->wake();
  }

  bool drain() {
    if (!service_.outlasts_drain && !load_.is_draining.exchange(true)) {
      socket_.close();
      wake_all();
    }
    const std::lock_guard guard(mutex_);
    return std::ranges::none_of(clients_,
                                [](const Client& one) { return one.connection->delays_stop(); });
  }

 private:
  struct Client {
    LoopThreads::Place place;
    std::shared_ptr<SocketConnection> connection;
    std::optional<Task<>> task = {};
  };

  void wait_for_client() {
    socket_.async_wait(WatchedSocket::wait_read, [this](boost::system::error_code) { accept(); });
  }

  void accept() {
    if (!socket_.is_open()) return;
    Descriptor socket = accept_connection(socket_.native_handle());
    if (socket.get() < 0 && errno != EAGAIN) {  // it would fail again at once
      // The process can run out of descriptors before this listener reaches its own limit.
      const bool has_room = errno == EMFILE && make_room(0);
      pause_.expires_after(std::chrono::milliseconds(has_room ? 1 : 100));
      return pause_.async_wait([this](boost::system::error_code) { accept(); });
    }
    wait_for_client();
    if (socket.get() < 0) return;
    if (!make_room(load_.connections_max)) return (void)write_all(socket.get(), service_.when_full);
    admit(std::move(socket), service_.serve);
  }

  // Closes the connection that has been idle longest, unless there are fewer than `limit`.
  bool make_room(std::size_t limit) {
    const std::lock_guard guard(mutex_);
    if (clients_.size() < limit) return true;
    std::size_t open = 0;
    SocketConnection* idlest = nullptr;
    Deadline idle_since = no_deadline;
    for (const Client& client : clients_) {
      if (client.connection->is_leaving()) continue;
      ++open;
      if (const Deadline since = client.connection->idle_since(); since < idle_since) {
        idle_since = since;
        idlest = client.connection.get();
      }
    }
    if (open >= limit && idlest != nullptr) idlest->close_if_idle();
    return open < limit || idlest != nullptr;
  }

  Task<> serve(std::list<Client>::iterator client, std::function<Task<>(Connection&)> protocol) {
    Connection& connection = *client->connection;
    try {
      co_await protocol(connection);
    } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch): only this client is affected
    }
    connection.close();
    asio::post(client->place->loop, [this, client] {
      std::list<Client> ended;  // destroyed after the lock is released
      const std::lock_guard guard(mutex_);
      ended.splice(ended.end(), clients_, client);
    });
    co_return {};
  }

  LoopThreads& threads_;
  WatchedSocket socket_;
  LoopTimer pause_;
  const Service service_;
  ServiceLoad load_;
  std::mutex mutex_;  // of the list
  std::list<Client> clients_;
};

EventLoop::EventLoop(std::size_t threads) : threads_(std::make_unique<LoopThreads>(threads)) {
  listen(Descriptor(-1), {SIZE_MAX, "", nullptr, true});
  adopted_ = listeners_.back().get();
}

// NOLINTNEXTLINE(bugprone-exception-escape): nothing could be done without memory for one handler
EventLoop::~EventLoop() {
  post([this] {
    for (const auto& listener : listeners_) listener->close();
  });
  threads_->stop();
}

void EventLoop::post(std::function<void()> work) {
  asio::post(threads_->first().loop, std::move(work));
}

void EventLoop::listen(Descriptor socket, Service service) {
  listeners_.push_back(
      std::make_unique<Listener>(*threads_, std::move(socket), std::move(service)));
}

void EventLoop::adopt(Descriptor socket, std::function<Task<>(Connection&)> serve) {
  asio::post(threads_->first().loop,
             [this, socket = std::move(socket), serve = std::move(serve)]() mutable {
               adopted_->admit(std::move(socket), std::move(serve));
             });
}

void EventLoop::repeat(std::function<Deadline()> work) {
  repeat_at(std::make_shared<LoopTimer>(threads_->first().pool.get_executor()), steady_now(),
            std::move(work));
}

void EventLoop::start() { threads_->start(); }

// A nested poll on the calling thread would run the handlers that the caller has posted before Asio
// has counted them, and a count of zero stops the loop.
void EventLoop::take_turn() {
  transport::background_thread([&loop = threads_->first().loop] {
    const Deadline end = steady_now() + std::chrono::milliseconds(1);
    while (loop.poll_one() > 0 && steady_now() < end) {
    }
  }).join();
}

bool EventLoop::drain() {
  const auto is_drained = std::make_shared<std::promise<bool>>();
  std::future<bool> answer = is_drained->get_future();
  post([this, is_drained] {
    bool all = true;
    for (const auto& listener : listeners_) all = listener->drain() && all;
    is_drained->set_value(all);
  });
  constexpr std::chrono::milliseconds patience{200};
  return answer.wait_for(patience) == std::future_status::ready && answer.get();
}

void EventLoop::wake_all() {
  post([this] {
    for (const auto& listener : listeners_) listener->wake_all();
  });
}

}  // namespace rejoin::node
