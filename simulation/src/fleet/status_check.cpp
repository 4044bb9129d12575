#include "fleet/status_check.h"

#include <algorithm>
#include <chrono>
#include <ranges>

namespace rejoin::simulation {

namespace {
constexpr std::size_t samples_max = 32;
}  // namespace

void StatusCheck::sample(const Host& device, Duration now) {
  const node::Grant* grant = device.core().grant();
  if (grant == nullptr) return;
  std::deque<Sample>& samples = samples_[device.index()];
  if (samples.size() == samples_max) samples.pop_front();
  Sample& sample = samples.emplace_back(Sample{now, {}});
  for (const std::string& space : device.core().awake_spaces()) {
    if (grant->permissions.may_write(space))
      sample.stored[space] = device.core().status(space, device.local_now()).durable_clock;
  }
}

std::string StatusCheck::find_lie(const Host& hub, const Host& device,
                                  const node::DeviceStatus& status, Duration now,
                                  Duration transit) {
  if (status.state != node::DeviceStatus::State::synced) return {};
  std::string claim = hub.name() + " lists " + device.name() + " as synced";
  if (status.reported_millis == 0) return claim + " without a report";
  const std::chrono::milliseconds age(hub.local_now().wall_millis - status.reported_millis);
  // The hub measures the age by its own clock, which drifts.
  const Duration reported_after = now - age - age / 8 - transit;
  const auto samples = samples_[device.index()] | std::views::reverse;
  const auto sample =
      std::ranges::find_if(samples, [&](const Sample& one) { return one.at < reported_after; });
  if (sample == samples.end()) return {};
  ++checks_;
  for (const auto& [space, stored] : sample->stored) {
    if (!hub.document(space).clock_with_retired().includes(stored))
      return claim.append(", but lacks some of ")
          .append(stored.to_string())
          .append(" in ")
          .append(space);
  }
  return {};
}

}  // namespace rejoin::simulation
