// The queue of the durability barrier.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "core/core.h"
#include "log/position.h"
#include "sending/outflow.h"

namespace rejoin::node {

struct Outgoing {
  Send send;
  std::optional<Outflow::Stream> stream = {};  // unset: bypasses flow control
  bool resumes = false;                        // as in Outflow::Whole
};

// Each message has a barrier, which is a log position, and is released only when the log is durable
// up to that position. replica/replica.h explains why.
class Outbox {
 public:
  explicit Outbox(std::size_t held_bytes_max) : held_bytes_max_(held_bytes_max) {}

  // A barrier of 0 never holds a message. Returns false, and drops the message, if holding it would
  // exceed the limit; anti-entropy makes up for it.
  bool add(Outgoing message, Position barrier, Position durable);
  // Releases the messages whose barrier is at most `durable`.
  void release(Position durable);
  std::vector<Outgoing> take();
  void discard(const std::function<bool(const std::string& receiver)>& is_excluded);
  std::size_t gated_bytes() const { return held_bytes_; }

 private:
  std::size_t held_bytes_max_;
  std::size_t held_bytes_ = 0;
  std::multimap<Position, Outgoing> held_;  // by barrier, then in order of insertion
  std::vector<Outgoing> ready_;
};

}  // namespace rejoin::node
