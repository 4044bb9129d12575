// A directory's files are encrypted with a random data key. The file rejoin.datakey contains that
// key, wrapped with the user's key.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "rejoin/crdt/result.h"
#include "rejoin/node/cipher.h"
#include "rejoin/node/encryption_options.h"

namespace rejoin::node {

inline constexpr std::size_t wrapped_key_bytes = 88;

inline std::string data_key_path(const std::string& directory) {
  return directory + "/rejoin.datakey";
}

std::string wrap_data_key(const Cipher::Key& data_key, const Cipher::Key& user_key);
bool is_intact_wrapped_key(std::string_view wrapped);  // by its checksum
// Distinguishes a wrong key from damage. `where` names the source of `wrapped`.
Result<Cipher::Key> unwrap_data_key(std::string_view wrapped, const Cipher::Key& user_key,
                                    const std::string& where);

// If the directory cannot be searched, it returns false, and opening the store reports that.
Result<bool> has_data_key(const std::string& directory);
// A quarantined store uses the data key of the directory that contains it.
std::string key_directory_of(const std::string& directory);
Result<std::string> read_wrapped_key(const std::string& directory);
Result<Cipher::Key> read_data_key(const std::string& directory, const EncryptionConfig& source);
// The file is durable on return.
Result<Cipher::Key> create_data_key(const std::string& directory, const Cipher::Key& user_key);

Error missing_key_error(const std::string& where);
Error damaged_key_error(const std::string& path);

}  // namespace rejoin::node
