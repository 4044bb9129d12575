#include "base/encryption/data_key.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "base/encryption/user_key.h"
#include "base/may_exist.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/node/encryption.h"
#include "rejoin/node/replace_file.h"

namespace rejoin::node {
namespace {

constexpr std::string_view data_key_magic = "RJNKEY1\n";
constexpr std::size_t sealed_key_bytes = sizeof(Cipher::Key) + Cipher::overhead;
static_assert(wrapped_key_bytes == data_key_magic.size() + sealed_key_bytes + 8);

std::string with_key_checksum(std::string_view bytes) {
  std::string out(bytes);
  Writer(out).fixed64(hash_bytes(bytes).low);
  return out;
}

}  // namespace

Result<bool> has_data_key(const std::string& directory) {
  if (directory.empty()) return false;
  std::error_code failure;
  const bool exists = std::filesystem::exists(data_key_path(directory), failure);
  if (!failure || failure == std::errc::permission_denied) return exists;
  return make_error(ErrorCode::io, "cannot check whether the file exists: " + failure.message(),
                    data_key_path(directory));
}

std::string key_directory_of(const std::string& directory) {
  if (has_data_key(directory).value_or(true)) return directory;
  std::error_code ignored;
  const auto folder = std::filesystem::weakly_canonical(directory, ignored);
  const bool is_quarantine = folder.filename().native().find(".db.corrupt-") != std::string::npos;
  return is_quarantine ? folder.parent_path().string() : directory;
}

std::string wrap_data_key(const Cipher::Key& data_key, const Cipher::Key& user_key) {
  std::string out(data_key_magic);
  Cipher(user_key).seal({reinterpret_cast<const char*>(data_key.data()), data_key.size()},
                        {Cipher::Purpose::data_key}, out);
  return with_key_checksum(out);
}

bool is_intact_wrapped_key(std::string_view wrapped) {
  const std::size_t checked = wrapped.size() - std::min<std::size_t>(wrapped.size(), 8);
  return with_key_checksum(wrapped.substr(0, checked)) == wrapped;
}

Result<Cipher::Key> unwrap_data_key(std::string_view wrapped, const Cipher::Key& user_key,
                                    const std::string& where) {
  if (!is_intact_wrapped_key(wrapped)) return damaged_key_error(where);
  if (!wrapped.starts_with(data_key_magic) || wrapped.size() != wrapped_key_bytes) {
    return make_error(ErrorCode::unsupported_version,
                      "the data key has a newer format than 1; use a newer release", where);
  }
  Cipher::Key key{};
  if (Cipher(user_key).open(wrapped.substr(data_key_magic.size(), sealed_key_bytes),
                            {Cipher::Purpose::data_key}, reinterpret_cast<char*>(key.data()))) {
    return key;
  }
  return make_error(ErrorCode::invalid_argument,
                    "the encryption key is wrong; supply the key that this data was encrypted "
                    "with. Nothing was changed",
                    where);
}

Result<std::string> read_wrapped_key(const std::string& directory) {
  const std::string path = data_key_path(directory);
  std::ifstream file(path, std::ios::binary);
  const int reason = file ? EIO : errno;
  std::string bytes(1024, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (!file.is_open() || file.bad()) {
    return make_error(ErrorCode::io,
                      "cannot read the data key: " + std::generic_category().message(reason), path);
  }
  bytes.resize(static_cast<std::size_t>(file.gcount()));
  return bytes;
}

Result<Cipher::Key> read_data_key(const std::string& directory, const EncryptionConfig& source) {
  if (!source.has_key()) return missing_key_error(directory);
  REJOIN_TRY_ASSIGN(const std::string wrapped, read_wrapped_key(directory));
  REJOIN_TRY_ASSIGN(const Cipher::Key user_key, read_user_key(source));
  return unwrap_data_key(wrapped, user_key, data_key_path(directory));
}

Result<Cipher::Key> create_data_key(const std::string& directory, const Cipher::Key& user_key) {
  Cipher::Key key{};
  Cipher::fill_random(key);
  REJOIN_TRY(replace_file(data_key_path(directory), wrap_data_key(key, user_key), Readers::owner));
  return key;
}

Error damaged_key_error(const std::string& path) {
  return make_error(ErrorCode::malformed,
                    "the data key is damaged; replace this file with a copy, or restore a backup",
                    path);
}

Error missing_key_error(const std::string& where) {
  return make_error(ErrorCode::invalid_argument,
                    "the data is encrypted, and no key was given; set encryption.key_file or "
                    "encryption.key_command, or pass --encryption-key-file. Nothing was changed",
                    where);
}

bool is_encrypted(const std::string& directory) {
  return has_data_key(key_directory_of(directory)).value_or(true);
}

Status change_encryption_key(const std::string& directory, const EncryptionConfig& key,
                             const EncryptionConfig& new_key) {
  const std::string path = data_key_path(directory);
  if (directory.empty() || !may_exist(path)) {
    return make_error(ErrorCode::not_found, "no encrypted store found", directory);
  }
  REJOIN_TRY_ASSIGN(const Cipher::Key wanted, read_user_key(new_key));
  REJOIN_TRY_ASSIGN(const std::string wrapped, read_wrapped_key(directory));
  // An earlier call may have been interrupted after its rename.
  if (unwrap_data_key(wrapped, wanted, path)) return sync_directory(directory);
  REJOIN_TRY_ASSIGN(const Cipher::Key data_key, read_data_key(directory, key));
  return replace_file(path, wrap_data_key(data_key, wanted), Readers::owner);
}

}  // namespace rejoin::node
