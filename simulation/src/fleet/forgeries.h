// Well-formed messages that a node would act on if they came from a member.
#pragma once

#include <string>

#include "hosts/host.h"
#include "rejoin/simulation/random.h"
#include "wire/message.h"

namespace rejoin::simulation {

// Reads or writes a space of the target, or makes a claim about it or about the cluster.
transport::Body forge(const Host& target, const std::string& space,
                      const transport::Message& envelope, Random& random);
// Adds one value under a new replica id, as an event or as a transfer.
transport::Body forge_large_write(const std::string& space, std::size_t bytes, Random& random);

}  // namespace rejoin::simulation
