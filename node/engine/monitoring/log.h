// The node's log: one line on stderr for each thing that a person should hear of.
#pragma once

#include <memory>
#include <string>

#include "base/log_entry.h"
#include "core/core.h"

namespace spdlog {
class logger;
}

namespace rejoin::node {

// Thread-safe. A line that nobody takes is lost, and nothing else.
class OperatorLog {
 public:
  // `level_name`: trace, debug, info, warn, error or off. `format`: text or json
  // (docs/how-to/operating.md).
  OperatorLog(const std::string& node_name, const std::string& level_name,
              const std::string& format);
  void operator()(const LogEntry& entry) const;
  bool is_enabled(int level) const;
  void set_level(const std::string& level_name);

 private:
  std::shared_ptr<spdlog::logger> logger_;
  bool as_json_;
};

LogEntry log_entry(const Notice& notice);

}  // namespace rejoin::node
