// Hands the replicas' disk reads (Step::ReadAhead) to the host, and resumes their work.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "catalog/leases.h"

namespace rejoin::node {

class ReadAheads : Part {
 public:
  struct Uses {
    Catalog& catalog;
    Driver& driver;
    Leases& leases;
    const PeerTable& peers;
    TransferSlots& slots;
  };
  ReadAheads(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void take(std::vector<Load>& loads);
  void loaded(std::uint64_t ticket);

 private:
  const Uses uses_;
  std::map<std::uint64_t, Driver::Read> pending_;  // by ticket
};

}  // namespace rejoin::node
