// Reads the user's key from a file or a command.
#pragma once

#include "rejoin/crdt/result.h"
#include "rejoin/node/cipher.h"
#include "rejoin/node/encryption_options.h"

namespace rejoin::node {

// No error quotes the key.
Result<Cipher::Key> read_user_key(const EncryptionConfig& source);

}  // namespace rejoin::node
