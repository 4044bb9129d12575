// On a device: the values of read-only spaces that repairs have replaced. They are held writes of
// local_space, each below the name of its space.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "catalog/opener.h"

namespace rejoin::node {

class LocalHeldWrites : Part {
 public:
  LocalHeldWrites(Context& context, const Catalog& catalog, Opener& opener)
      : Part(context), catalog_(catalog), opener_(opener) {}

  void restore();  // local_space has been loaded
  bool has_any(const std::string& space) const { return spaces_.contains(space); }
  std::vector<HeldWrite> list(const std::string& space) const;

  void add(const std::string& space, const cluster_effect::HoldLocally& held);
  Status discard(const std::string& space, const std::string& id);
  Status discard_all(const std::string& space);
  // Discards those that an erasure request of the space covers.
  Status discard_erased(const Replica& replica);
  // Now and then, discards those whose value the space has again.
  void discard_restored(const Replica& replica);

 private:
  Status discard_if(const std::string& space, const std::function<bool(const HeldWrite&)>& is_due);

  const Catalog& catalog_;
  Opener& opener_;
  // The spaces that have any, each with its state hash at the last review.
  std::map<std::string, StateHash> spaces_;
};

}  // namespace rejoin::node
