// The threads of an EventLoop: several that each run an event loop, and the pool.
#pragma once

#include <cstddef>
#include <memory>
#include <thread>
#include <vector>

#include "server/io/contexts.h"

namespace rejoin::node {

class LoopThreads {
 public:
  // A connection's loop. Their number is its load.
  using Place = std::shared_ptr<IoContexts>;

  explicit LoopThreads(std::size_t loops_max);

  IoContexts& first() { return *first_.io; }
  // Only on the first loop. It starts another one if all have connections.
  Place least_busy();

  void start();
  // Waits until the loops have no more work, and then for the jobs that the pool has begun.
  void stop();

 private:
  struct Loop {
    explicit Loop(asio::io_context& pool) : io(std::make_shared<IoContexts>(pool)) {}

    const Place io;
    asio::executor_work_guard<LoopExecutor> until_stopped = asio::make_work_guard(io->loop);
    std::thread thread;
  };
  static void run(Loop& loop);

  const std::size_t loops_max_;
  std::vector<std::unique_ptr<Loop>> loops_;  // they outlive the pool's jobs, which refer to them
  asio::io_context pool_;
  Loop& first_;
  std::vector<std::thread> pool_threads_;
};

}  // namespace rejoin::node
