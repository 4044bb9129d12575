// The software that runs around a host's core when the workload is an application.
#pragma once

#include <memory>

#include "core/core.h"

namespace rejoin::simulation {

class HostProcess {
 public:
  virtual ~HostProcess() = default;
  virtual std::shared_ptr<node::Core> core() = 0;
  virtual void start() = 0;    // the stored spaces are open
  virtual void collect() = 0;  // before the core's outputs are taken
  // Returns whether it has given the core a new input.
  virtual bool follow(const node::Outputs& outputs) = 0;
  virtual void read_ahead(const node::Load& load) = 0;
  virtual void crash() = 0;
};

}  // namespace rejoin::simulation
