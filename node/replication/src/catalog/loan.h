// What the core keeps about a space that has a lease (leases.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "core/lease.h"
#include "peers/peer.h"
#include "replica/step.h"

namespace rejoin::node {

struct DeferredMessage {
  Slot peer = 0;
  std::uint32_t epoch = 0;
  transport::Body body;
};

struct DeferredInput {
  using Function = void (*)(Step&, const Peer&);
  Function function = nullptr;
  Slot peer = 0;
  std::uint32_t epoch = 0;

  friend bool operator==(const DeferredInput&, const DeferredInput&) = default;
};

struct Loan {
  std::shared_ptr<Lease> lease;
  std::shared_ptr<SpaceLock> lock;
  bool has_overdue_checkpoint = false;  // when it was last lent

  // What could not be done while another thread was using the space.
  bool has_deferred_work = false;
  bool has_missed_expiry = false;
  std::vector<DeferredInput> inputs = {};
  std::vector<DeferredMessage> messages = {};
  std::size_t message_bytes = 0;
  std::optional<Clock> written = {};  // by the batches that have ended
};

}  // namespace rejoin::node
