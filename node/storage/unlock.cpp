#include "storage/unlock.h"

#include <fstream>
#include <string_view>

#include "base/encryption/data_key.h"
#include "base/encryption/keyring.h"
#include "base/encryption/user_key.h"
#include "base/may_exist.h"
#include "base/owner_only.h"
#include "storage/disk_store.h"

namespace rejoin::node {
namespace {

bool lacks_sqlite_header(const std::string& database) {
  constexpr std::string_view magic = "SQLite format 3";
  std::string start(magic.size(), '\0');
  std::ifstream file(database, std::ios::binary);
  return file.read(start.data(), std::ssize(start)) && start != magic;
}

Status check_has_no_data(const std::string& directory) {
  if (lacks_sqlite_header(sqlite::database_path(directory))) {
    return make_error(ErrorCode::invalid_argument,
                      "the store seems to be encrypted, but this file with its data key is "
                      "missing; put the file back, or restore a backup. Nothing was changed",
                      data_key_path(directory));
  }
  for (const char* name : {"rejoin.db", "rejoin.commits-0", "rejoin.commits-1", "history.db",
                           "rejoin.search", "attachments", "lists"}) {
    if (!may_exist(directory + '/' + name)) continue;
    return make_error(ErrorCode::invalid_argument,
                      "an encryption key is configured, but this directory has unencrypted data; "
                      "run `rejoin encryption enable` to convert it. Nothing was changed",
                      directory + '/' + name);
  }
  return {};
}

}  // namespace

Result<UnlockedDirectory> unlock_for_node(const std::string& directory,
                                          const EncryptionConfig& key) {
  if (directory.empty()) return UnlockedDirectory();
  REJOIN_TRY_ASSIGN(const bool has_key, has_data_key(directory));
  if (has_key || !key.has_key()) return unlock_directory(directory, key);
  REJOIN_TRY(check_no_conversion(directory));
  REJOIN_TRY(check_has_no_data(directory));
  REJOIN_TRY_ASSIGN(const Cipher::Key user_key, read_user_key(key));
  REJOIN_TRY(make_private_directory(directory));
  REJOIN_TRY_ASSIGN(const sqlite::Lock lock,
                    sqlite::Lock::take(sqlite::acknowledged_path(directory), true));
  // Another process may have come first.
  REJOIN_TRY_ASSIGN(const bool has_key_now, has_data_key(directory));
  if (has_key_now) return unlock_directory(directory, key);
  REJOIN_TRY(check_has_no_data(directory));
  REJOIN_TRY_ASSIGN(const Cipher::Key data_key, create_data_key(directory, user_key));
  return add_to_keyring(directory, std::make_shared<const Cipher>(data_key));
}

}  // namespace rejoin::node
