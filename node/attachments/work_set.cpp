#include "attachments/work_set.h"

#include <utility>

namespace rejoin::node::attachments {

void WorkSet::add(const Reference& reference) {
  if (members_.size() >= holdings_.limits().working_set && !members_.contains(reference)) {
    add_catalog();
  }
  members_.insert(reference);
}

void WorkSet::add_catalog() {
  members_.clear();
  needs_walk_ = true;
}

void WorkSet::move_to(WorkSet& other) {
  if (walk_ || needs_walk_) other.add_catalog();
  for (const Reference& reference : std::exchange(members_, {})) other.add(reference);
  walk_.reset();
  needs_walk_ = false;
}

// The members and the walk take turns, so that neither delays the other for long.
Result<std::optional<Reference>> WorkSet::take() {
  is_turn_of_walk_ = !is_turn_of_walk_;
  while ((is_turn_of_walk_ || members_.empty()) && (walk_ || needs_walk_)) {
    if (!walk_) {
      walk_.emplace();
      needs_walk_ = false;
    }
    Result<std::optional<Reference>> next = walk_->next(holdings_);
    if (!next || *next) return next;
    walk_.reset();
  }
  if (members_.empty()) return std::optional<Reference>();
  return std::optional(members_.extract(members_.begin()).value());
}

}  // namespace rejoin::node::attachments
