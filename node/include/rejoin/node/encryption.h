// Encryption at rest for programs that work on a node's directory (docs/how-to/encryption.md).
// A node itself needs only NodeOptions::encryption.
//
// A missing or wrong key is `invalid_argument`, never `corrupt`, and changes no file.
#pragma once

#include <memory>
#include <string>

#include "rejoin/crdt/result.h"
#include "rejoin/node/encryption_options.h"

namespace rejoin::node {

struct NodeOptions;

// While a copy of it exists, this process can read and write the encrypted files of one directory.
using UnlockedDirectory = std::shared_ptr<const void>;

// Also true if that cannot be determined.
bool is_encrypted(const std::string& directory);

// Call it before inspect(), audit(), make_backup() or SqliteStorage::open(). If the directory is
// not encrypted, it returns null and does not read the key.
Result<UnlockedDirectory> unlock_directory(const std::string& directory,
                                           const EncryptionConfig& key);

// These convert the directory of a stopped node, and need room for a copy of it. After a crash, a
// node either finds the former files, or refuses to start until the call is repeated. They do
// nothing if the directory is already converted.
Status encrypt_directory(const NodeOptions& options);
Status decrypt_directory(const NodeOptions& options);

// Replaces the key atomically, and rewrites no data. The node may be running.
Status change_encryption_key(const std::string& directory, const EncryptionConfig& key,
                             const EncryptionConfig& new_key);

}  // namespace rejoin::node
