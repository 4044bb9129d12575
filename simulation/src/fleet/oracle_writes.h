// The built-in workload's writes in the spaces of a fleet, and the oracle that checks them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "check/key_space.h"
#include "check/oracle.h"
#include "hosts/host.h"
#include "workload/random_writes.h"

namespace rejoin::simulation {

class OracleWrites {
 public:
  explicit OracleWrites(Cluster& cluster);

  Status write(Host& host, const std::string& space);
  // Describes the first difference from the state that the document's clock implies.
  std::optional<std::string> wrong_state(const std::string& space, const Document& document);
  void ignore_positions(const std::string& space) { oracle_of(space).ignore_positions(); }
  std::uint64_t checks() const { return checks_; }

 private:
  Oracle& oracle_of(const std::string& space) {
    return oracles_.try_emplace(space, keys_).first->second;
  }

  Cluster& cluster_;
  const WorkloadOptions options_;
  const KeySpace keys_{1};
  RandomWrites writes_;
  std::map<std::string, Oracle> oracles_;
  std::uint64_t checks_ = 0;
};

}  // namespace rejoin::simulation
