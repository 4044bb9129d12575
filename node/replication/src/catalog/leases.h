// Lends documents to the application's threads (rejoin/node/lease.h), and takes them back.
//
// To the rest of the core, a lent space is as it was when it was lent. The commits of its lease
// happen when Replica::document() takes it back. That waits for a thread that is using it, so
// frequent inputs call Replica::take_or_defer() first, and Core::collect() completes them later.
#pragma once

#include <memory>
#include <vector>

#include "catalog/driver.h"
#include "catalog/lease_terms.h"

namespace rejoin::node {

class Leases : Part {
 public:
  Leases(Context& context, const NodeView& view, const Catalog& catalog, Driver& driver)
      : Part(context), view_(view), catalog_(catalog), driver_(driver) {}

  // The space is lent at the next release_all(). `lock` is ignored if it has a lease already.
  const std::shared_ptr<Lease>& lend(OpenSpace& space, const std::shared_ptr<SpaceLock>& lock);
  void release_all();

  // Returns true if it has kept a message until the space is free, or behind others that wait.
  bool defer(OpenSpace& space, const Peer& from, transport::Body& body, std::size_t bytes);
  // Whether a peer's equal summary describes the space's present state. If the space is in use, it
  // is compared later.
  bool is_as_summarized(OpenSpace& space, const Peer& peer);

 private:
  bool take(OpenSpace& space, Replica::Urgency urgency);
  void record(OpenSpace& space);
  void release(OpenSpace& space);
  void review_terms();
  Lease::Terms::Versions versions() const;

  const NodeView& view_;
  const Catalog& catalog_;
  Driver& driver_;
  std::shared_ptr<const Lease::Terms> terms_;  // null until the first space is lent
  std::vector<SpaceId> taken_;
  bool has_lent_ = false;
};

}  // namespace rejoin::node
