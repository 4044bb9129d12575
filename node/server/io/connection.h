// One client connection, as the coroutine that serves it sees it.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <string>

#include "base/machine.h"
#include "platform/unix_socket.h"
#include "server/io/task.h"
#include "server/io/tls.h"

namespace rejoin::node {

using Deadline = std::chrono::steady_clock::time_point;
inline constexpr Deadline no_deadline = Deadline::max();

// The number of connections of one listener whose requests are in progress.
struct ServiceLoad {
  std::size_t connections_max = 0;
  std::atomic<std::size_t> working = 0;
  std::atomic<bool> is_draining = false;  // each connection ends after its present request
};

// While its coroutine waits, a connection keeps receiving into input() and sending from output().
// Other threads than that of its event loop may call only wake(), idle_since() and delays_stop().
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  // A client has one timeout for each piece of this size.
  static constexpr std::size_t piece_bytes = 16U << 10;

  explicit Connection(ServiceLoad& load) : load_(load) {}
  virtual ~Connection() = default;
  virtual void use_tls(const TlsContext& tls) = 0;
  virtual std::string peer_address() const = 0;

  std::string& input() { return input_; }
  std::string& output() { return output_; }
  bool has_input_ended() const { return has_input_ended_; }
  // Whether the client can no longer receive. Over TCP, that shows only after we have written.
  bool is_closed() const { return is_closed_; }

  // Waits for more input. Returns false if none comes by the deadline.
  Task<bool> read(Deadline deadline);
  // Waits until all output is sent. Returns false if the client is gone or too slow.
  Task<bool> flush(std::chrono::milliseconds timeout);
  // Sends what it can without waiting. Returns whether that was all.
  bool try_flush();
  // Ends the output and discards the remaining input: closing with unread bytes would cost the
  // client the last response.
  Task<> finish(Deadline deadline);

  struct NextEvent : std::suspend_always {
    Connection& connection;
    Deadline deadline;
    bool wants_input;
    void await_suspend(std::coroutine_handle<> waiting) const {
      connection.waiting_ = waiting;
      connection.wait_for(*this);
    }
  };
  // Waits for wake(), the deadline, or any change of the connection. It may also end for no reason.
  // Once the connection is closed, only wake() ends it.
  NextEvent next_event(Deadline deadline) { return {{}, *this, deadline, false}; }
  virtual void wake() = 0;

  // Puts another socket on this connection's loop, for the same coroutine. It closes with the last
  // copy of the result. Returns null if there is no socket.
  virtual std::shared_ptr<Connection> open_beside(Descriptor /*socket*/) { return nullptr; }
  struct EventOfEither : std::suspend_always {
    NextEvent own;
    NextEvent other;
    void await_suspend(std::coroutine_handle<> waiting) const {
      own.await_suspend(waiting);
      other.await_suspend(waiting);
    }
    void await_resume() const { own.connection.waiting_ = other.connection.waiting_ = {}; }
  };
  // Like next_event(), but an event of the other connection ends it too.
  EventOfEither next_event_with(Connection& other, Deadline deadline) {
    return {{}, next_event(deadline), other.next_event(no_deadline)};
  }

  // Runs `work` on the loop, after the connections that are ready now have had their turn. A loop
  // has one such function at a time.
  virtual bool has_after_turn() const = 0;
  virtual void after_turn(std::function<void()> work) = 0;

  // Runs work that may block, or take long, on the thread pool, and returns its result.
  template <class Work>
  Task<std::invoke_result_t<Work>> on_pool(Work work) {
    std::packaged_task<std::invoke_result_t<Work>()> job(std::move(work));
    co_await run_on_pool(std::ref(job));
    co_return job.get_future().get();
  }
  template <class Work>
  Task<std::invoke_result_t<Work>> on_pool_if(bool is_large, Work work) {
    return is_large ? on_pool(std::move(work)) : work();
  }

  virtual Task<> run_on_pool(std::function<void()> job) = 0;  // which must not throw

  // A connection that is not working may be closed to make room for a new one.
  void set_working(bool is_working);
  Deadline idle_since() const { return idle_since_; }
  // A quarter of the connections is reserved for requests that end soon.
  bool may_wait_long() const { return load_.working <= load_.connections_max * 3 / 4; }
  // A graceful stop waits for a connection that is working, unless it only streams changes.
  void set_streaming() { is_streaming_ = true; }
  bool delays_stop() const { return idle_since() == no_deadline && !is_streaming_; }
  void close();  // the coroutine is resumed, and all its waits fail

 protected:
  virtual void wait_for(const NextEvent& event) = 0;  // arranges a call of resume()
  virtual void send() = 0;                            // as much of the output as is possible now
  virtual void end_output() = 0;
  virtual void shut_down() = 0;
  void resume();

  ServiceLoad& load_;
  std::coroutine_handle<> waiting_;
  std::string input_;
  std::string output_;
  std::size_t sent_ = 0;  // of output_
  std::atomic<Deadline> idle_since_ = steady_now();
  bool has_input_ended_ = false;
  std::atomic<bool> is_closed_ = false;
  std::atomic<bool> is_streaming_ = false;
};

}  // namespace rejoin::node
