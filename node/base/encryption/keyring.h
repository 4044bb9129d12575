// The ciphers of the directories that this process has unlocked. All code that writes user data to
// a node's directory gets its cipher here, so it cannot write plaintext into an encrypted one.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "rejoin/crdt/result.h"
#include "rejoin/node/cipher.h"
#include "rejoin/node/encryption.h"

namespace rejoin::node {

using CipherPtr = std::shared_ptr<const Cipher>;

UnlockedDirectory add_to_keyring(const std::string& directory, CipherPtr cipher);

// Null if the directory is not encrypted. Fails if it is encrypted and locked, or half converted.
Result<CipherPtr> cipher_of(const std::string& directory);

// The folder of a conversion that is not committed. It can be deleted.
inline std::string conversion_staging_folder(const std::string& directory) {
  return directory + "/rejoin.converting";
}
// The folder with the converted files of a conversion that is committed, but not finished.
inline std::string converted_folder(const std::string& directory, bool encrypts) {
  return directory + (encrypts ? "/rejoin.encrypted" : "/rejoin.decrypted");
}
Status check_no_conversion(const std::string& directory);

// For files that are read and written whole. In a directory that is not encrypted, these return
// their argument. Contents that are not authentic are returned as empty.
Result<std::string> seal_small_file(const std::string& directory, std::string contents);
Result<std::string> open_small_file(const std::string& directory, std::string stored);

}  // namespace rejoin::node
