// Checks what the hubs list about their devices against the devices' real state.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "hosts/host.h"

namespace rejoin::simulation {

class StatusCheck {
 public:
  // Records the durable writes of a running device.
  void sample(const Host& device, Duration now);
  void forget(NodeIndex device) { samples_.erase(device); }  // its disk was lost or restored
  // Describes a write that the hub lacks although it lists the device as synced, and the device had
  // stored it before its last report. A report is at most `transit` older than it looks.
  std::string find_lie(const Host& hub, const Host& device, const node::DeviceStatus& status,
                       Duration now, Duration transit);
  std::uint64_t checks() const { return checks_; }

 private:
  struct Sample {
    Duration at;
    std::map<std::string, Clock> stored;  // by writable space
  };
  std::map<NodeIndex, std::deque<Sample>> samples_;
  std::uint64_t checks_ = 0;
};

}  // namespace rejoin::simulation
