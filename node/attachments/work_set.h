// The attachments that need to be examined, in bounded memory. When the set overflows, it stands
// for the whole catalog instead. So its user must check whether each attachment needs any work.
#pragma once

#include <optional>
#include <set>

#include "attachments/holdings.h"
#include "attachments/walks.h"

namespace rejoin::node::attachments {

class WorkSet {
 public:
  explicit WorkSet(const Holdings& holdings) : holdings_(holdings) {}

  void add(const Reference& reference);
  void add_catalog();
  void remove(const Reference& reference) { members_.erase(reference); }  // a walk still returns it
  void move_to(WorkSet& other);

  bool empty() const { return members_.empty() && !walk_ && !needs_walk_; }
  // Removes and returns an attachment. Returns nothing if the set has turned out to be empty.
  Result<std::optional<Reference>> take();

 private:
  const Holdings& holdings_;
  std::set<Reference> members_;
  std::optional<CatalogWalk> walk_;
  // A walk is never restarted, or frequent overflows would keep it from reaching the end.
  bool needs_walk_ = false;
  bool is_turn_of_walk_ = false;
};

}  // namespace rejoin::node::attachments
