// Runs the command that prints the user's key.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

// Returns what the command printed until it exited, up to `bytes_max`. The command is killed after
// a minute, or when this process ends. An error has only a code and a message.
Result<std::string> run_key_command(const std::string& command, std::size_t bytes_max);

// While it exists, this thread reports slow key commands to `report` instead of standard error.
class KeyCommandReports {
 public:
  using Report = std::function<void(const std::string&)>;

  explicit KeyCommandReports(Report report);
  ~KeyCommandReports();
  KeyCommandReports(const KeyCommandReports&) = delete;
  KeyCommandReports& operator=(const KeyCommandReports&) = delete;

 private:
  Report report_;
  const Report* previous_;
};

}  // namespace rejoin::node
