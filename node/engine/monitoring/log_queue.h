// Hands log lines to a thread of their own, so that a slow reader of the log delays nothing else.
#pragma once

#include <memory>
#include <string>

#include "engine/callbacks/callback_threads.h"
#include "engine/monitoring/log.h"
#include "rejoin/api/options.h"

namespace rejoin::node {

// Thread-safe, and may be called with any lock held. Lines go to NodeOptions::on_log, or to stderr.
class LogQueue {
 public:
  explicit LogQueue(const NodeOptions& options);

  // Lines beyond the queue's limit are counted, and dropped.
  void write(LogEntry entry);
  void set_level(const std::string& level_name);
  // Writes the queued lines, and ends the thread.
  void stop();

 private:
  class Lines;
  std::shared_ptr<Lines> lines_;  // shared with the thread, whose callback may destroy the node
  CallbackThreads::CallbackPtr writer_;
  CallbackThreads thread_{1, "log", nullptr};
};

}  // namespace rejoin::node
