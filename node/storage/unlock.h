// Checks a node's key against its directory, before anything else reads or changes that.
#pragma once

#include <string>

#include "rejoin/node/encryption.h"

namespace rejoin::node {

// With a key, a directory that has no data yet gets a data key, and one with plaintext is refused.
Result<UnlockedDirectory> unlock_for_node(const std::string& directory,
                                          const EncryptionConfig& key);

}  // namespace rejoin::node
