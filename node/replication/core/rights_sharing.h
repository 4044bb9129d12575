// What a node does about the rights of bounded counters that have no AnswerRule: it answers
// requests, and asks for more before it runs out. Like rights.h, it does no I/O.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/rights.h"

namespace rejoin::node {

class RightsSharing {
 public:
  // After each notice of an awake space. Requests that arrived before a restart are not noticed
  // until their askers repeat them.
  void changed(const Core& core, const std::string& space);

  using HasRule = std::function<bool(const std::string& space, const Path& counter)>;
  // Returns its commits; `given` is 0 for a request.
  std::vector<RightsAnswers::Answer> run(const Core& core, const HasRule& has_rule,
                                         const RightsAnswers::Commit& commit);

 private:
  std::map<std::string, std::map<Path, bool>> counters_;  // take_strained_counters(), by space
  std::set<std::string> changed_;
};

}  // namespace rejoin::node
