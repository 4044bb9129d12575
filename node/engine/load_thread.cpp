#include "engine/load_thread.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "rejoin/transport/blocked_signals.h"

namespace rejoin::node {

void LoadThread::add(std::vector<Load> loads) {
  if (loads.empty()) return;
  const std::lock_guard guard(mutex_);
  if (ends_) return;
  std::ranges::move(loads, std::back_inserter(loads_));
  if (!thread_.joinable()) thread_ = transport::background_thread([this] { run(); });
  wanted_.notify_one();
}

void LoadThread::end() {
  {
    const std::lock_guard guard(mutex_);
    ends_ = true;
    wanted_.notify_one();
  }
  if (thread_.joinable()) thread_.join();
}

void LoadThread::run() {
  for (;;) {
    std::unique_lock guard(mutex_);
    wanted_.wait(guard, [&] { return ends_ || !loads_.empty(); });
    if (ends_) return;
    Load load = std::move(loads_.front());
    loads_.pop_front();
    guard.unlock();

    load.prefetch.read();
    const auto core = core_.move(load.space);
    if (core.is_closing()) return;
    core->loaded(std::move(load), time_now());
    core.publish(true);
  }
}

}  // namespace rejoin::node
