#include "engine/monitoring/log_queue.h"

#include <atomic>
#include <mutex>
#include <utility>
#include <vector>

#include "engine/callbacks/exceptions.h"

namespace rejoin::node {

static_assert(static_cast<int>(LogLevel::trace) == log_trace &&
              static_cast<int>(LogLevel::error) == log_error);

class LogQueue::Lines {
 public:
  explicit Lines(const NodeOptions& options)
      : standard_error_(options.name, options.log_level, options.log_format) {}

  void set_level(const std::string& level_name) { standard_error_.set_level(level_name); }

  // Returns whether there is anything to write.
  bool push(LogEntry entry) {
    constexpr std::size_t queued_max = 1000;
    if (!standard_error_.is_enabled(entry.level)) return false;
    const std::lock_guard guard(mutex_);
    if (queued_.size() < queued_max) {
      queued_.push_back(std::move(entry));
    } else {
      ++dropped_;
    }
    return true;
  }

  void write_all(const std::function<void(const LogMessage&)>& on_log) {
    std::unique_lock lock(mutex_);
    std::vector<LogEntry> entries = std::exchange(queued_, {});
    const std::size_t dropped = std::exchange(dropped_, 0);
    lock.unlock();
    if (dropped > 0 && standard_error_.is_enabled(log_warn)) {
      entries.push_back(
          {log_warn, "lines_dropped", std::to_string(dropped) + " further log lines were dropped"});
    }
    for (const LogEntry& entry : entries) {
      if (is_closed_) return;
      const auto pass_on = [&] {
        on_log({static_cast<LogLevel>(entry.level), entry.event, entry.message, entry.space,
                entry.peer, entry.time});
      };
      if (!on_log || exception_from(pass_on)) standard_error_(entry);
    }
  }

  void close() { is_closed_ = true; }

 private:
  OperatorLog standard_error_;
  std::atomic<bool> is_closed_ = false;
  std::mutex mutex_;
  std::vector<LogEntry> queued_;
  std::size_t dropped_ = 0;
};

LogQueue::LogQueue(const NodeOptions& options)
    : lines_(std::make_shared<Lines>(options)),
      writer_(CallbackThreads::make_callback(
          {CallbackThreads::Kind::log},
          [lines = lines_, on_log = options.on_log] { lines->write_all(on_log); })) {}

void LogQueue::write(LogEntry entry) {
  if (lines_->push(std::move(entry))) thread_.schedule(writer_);
}

void LogQueue::set_level(const std::string& level_name) { lines_->set_level(level_name); }

void LogQueue::stop() {
  thread_.stop();
  lines_->close();
  thread_.cancel(writer_);
}

}  // namespace rejoin::node
