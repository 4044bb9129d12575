// Somebody who has shown a token, and what its rule lets him do: the same for every transport.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rejoin/api/options.h"
#include "rejoin/crdt/history.h"

namespace rejoin::node {

// Why not, as a sentence; nothing where it is allowed.
using Objection = std::optional<std::string>;

class Caller {
 public:
  explicit Caller(AccessRule rule);  // a valid one
  const AccessRule& rule() const { return rule_; }

  bool reaches_space(std::string_view space) const;
  bool reaches(const Path& path) const;
  bool reaches_all_paths() const { return reaches(Path()); }
  bool runs_the_node() const;  // may operate, in all spaces and paths
  // To undoing it. Which event a request means is known only when it runs.
  Objection objection_to(const Event& event) const;
  // The same for an event that is unknown and for one outside the rule, which must look alike.
  static std::string objection_to_event();

 private:
  bool reaches_erased(const Written& write) const;

  AccessRule rule_;
  std::vector<Path> paths_;
};

}  // namespace rejoin::node
