// What the attachment protocol needs from the node, real or simulated, that runs it.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "attachments/files.h"
#include "base/log_entry.h"
#include "rejoin/node/core.h"

namespace rejoin::node::attachments {

using Micros = std::chrono::microseconds;
inline constexpr Micros never = Micros::max();

class Host {
 public:
  virtual ~Host() = default;

  virtual Micros now() = 0;  // monotonic
  // Runs `work` with exclusive access to the core, and then takes the core's outputs. Returns a
  // LoadError that `work` throws, or `closed` if the node is stopping.
  virtual Status with_core(const std::function<void(Core&, Now)>& work) = 0;
  virtual std::shared_ptr<Files> files(const std::string& space) = 0;
  // Whether this node's history of the space can still show a version older than the clock.
  virtual bool has_history_before(const std::string& space, const Clock& clock) = 0;
  virtual void log(LogEntry entry) = 0;
};

}  // namespace rejoin::node::attachments
