// Somebody who has shown a token, and what its rule lets him do: the same for every transport.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "rejoin/crdt/history.h"
#include "rejoin/node/options.h"

namespace rejoin::node {

struct Command;

// Why not, as a sentence; nothing where it is allowed.
using Objection = std::optional<std::string>;

class Caller {
 public:
  explicit Caller(AccessRule rule);  // a valid one
  const AccessRule& rule() const { return rule_; }

  bool reaches_space(std::string_view space) const;
  bool reaches(const Path& path) const;
  bool reaches_all_paths() const { return reaches(Path()); }
  // By what the table says of the command and of its fields. What cannot be understood of a request
  // counts as being about the whole space.
  Objection objection_to(const Command& command, const nlohmann::json& request) const;
  // To undoing it. Which event a request means is known only when it runs.
  Objection objection_to(const Event& event) const;
  // The same for an event that is unknown and for one outside the rule, which must look alike.
  static std::string objection_to_event();
  // Makes him the author, and keeps his repeatable writes apart from those of others.
  void sign(const Command& command, nlohmann::json& request) const;

 private:
  bool runs_the_node() const;
  bool reaches_erased(const Written& write) const;
  Objection objection_to_places(const Command& command, const nlohmann::json& request) const;

  AccessRule rule_;
  std::vector<Path> paths_;
};

}  // namespace rejoin::node
