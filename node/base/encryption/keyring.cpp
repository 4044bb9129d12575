#include "base/encryption/keyring.h"

#include <filesystem>
#include <map>
#include <mutex>
#include <system_error>
#include <utility>

#include "base/encryption/data_key.h"

namespace rejoin::node {
namespace {

struct Keyring {
  std::mutex mutex;
  std::multimap<std::string, CipherPtr> ciphers;  // by canonical path
};

// It is never destroyed, because a static node may outlive it otherwise.
Keyring& keyring() {
  static auto* const instance = new Keyring;
  return *instance;
}

std::string keyring_name(const std::string& directory) {
  std::error_code failure;
  std::string path = std::filesystem::weakly_canonical(directory, failure);
  if (failure) return directory;
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  return path;
}

CipherPtr unlocked_cipher(const std::string& directory) {
  std::unique_lock lock(keyring().mutex);
  if (keyring().ciphers.empty()) return nullptr;
  lock.unlock();
  const std::string name = keyring_name(directory);
  lock.lock();
  const auto found = keyring().ciphers.find(name);
  return found == keyring().ciphers.end() ? nullptr : found->second;
}

}  // namespace

UnlockedDirectory add_to_keyring(const std::string& directory, CipherPtr cipher) {
  const std::string name = keyring_name(directory);
  const Cipher* const address = cipher.get();
  std::unique_lock lock(keyring().mutex);
  const auto entry = keyring().ciphers.emplace(name, std::move(cipher));
  lock.unlock();
  return {address, [entry](const void*) {
            const std::lock_guard guard(keyring().mutex);
            keyring().ciphers.erase(entry);
          }};
}

Result<UnlockedDirectory> unlock_directory(const std::string& directory,
                                           const EncryptionConfig& key) {
  if (directory.empty()) return UnlockedDirectory();
  REJOIN_TRY(check_no_conversion(directory));
  const std::string key_directory = key_directory_of(directory);
  REJOIN_TRY_ASSIGN(const bool has_key, has_data_key(key_directory));
  if (!has_key) return UnlockedDirectory();
  REJOIN_TRY_ASSIGN(const Cipher::Key data_key, read_data_key(key_directory, key));
  return add_to_keyring(directory, std::make_shared<const Cipher>(data_key));
}

Result<CipherPtr> cipher_of(const std::string& directory) {
  if (directory.empty()) return CipherPtr();
  if (CipherPtr cipher = unlocked_cipher(directory)) return cipher;
  REJOIN_TRY(check_no_conversion(directory));
  REJOIN_TRY_ASSIGN(const bool has_key, has_data_key(directory));
  if (has_key) return missing_key_error(directory);
  return CipherPtr();
}

Status check_no_conversion(const std::string& directory) {
  for (const bool encrypts : {true, false}) {
    std::error_code ignored;
    if (!std::filesystem::exists(converted_folder(directory, encrypts), ignored)) continue;
    return make_error(ErrorCode::invalid_argument,
                      std::string("a conversion of the store was interrupted; run `rejoin "
                                  "encryption ") +
                          (encrypts ? "enable" : "disable") + "` again to finish it",
                      directory);
  }
  return {};
}

Result<std::string> seal_small_file(const std::string& directory, std::string contents) {
  REJOIN_TRY_ASSIGN(const CipherPtr cipher, cipher_of(directory));
  if (!cipher) return contents;
  return cipher->sealed(contents, {Cipher::Purpose::small_file});
}

Result<std::string> open_small_file(const std::string& directory, std::string stored) {
  if (stored.empty()) return stored;
  REJOIN_TRY_ASSIGN(const CipherPtr cipher, cipher_of(directory));
  if (!cipher) return stored;
  return cipher->opened(stored, {Cipher::Purpose::small_file}).value_or("");
}

}  // namespace rejoin::node
