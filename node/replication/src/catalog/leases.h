// Lends documents to the application's threads (core/lease.h), and takes them back.
//
// To the rest of the core, a lent space is as it was when it was lent. The commits of its lease
// happen when Replica::document() takes it back. That waits for a thread that is using it, so
// frequent inputs call Replica::take_or_defer() first, and Core::collect() completes them later.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "catalog/driver.h"
#include "catalog/lease_terms.h"

namespace rejoin::node {

class Leases : Part {
 public:
  Leases(Context& context, const NodeView& view, const Catalog& catalog, Driver& driver)
      : Part(context), view_(view), catalog_(catalog), driver_(driver) {}

  void lend_with(Core::Lender lender);
  // A space that the core has taken is lent at the next release_all().
  const std::shared_ptr<Lease>& lend(OpenSpace& space);
  void release_all();
  // Lends the space now, on the condition that `encoder` runs before anything else uses it. Returns
  // a function that makes sure of that.
  std::function<void()> lend_for_checkpoint(OpenSpace& space, std::function<void()> encoder);

  // Returns true if it has kept a message until the space is free, or behind others that wait.
  bool defer(OpenSpace& space, const Peer& from, transport::Body& body, std::size_t bytes);
  // Whether a peer's equal summary describes the space's present state. If the space is in use, it
  // is compared later.
  bool is_as_summarized(OpenSpace& space, const Peer& peer);

 private:
  bool take(OpenSpace& space, Replica::Urgency urgency);
  void record(OpenSpace& space);
  void renew(OpenSpace& space);
  void review_terms();
  Lease::Terms::Versions versions() const;

  const NodeView& view_;
  const Catalog& catalog_;
  Driver& driver_;
  Core::Lender lender_;
  std::shared_ptr<const Lease::Terms> terms_;  // null until the first space is lent
  std::vector<SpaceId> taken_;
  bool has_lent_ = false;
};

}  // namespace rejoin::node
