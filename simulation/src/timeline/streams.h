// The generators of a run.
#pragma once

#include <cstdint>
#include <string>

#include "rejoin/crdt/hash.h"

namespace rejoin::simulation {

// Labels of the generators: a run that draws more for one thing draws the same for the others.
enum Stream : std::uint64_t {
  for_network = 1,
  for_faults,
  for_workload,
  for_hosts,
  for_options,
  for_topology,
  for_liveness,
  for_members,
  for_badges,
  for_turnover,
  for_radios,
  for_removals,
  for_fleet,
  for_attachments,
  for_discovery,
  for_application,
};

// Of a node's own generators: by its name, so that a cluster that lacks another draws the same.
inline std::uint64_t label_of(const std::string& name) { return hash_bytes(name).low; }

}  // namespace rejoin::simulation
