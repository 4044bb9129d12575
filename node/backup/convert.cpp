// Encrypts or decrypts the directory of a stopped node.
//
// The converted files are written to a staging folder. Renaming that folder commits the conversion.
// The steps after that are idempotent, and need no key.
#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <system_error>
#include <utility>
#include <vector>

#include "attachments/disk_files.h"
#include "attachments/encrypted_files.h"
#include "backup/restore.h"
#include "base/encryption/data_key.h"
#include "base/encryption/keyring.h"
#include "base/encryption/user_key.h"
#include "base/may_exist.h"
#include "base/owner_only.h"
#include "history/archive/archive.h"
#include "platform/mounts.h"
#include "rejoin/api/options.h"
#include "rejoin/node/encryption.h"
#include "rejoin/node/replace_file.h"
#include "storage/disk_store.h"
#include "storage/history_files.h"

namespace rejoin::node {
namespace {

namespace fs = std::filesystem;

// A node rebuilds these files, or they are left over from interrupted work.
bool is_disposable(const std::string& name) {
  return name.starts_with("filling.json.new-") ||
         std::ranges::count(
             std::array{"rejoin.search", "rejoin.restoring", "rejoin.db.new", "history.db.copy",
                        "history.db.copy-journal", "backup.index", "backup.index.new"},
             name) > 0;
}

Result<std::vector<fs::path>> entries_of(const fs::path& folder) {
  std::vector<fs::path> entries;
  std::error_code failure;
  for (fs::directory_iterator at(folder, failure), end; at != end; at.increment(failure)) {
    entries.push_back(at->path());
  }
  if (!failure) return entries;
  return make_error(ErrorCode::io, "cannot list the directory: " + failure.message(), folder);
}

Status remove_tree(const fs::path& path) {
  std::error_code failure;
  fs::remove_all(path, failure);
  return failure ? Status(backup::not_written(path, failure.value())) : Status();
}

bool is_folder(const fs::path& path) {
  std::error_code ignored;
  return fs::is_directory(path, ignored);
}

Status check_no_quarantine(const std::string& directory) {
  REJOIN_TRY_ASSIGN(const auto entries, entries_of(directory));
  for (const fs::path& entry : entries) {
    const std::string name = entry.filename();
    if (name.find(".db.corrupt-") == std::string::npos && !name.ends_with(".unused")) continue;
    return make_error(ErrorCode::busy,
                      "quarantined data cannot be converted; recover what you need from it, then "
                      "delete it",
                      entry);
  }
  return {};
}

// Replacing a link would leave the former contents at its target, and a mount cannot be replaced.
Status check_is_replaceable(const fs::path& path) {
  std::error_code ignored;
  const bool is_link = fs::is_symlink(path, ignored);
  if (is_link || platform::is_mount_point(path)) {
    return make_error(ErrorCode::invalid_argument,
                      std::string("cannot convert a ") +
                          (is_link ? "symbolic link" : "mount point") +
                          "; move its contents into the data directory for the conversion, and "
                          "back afterwards. Nothing was changed",
                      path);
  }
  if (!is_folder(path)) return {};
  REJOIN_TRY_ASSIGN(const auto entries, entries_of(path));
  for (const fs::path& entry : entries) REJOIN_TRY(check_is_replaceable(entry));
  return {};
}

// Other entries, such as a link to the config, are not touched by a conversion.
Status check_data_is_replaceable(const std::string& directory) {
  constexpr std::array data_names{"rejoin.db",  "rejoin.commits-0", "rejoin.commits-1",
                                  "history.db", "history.db-wal",   "filling.json",
                                  "lists",      "attachments"};
  REJOIN_TRY_ASSIGN(const auto entries, entries_of(directory));
  for (const fs::path& entry : entries) {
    const std::string name = entry.filename();
    if (is_disposable(name) || std::ranges::count(data_names, name) > 0) {
      REJOIN_TRY(check_is_replaceable(entry));
    }
  }
  return {};
}

// Verifies the store, and moves all commits and logs into the two databases. The returned store
// holds the directory's lock.
Result<std::unique_ptr<sqlite::DiskStore>> settle_store(const NodeOptions& options) {
  const std::string& directory = options.directory;
  REJOIN_TRY(check_no_quarantine(directory));
  REJOIN_TRY_ASSIGN(
      auto store, sqlite::DiskStore::open(
                      {.directory = directory, .has_sync_window = options.sync_every.count() > 0}));
  REJOIN_TRY(store->load());
  if (may_exist(history::archive_path(directory))) {
    REJOIN_TRY(
        history::Archive::open({.directory = directory, .in_doubt = !store->doubt().empty()}));
  }
  REJOIN_TRY(check_no_quarantine(directory));  // loading may have added to it
  REJOIN_TRY(store->scrub());
  REJOIN_TRY(store->close());
  if (sqlite::commit_bytes(directory) > 0 ||
      sqlite::size_of(history::archive_path(directory) + "-wal") > 0) {
    return make_error(ErrorCode::io, "cannot apply the logs to the databases; check the disk",
                      directory);
  }
  return store;
}

// Writes converted copies of a directory's files. Exactly one of the ciphers is set.
class Converter {
 public:
  Converter(const std::string& directory, CipherPtr from, CipherPtr to)
      : directory_(directory),
        staging_(conversion_staging_folder(directory)),
        from_(std::move(from)),
        to_(std::move(to)) {}

  Status convert_all() const {
    for (const char* name : {"/rejoin.db", "/history.db"}) REJOIN_TRY(convert_database(name));
    for (const char* name : {"/filling.json", "/lists"}) REJOIN_TRY(convert_small_files(name));
    REJOIN_TRY(convert_attachments());
    return sync_directory(staging_);
  }

 private:
  Result<std::string> convert_page(std::string_view page, std::uint64_t index) const {
    const Cipher::Context context{Cipher::Purpose::database, {index}};
    if (from_) {
      if (auto plain = from_->opened(page, context)) return *std::move(plain);
      return make_error(ErrorCode::corrupt, "page " + std::to_string(index + 1) + " is damaged");
    }
    constexpr std::size_t page_size_offset = 16;
    if (index == 0 && page.substr(page_size_offset, 2) != std::string_view("\x10\0", 2)) {
      return make_error(ErrorCode::unsupported_version, "its pages do not have 4096 bytes");
    }
    return to_->sealed(page, context);
  }

  Status convert_database(const std::string& name) const {
    sqlite3_vfs* const vfs = sqlite3_vfs_find(nullptr);
    REJOIN_TRY_ASSIGN(const auto source, sqlite::File::open_to_read(vfs, directory_ + name));
    if (!source) return {};
    std::error_code failure;
    const std::uint64_t bytes = fs::file_size(directory_ + name, failure);
    if (failure) return make_error(ErrorCode::io, failure.message(), directory_ + name);
    REJOIN_TRY_ASSIGN(const auto target, sqlite::File::open_to_write(vfs, staging_ + name));
    const std::size_t page_bytes =
        from_ ? sqlite::EncryptingVfs::stored_page_bytes : sqlite::EncryptingVfs::page_bytes;
    for (std::uint64_t index = 0; index < bytes / page_bytes; ++index) {
      REJOIN_TRY_ASSIGN(const std::string page, source->read(index * page_bytes, page_bytes));
      const Result<std::string> converted = convert_page(page, index);
      if (!converted) {
        return make_error(converted.error().code,
                          "cannot convert the database: " + converted.error().message,
                          directory_ + name);
      }
      REJOIN_TRY(target->write(*converted, index * converted->size()));
    }
    return target->sync();
  }

  Status convert_small_files(const std::string& name) const {
    const std::string source = directory_ + name;
    if (!may_exist(source)) return {};
    if (is_folder(source)) {
      REJOIN_TRY(make_private_directory(staging_ + name));
      REJOIN_TRY_ASSIGN(const auto entries, entries_of(source));
      for (const fs::path& entry : entries) {
        REJOIN_TRY(convert_small_files(name + '/' + entry.filename().native()));
      }
      return {};
    }
    std::ostringstream stored;
    stored << std::ifstream(source, std::ios::binary).rdbuf();
    if (stored.view().size() != sqlite::size_of(source)) {
      return make_error(ErrorCode::io, "the file cannot be read; check the disk", source);
    }
    const Cipher::Context context{Cipher::Purpose::small_file};
    return replace_file(staging_ + name,
                        from_ ? from_->opened(stored.view(), context).value_or("")
                              : to_->sealed(stored.view(), context),
                        Readers::owner);
  }

  Status convert_attachments() const {
    if (!attachments::has_any_files(directory_)) return {};
    REJOIN_TRY(make_private_directory(staging_ + "/attachments"));
    REJOIN_TRY_ASSIGN(const auto entries, entries_of(directory_ + "/attachments"));
    for (const fs::path& entry : entries) {
      const std::string name = entry.filename();
      // Any other entry is an empty marker.
      REJOIN_TRY(is_folder(entry)
                     ? convert_space(name)
                     : replace_file(staging_ + "/attachments/" + name, "", Readers::owner));
    }
    return {};
  }

  Status convert_space(const std::string& space_hash) const {
    const std::string folder = staging_ + "/attachments/" + space_hash;
    REJOIN_TRY(make_private_directory(folder));
    const auto source = attachments::files_in_folder(directory_, space_hash, from_);
    const auto target = attachments::files_in_folder(staging_, space_hash, to_);
    for (const auto listing = source->list();;) {
      REJOIN_TRY_ASSIGN(const std::string name, listing->next());
      if (name.empty()) return sync_directory(folder);
      std::uint64_t end = 0;
      REJOIN_TRY(attachments::read_despite_damage(*source, name, [&](std::string_view piece) {
        return target->write(name, std::exchange(end, end + piece.size()), piece);
      }));
      REJOIN_TRY(target->sync(name));
    }
  }

  std::string directory_;
  std::string staging_;
  CipherPtr from_;
  CipherPtr to_;
};

// The caller holds the directory's lock.
Status finish_conversion(const std::string& directory, bool encrypts) {
  const std::string folder = converted_folder(directory, encrypts);
  REJOIN_TRY(sync_directory(directory));  // an earlier process may not have synced the commit
  REJOIN_TRY_ASSIGN(const auto converted, entries_of(folder));
  for (const fs::path& entry : converted) {
    const fs::path target = directory / entry.filename();
    if (is_folder(entry)) REJOIN_TRY(remove_tree(target));
    REJOIN_TRY(move_into_place(entry, target));
  }
  REJOIN_TRY_ASSIGN(const auto entries, entries_of(directory));
  for (const fs::path& entry : entries) {
    if (is_disposable(entry.filename())) REJOIN_TRY(remove_tree(entry));
  }
  if (!encrypts) REJOIN_TRY(remove_tree(data_key_path(directory)));
  REJOIN_TRY(sync_directory(directory));
  REJOIN_TRY(remove_tree(folder));
  return sync_directory(directory);
}

Status finish_interrupted_conversion(const std::string& directory) {
  REJOIN_TRY_ASSIGN(const sqlite::Lock lock,
                    sqlite::Lock::take(sqlite::acknowledged_path(directory), true));
  for (const bool encrypts : {true, false}) {
    if (!may_exist(converted_folder(directory, encrypts))) continue;
    REJOIN_TRY(finish_conversion(directory, encrypts));
  }
  return remove_tree(conversion_staging_folder(directory));
}

// `user_key` is set if it encrypts.
Status stage_conversion(const std::string& directory, const std::optional<Cipher::Key>& user_key) {
  const std::string staging = conversion_staging_folder(directory);
  REJOIN_TRY(make_private_directory(staging));
  REJOIN_TRY_ASSIGN(CipherPtr from, cipher_of(directory));
  CipherPtr to;
  if (user_key) {
    REJOIN_TRY_ASSIGN(const Cipher::Key data_key, create_data_key(staging, *user_key));
    to = std::make_shared<const Cipher>(data_key);
  }
  return Converter(directory, std::move(from), std::move(to)).convert_all();
}

Status convert_directory(const NodeOptions& options, bool encrypts) {
  const std::string& directory = options.directory;
  if (directory.empty() || sqlite::size_of(sqlite::database_path(directory)) == 0) {
    return make_error(ErrorCode::not_found, "no store found that this user can read", directory);
  }
  REJOIN_TRY(finish_interrupted_conversion(directory));
  REJOIN_TRY_ASSIGN(const UnlockedDirectory unlocked,
                    unlock_directory(directory, options.encryption));
  if (encrypts == (unlocked != nullptr)) return {};
  REJOIN_TRY(check_data_is_replaceable(directory));
  std::optional<Cipher::Key> user_key;
  if (encrypts) {
    REJOIN_TRY_ASSIGN(user_key, read_user_key(options.encryption));
  }
  REJOIN_TRY_ASSIGN(const auto store, settle_store(options));
  const std::string staging = conversion_staging_folder(directory);
  if (Status staged = stage_conversion(directory, user_key); !staged) {
    (void)remove_tree(staging);
    return staged;
  }
  REJOIN_TRY(move_into_place(staging, converted_folder(directory, encrypts)));
  return finish_conversion(directory, encrypts);
}

}  // namespace

Status encrypt_directory(const NodeOptions& options) { return convert_directory(options, true); }

Status decrypt_directory(const NodeOptions& options) { return convert_directory(options, false); }

}  // namespace rejoin::node
