#include "engine/load_threads.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/spaces/space_use.h"
#include "rejoin/transport/blocked_signals.h"

namespace rejoin::node {

void LoadThreads::add(std::vector<Load> loads) {
  if (loads.empty()) return;
  const std::lock_guard guard(mutex_);
  if (ends_) return;
  for (Load& load : loads) {
    const bool needs_thread = !busy_spaces_.contains(load.space) &&
                              busy_spaces_.size() + loads_.size() >= threads_.size();
    loads_.push_back(std::move(load));
    if (needs_thread && threads_.size() < threads_max_)
      threads_.push_back(transport::background_thread([this] { run(); }));
    wanted_.notify_one();
  }
}

void LoadThreads::end() {
  {
    const std::lock_guard guard(mutex_);
    ends_ = true;
    wanted_.notify_all();
  }
  for (std::thread& thread : std::exchange(threads_, {})) thread.join();
}

void LoadThreads::run() {
  const auto is_free = [&](const Load& load) { return !busy_spaces_.contains(load.space); };
  for (std::unique_lock guard(mutex_); !ends_;) {
    const auto next = std::ranges::find_if(loads_, is_free);
    if (next == loads_.end()) {
      wanted_.wait(guard);
      continue;
    }
    Load load = std::move(*next);
    loads_.erase(next);
    const auto busy = busy_spaces_.insert(load.space).first;
    guard.unlock();
    serve(std::move(load));
    guard.lock();
    busy_spaces_.erase(busy);
  }
}

void LoadThreads::serve(Load load) {
  load.prefetch.read();
  if (load.read_dormant) load.read_dormant();
  std::optional<SpaceUse> use;
  if (SpaceTable::Entry lent = load.read_ahead ? core_.spaces().find(load.space) : nullptr) {
    use.emplace(core_, std::move(lent), SpaceUse::Mode::exclusive);
    use->lease().read_ahead(load.read_ahead);
  }
  const auto core = use ? use->hand_to_core() : core_.move(load.space);
  if (core.is_closing()) return;
  core->loaded(std::move(load), time_now());
  core.publish(true);
}

}  // namespace rejoin::node
