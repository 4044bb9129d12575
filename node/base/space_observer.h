// The hooks by which an optional feature keeps data that it derives from the spaces.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "core/core.h"

namespace rejoin::node {

class SpaceObserver {
 public:
  virtual ~SpaceObserver() = default;

  // ---- Under the node's lock ----

  // Wakes a space, keeps it awake, and has changed() called for all of its commits. It must be
  // called without the node's lock.
  using Pin = std::function<Result<SpacePin>(const std::string& space)>;
  virtual void attach(const Core& core, Pin pin) = 0;  // once, before all other calls
  // A dormant space has woken. changed() follows, unless the space is removed at once.
  virtual void loaded(const Core& core, const std::string& space) = 0;
  // Runs after every change, and once for each space that is awake at the start. `paths` is
  // complete only while it returns true for this space. It may throw LoadError.
  virtual bool changed(const Core& core, const std::string& space,
                       const std::vector<Path>& paths) = 0;
  // A space for which changed() has returned true has become dormant.
  virtual void suspended(const std::string& space, const Document& document) = 0;
  virtual void removed(const std::string& space) = 0;

  // ---- Without it ----

  // Returns when none of its files contains what has been erased in these spaces.
  virtual Status wait_for_erasures(const std::set<std::string>& spaces) = 0;
  // The node accepts no more writes, but can still be read. Ends all waits.
  virtual void stop() = 0;
};

}  // namespace rejoin::node
