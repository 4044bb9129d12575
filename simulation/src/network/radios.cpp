#include "network/radios.h"

#include <algorithm>

#include "timeline/streams.h"

namespace rejoin::simulation {

Radios::Radios(const Scenario& scenario, const Random& random)
    : places_(places_of(scenario)),
      radios_(places_.size()),
      queue_bytes_(scenario.network.queue_bytes) {
  for (NodeIndex node = 0; node < places_.size(); ++node) {
    if (places_[node].radio != node) continue;
    const Provider& provider = scenario.deployment->providers.at(places_[node].provider);
    Random own = random.fork(label_of(scenario.nodes[node]));
    const Duration offset = std::chrono::milliseconds(own.below(86'400'000));
    radios_[node] = {{provider.up.content.get(), provider.up_bandwidth, offset},
                     {provider.down.content.get(), provider.down_bandwidth, offset},
                     own.draw(provider.delay)};
  }
}

std::optional<Duration> Radios::delay(NodeIndex from, NodeIndex to) const {
  if (places_[from].radio == places_[to].radio) return std::nullopt;
  return radios_[radio_of(from)].delay + radios_[radio_of(to)].delay;
}

std::optional<Duration> Radios::pass(NodeIndex from, NodeIndex to, std::uint64_t bytes,
                                     Duration now) {
  if (places_[from].radio == places_[to].radio) return now;
  const auto up = pass(radios_[radio_of(from)].up, bytes, now);
  const auto down = up ? pass(radios_[radio_of(to)].down, bytes, now) : std::nullopt;
  if (!down) return std::nullopt;
  return std::max(up, down);
}

std::optional<Duration> Radios::stall(NodeIndex from, NodeIndex to, Duration time) const {
  if (places_[from].radio == places_[to].radio) return std::nullopt;
  const auto of = [&](const Direction& way) -> std::optional<Duration> {
    if (way.recording == nullptr) return std::nullopt;
    return way.recording->stall(time + way.offset);
  };
  return std::max(of(radios_[radio_of(from)].up), of(radios_[radio_of(to)].down));
}

std::optional<Duration> Radios::pass(Direction& way, std::uint64_t bytes, Duration now) const {
  if (way.recording != nullptr) {
    const auto departs = way.queue.departure(*way.recording, now + way.offset, bytes, queue_bytes_);
    if (!departs) return std::nullopt;
    return *departs - way.offset;
  }
  if (way.bandwidth == 0) return now;
  const auto time_of = [&](std::uint64_t some) {
    return Duration(some * 1'000'000 / way.bandwidth);
  };
  if (way.free_at - now > time_of(queue_bytes_)) return std::nullopt;
  way.free_at = std::max(now, way.free_at) + time_of(bytes);
  return way.free_at;
}

}  // namespace rejoin::simulation
