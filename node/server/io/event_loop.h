// The threads that serve connections, and a small pool for work that blocks. A connection stays on
// the thread that had the fewest when it was accepted.
#pragma once

#include <vector>

#include "server/io/connection.h"

namespace rejoin::node {

class LoopThreads;

class EventLoop {
 public:
  struct Service {
    // At the limit, the connection that has been idle longest is closed.
    std::size_t connections_max;
    std::string when_full;  // sent to a client for which there is no room
    std::function<Task<>(Connection&)> serve;
    // It refuses requests by itself while the node stops. Otherwise drain() closes it.
    bool outlasts_drain = false;
  };

  explicit EventLoop(std::size_t threads = 1);
  // Closes all connections, and waits for the work that they have given to the pool.
  ~EventLoop();

  void post(std::function<void()> work);  // from any thread; it runs on the first one

  void listen(Descriptor socket, Service service);  // before start()
  // Serves a connected, non-blocking socket. From any thread. It outlasts drain().
  void adopt(Descriptor socket, std::function<Task<>(Connection&)> serve);
  // Runs `work` on the pool after start(), and again at each time that it returns.
  void repeat(std::function<Deadline()> work);
  void start();
  void wake_all();  // from any thread
  // For a long piece of work on the first thread: does that thread's other work that is ready, for
  // about a millisecond at most. The other work must not wait for anything that the caller holds.
  void take_turn();
  // Stops accepting, and ends each connection after its present request. Returns whether all
  // requests have finished; call it until they have. From a thread that serves none.
  bool drain();

 private:
  class Listener;

  const std::unique_ptr<LoopThreads> threads_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  Listener* adopted_;  // one of them, without a socket
};

}  // namespace rejoin::node
