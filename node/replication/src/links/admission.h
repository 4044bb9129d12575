// Checks the messages of an untrusted peer against its permissions and limits
// (docs/internals/fleets.md, "Threat model").
#pragma once

#include <cstdint>
#include <string>

#include "catalog/driver.h"

namespace rejoin::node {

class Admission : Part {
 public:
  Admission(Context& context, Catalog& catalog, Driver& driver, PeerTable& peers)
      : Part(context), catalog_(catalog), driver_(driver), peers_(peers) {}

  // Returns false, and records why, if the message must be dropped. A message that only reads is
  // checked when its space is looked up (Catalog::find_for).
  bool admits(const Peer& peer, const transport::Body& body);

 private:
  bool admits_write(const Peer& peer, const std::string& space, std::uint64_t bytes);

  Catalog& catalog_;
  Driver& driver_;
  PeerTable& peers_;
};

}  // namespace rejoin::node
