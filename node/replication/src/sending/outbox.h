// Messages that wait for the disk.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "log/position.h"
#include "rejoin/node/core.h"
#include "sending/outflow.h"

namespace rejoin::node {

struct Outgoing {
  Send send;
  std::optional<Outflow::Stream> stream = {};  // none: it does not wait for anything that is sent
  bool goes_on = false;                        // as in Outflow::Whole
};

// Each message carries a position of the log, and leaves when everything up to there is durable
// (replica/replica.h has the reason).
class Outbox {
 public:
  explicit Outbox(std::size_t gated_bytes_max) : gated_bytes_max_(gated_bytes_max) {}

  // `gate` 0: reveals nothing of our own. False when it would have to wait and there is no room;
  // all that is sent this way is repeated by later exchanges.
  bool add(Outgoing message, Position gate, Position durable);
  // Everything up to `durable` has become durable.
  void release(Position durable);
  std::vector<Outgoing> take();
  void discard(const std::function<bool(const std::string& receiver)>& is_excluded);
  std::size_t gated_bytes() const { return gated_bytes_; }

 private:
  std::size_t gated_bytes_max_;
  std::size_t gated_bytes_ = 0;
  std::multimap<Position, Outgoing> gated_;  // equal positions stay in the order of insertion
  std::vector<Outgoing> ready_;
};

}  // namespace rejoin::node
