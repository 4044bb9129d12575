// Keeps DeviceIndex::held in local_space, so that it covers dormant spaces and survives a restart.
#pragma once

#include <string>

#include "catalog/opener.h"

namespace rejoin::node {

class HeldLedger {
 public:
  HeldLedger(const Catalog& catalog, DeviceIndex& devices, Opener& opener)
      : catalog_(catalog), devices_(devices), opener_(opener) {}

  void restore();  // local_space has been loaded
  Status store(const std::string& space, DeviceIndex::HeldCounts counts);

 private:
  const Catalog& catalog_;
  DeviceIndex& devices_;
  Opener& opener_;
};

}  // namespace rejoin::node
