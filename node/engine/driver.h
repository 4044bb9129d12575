// The simulator's side of a Runtime. It takes the place of the network, disk and load threads.
#pragma once

#include <string>

#include "base/machine.h"
#include "core/core.h"

namespace rejoin::node {

// The runtime calls these with its locks held, so they must not use the core.
class RuntimeDriver : public Machine {
 public:
  virtual void published() = 0;  // the core may have outputs
  virtual void opened(const std::string& space, bool is_durable) = 0;
  virtual void committed(const std::string& space, const EventPtr& event) = 0;
  virtual void took_up_defaults(const Event& event) = 0;
  // A caller's read or transaction begins. The second call follows if it has changed nothing.
  virtual void begin_access() = 0;
  virtual void only_read(const std::string& space, const Document& document,
                         const Status& outcome) = 0;
};

inline Error not_simulated(const std::string& feature) {
  return make_error(ErrorCode::invalid_argument,
                    "the simulator does not support " + feature + "; test that on real nodes");
}

}  // namespace rejoin::node
