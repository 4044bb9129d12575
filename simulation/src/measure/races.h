// Concurrent writes of registers, the one place where wall clocks decide.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "hosts/commits.h"
#include "measure/measurements.h"

namespace rejoin::simulation {

class Races {
 public:
  // `document` is the writer's, with the event in it.
  void committed(NodeIndex node, const std::string& space, const Event& event,
                 const Document& document, Duration now, Measurements& into);
  void forget_lost(const Commits& commits);

 private:
  struct Write {
    NodeIndex node;
    Dot dot;
    HybridTime time;
    Duration at;
  };
  // By space: what nobody has replaced or removed yet.
  std::map<std::string, std::map<Path, std::vector<Write>>> standing_;
};

}  // namespace rejoin::simulation
