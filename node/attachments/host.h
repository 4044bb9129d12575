// What the attachment protocol needs from the node, real or simulated, that runs it.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "attachments/files.h"
#include "base/log_entry.h"
#include "core/core.h"

namespace rejoin::node::attachments {

using Micros = std::chrono::microseconds;
inline constexpr Micros never = Micros::max();

// What the node must know about a space while it is dormant.
struct Backlog {
  bool has_missing = false;   // content waits for a peer that has it
  bool has_unshared = false;  // only this node holds some content

  friend bool operator==(const Backlog&, const Backlog&) = default;
};

// Whether the error only means that the space was removed, or that the node is stopping.
inline bool is_end_of_space(const Error& error) {
  return error.code == ErrorCode::not_found || error.code == ErrorCode::closed;
}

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
  virtual Status store_backlog(const std::string& /*space*/, Backlog /*backlog*/) { return {}; }
};

}  // namespace rejoin::node::attachments
