// Cursors over the attachments of a space. Each returns all that exist during the whole walk, and
// perhaps some that are added or removed meanwhile. After an error, next() can be called again.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "attachments/holdings.h"

namespace rejoin::node::attachments {

// The entries of the catalog.
class CatalogWalk {
 public:
  // Returns nothing at the end.
  Result<std::optional<Reference>> next(const Holdings& holdings);

 private:
  std::optional<std::string> from_ = "";  // the first name of the next page, if there is one
  std::deque<Reference> page_;
};

// The complete and partial copies. It can miss or repeat one that is completed or damaged
// meanwhile.
class CopyWalk {
 public:
  // Returns nothing at the end. After an error it starts again.
  Result<std::optional<Reference>> next(const Holdings& holdings);
  // The state of the copy that next() has returned.
  Holdings::Copy copy() const { return copy_; }

 private:
  std::unique_ptr<Files::Listing> listing_;
  Holdings::Copy copy_ = Holdings::Copy::none;
};

}  // namespace rejoin::node::attachments
