// The hooks by which an optional feature keeps data that it derives from the spaces.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "rejoin/crdt/document.h"

namespace rejoin::node {

class SpaceObserver {
 public:
  virtual ~SpaceObserver() = default;

  // Runs under the node's lock, after every change and once for each space at the start. `paths`
  // is complete only while it returns true for this space. It may throw LoadError.
  virtual bool changed(const std::string& space, const Document& document,
                       const std::vector<Path>& paths) = 0;
  virtual void removed(const std::string& space) = 0;  // under the node's lock
  // Returns when none of its files contains what has been erased in these spaces.
  virtual Status wait_for_erasures(const std::set<std::string>& spaces) = 0;
  // The node accepts no more writes, but can still be read. Ends all waits.
  virtual void stop() = 0;
};

}  // namespace rejoin::node
