// Slow loads: the disk is read at some time, and the core gets the cells later still.
#include <memory>
#include <utility>

#include "hosts/host.h"

namespace rejoin::simulation {

void Host::begin_load(node::Load load) {
  constexpr std::uint64_t loads_per_stall = 16;
  constexpr std::uint64_t stall_micros_max = 500'000;
  Random luck = disk_luck_.at(services_.queue.now());
  const bool stalls =
      disk_->has(DiskFault::slow) || (options_.has_load_faults && luck.below(loads_per_stall) == 0);
  if (stalls) services_.observer.count("slow loads", 1);
  const auto micros_max =
      stalls ? stall_micros_max : static_cast<std::uint64_t>(sync_median_.count());
  const auto draw_delay = [&] {
    return Duration(static_cast<std::int64_t>(luck.between(0, micros_max)));
  };
  const Duration until_read = draw_delay();
  const Duration until_done = until_read + draw_delay() + Duration(1);

  const auto shared = std::make_shared<node::Load>(std::move(load));
  services_.queue.after(until_read, [this, shared, life = life_] {
    if (life != life_) return;
    give_input([&] {
      shared->prefetch.read();
      if (shared->read_dormant) shared->read_dormant();
      if (shared->read_ahead) read_ahead(*shared);
    });
    if (shared->read_dormant) services_.observer.count("wakes in the background", 1);
    if (shared->read_ahead && !paused_) pump();
  });
  services_.queue.after(until_done, [this, shared, life = life_] {
    if (life == life_) finish_load(std::move(*shared));
  });
}

void Host::finish_load(node::Load load) {
  if (paused_) return held_loads_.push_back(std::move(load));
  give_input([&] { core_->loaded(std::move(load), local_now()); });
  pump();
}

}  // namespace rejoin::simulation
