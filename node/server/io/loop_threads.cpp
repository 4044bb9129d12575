#include "server/io/loop_threads.h"

#include <algorithm>
#include <exception>

#include "platform/system.h"
#include "rejoin/transport/blocked_signals.h"

namespace rejoin::node {

LoopThreads::LoopThreads(std::size_t loops_max)
    : loops_max_(loops_max), first_(*loops_.emplace_back(std::make_unique<Loop>(pool_))) {}

void LoopThreads::run(Loop& loop) {
  loop.thread = transport::background_thread([&loop] {
    platform::name_thread("server-loop");
    loop.io->loop.run();
  });
}

LoopThreads::Place LoopThreads::least_busy() {
  const Loop& least =
      **std::ranges::min_element(loops_, {}, [](const auto& loop) { return loop->io.use_count(); });
  if (least.io.use_count() == 1 || loops_.size() >= loops_max_) return least.io;
  try {
    loops_.reserve(loops_.size() + 1);
    auto loop = std::make_unique<Loop>(pool_);
    run(*loop);
    return loops_.emplace_back(std::move(loop))->io;
  } catch (const std::exception&) {  // no more threads or descriptors
    return least.io;
  }
}

void LoopThreads::start() {
  constexpr std::size_t pool_size = 4;
  while (pool_threads_.size() < std::max(pool_size, loops_max_)) {
    pool_threads_.push_back(transport::background_thread([this] {
      platform::name_thread("server-pool");
      const auto until_stopped = asio::make_work_guard(pool_);
      pool_.run();
    }));
  }
  run(first_);
}

// Only the first loop adds others, so it ends first.
void LoopThreads::stop() {
  const auto finish = [](Loop& loop) {
    loop.until_stopped.reset();
    if (loop.thread.joinable()) loop.thread.join();
  };
  finish(first_);
  for (const auto& loop : loops_) finish(*loop);
  pool_.stop();
  for (std::thread& thread : pool_threads_) thread.join();
}

}  // namespace rejoin::node
