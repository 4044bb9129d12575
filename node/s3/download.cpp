#include "s3/download.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "backup/restore.h"
#include "base/encryption/data_key.h"
#include "base/encryption/user_key.h"
#include "base/may_exist.h"
#include "history/archive/archive.h"
#include "rejoin/node/s3_backup.h"
#include "rejoin/node/time_text.h"
#include "s3/format/attachment_files.h"
#include "s3/format/loaders.h"
#include "s3/lineage.h"
#include "s3/replay.h"
#include "s3/selection.h"
#include "storage/disk_store.h"
#include "storage/history_files.h"
#include "storage/snapshot/snapshot.h"
#include "text/units.h"

namespace rejoin::node {
namespace s3 {
namespace {

constexpr sqlite::Layout restored_layout{.log_row_bytes_max = 16U << 20, .block_bytes = 16U << 10};

Status download(const Folder& folder, const Manifest& manifest, DumpVisitor& visitor,
                const TransferHooks& hooks) {
  Status status = read_dump(*folder.read_patches(manifest), manifest.dump, visitor, hooks);
  if (!status && status.error().where.empty()) {
    status.error().where = folder.url(manifest.layers.back().id);
  }
  return status;
}

// Writes a selected backup to a staging directory.
class Download {
 public:
  Download(const Selection& selection, const std::string& staging, const backup::Receiver& files,
           const TransferHooks& hooks)
      : folder_(selection.folder), staging_(staging), files_(files), hooks_(hooks) {}

  Status write_store(const Manifest& manifest) const {
    sqlite3_vfs* const plain = sqlite3_vfs_find(nullptr);
    REJOIN_TRY_ASSIGN(const auto encryption, sqlite::EncryptingVfs::of_directory(staging_, plain));
    auto store = sqlite::SnapshotWriter::open(encryption ? encryption->get() : plain,
                                              sqlite::database_path(staging_),
                                              manifest.dump.position, restored_layout);
    if (!store) return std::move(store).error();
    DumpLoader loader(**store, history::archive_path(staging_), staging_, files_);
    REJOIN_TRY(download(folder_, manifest, loader, hooks_));
    REJOIN_TRY((*store)->finish());
    // A dump has no indexes, and opening the history builds them.
    if (may_exist(history::archive_path(staging_))) REJOIN_TRY(history::Archive::open({staging_}));
    return {};
  }

  // It also adds the attachments of the later backup, to which the events may refer.
  Result<std::vector<std::string>> replay(const Manifest& later, std::uint64_t at_millis) const {
    const std::string later_directory = staging_ + "/later";
    std::error_code failed;
    std::filesystem::create_directory(later_directory, failed);
    if (failed) return backup::not_written(later_directory, failed.value());
    REJOIN_TRY_ASSIGN(const CipherPtr cipher, cipher_of(staging_));
    const UnlockedDirectory unlocked = cipher ? add_to_keyring(later_directory, cipher) : nullptr;
    LogCollector log;
    DumpLoader loader(log, history::archive_path(later_directory), staging_, files_);
    if (auto loaded = download(folder_, later, loader, hooks_); !loaded) return loaded.error();
    auto replayed = replay_until(staging_, later_directory, log, at_millis);
    std::filesystem::remove_all(later_directory, failed);
    if (failed) return backup::not_written(later_directory, failed.value());
    return replayed;
  }

 private:
  const Folder& folder_;
  const std::string& staging_;
  const backup::Receiver& files_;
  const TransferHooks& hooks_;
};

// A dump does not depend on the data key of its node, so the restored store gets a new one. The key
// of a trial is stored nowhere, so no plaintext reaches the temporary directory.
Result<backup::StoreKey> new_store_key(const EncryptionConfig& source, bool is_trial) {
  Cipher::Key user_key{};
  if (is_trial) {
    Cipher::fill_random(user_key);
  } else if (source.has_key()) {
    REJOIN_TRY_ASSIGN(user_key, read_user_key(source));
  } else {
    return backup::StoreKey();
  }
  Cipher::Key data_key{};
  Cipher::fill_random(data_key);
  return backup::StoreKey{std::make_shared<const Cipher>(data_key),
                          wrap_data_key(data_key, user_key)};
}

Result<RestoredFromS3> restore_selection(const Selection& selection, const RestoreRequest& request,
                                         const backup::Destination& destination,
                                         const TransferHooks& hooks) {
  RestoredFromS3 result{selection.folder.describe(selection.first()).url, {}};
  REJOIN_TRY_ASSIGN(const backup::StoreKey key, new_store_key(request.encryption, !destination));
  const auto fill = [&](const std::string& staging,
                        const backup::Receiver& plain_files) -> Result<Backup> {
    const backup::Receiver files =
        key.cipher ? encrypting_receiver(staging, key.cipher) : plain_files;
    const Download to_staging(selection, staging, files, hooks);
    if (selection.base) {
      if (auto written = to_staging.write_store(*selection.base); !written) return written.error();
      REJOIN_TRY((Lineage{selection.base->layers.back().id, true}.save(staging)));
    }
    if (selection.later) {
      auto replayed = to_staging.replay(*selection.later, request.at_millis.value_or(0));
      if (!replayed) return std::move(replayed).error();
      result.replayed_spaces = *std::move(replayed);
    }
    const Backup& about = selection.first().about;
    if (selection.base || result.replayed_spaces.size() == about.space_count()) return about;
    return make_error(ErrorCode::not_found,
                      "this time is before the oldest backup, of " + time_text(about.time_millis) +
                          ", and not every space keeps its history",
                      result.url);
  };
  auto restored = backup::restore_store(result.url, destination, request.node, fill, key);
  if (!restored) return std::move(restored).error();
  result.restored = *std::move(restored);
  return result;
}

// Calls `use` with the selected backup.
template <class Use>
auto with_selection(const BackupConfig& config, const RestoreRequest& request,
                    const TransferHooks& hooks, const Use& use)
    -> decltype(use(std::declval<Selection>())) {
  REJOIN_TRY_ASSIGN(Repository repository, Repository::open(config, request.url, hooks));
  REJOIN_TRY_ASSIGN(const std::optional<Selection> selection, select_backup(repository, request));
  if (selection) return use(*selection);
  return make_error(ErrorCode::not_found, "there is no backup here", request.url);
}

// The repositories from which a node can be seeded. Selections refer to them.
struct SeedSources {
  std::optional<Repository> own;
  std::optional<Repository> seed;

  Status open(const BackupConfig& config, const TransferHooks& hooks) {
    const auto credentials = CredentialSource::of(config);
    for (const auto& [url, repository] :
         {std::pair{&config.url, &own}, std::pair{&config.seed_url, &seed}}) {
      if (url->empty()) continue;
      REJOIN_TRY_ASSIGN(Repository opened, Repository::open(config, *url, hooks, credentials));
      repository->emplace(std::move(opened));
    }
    return {};
  }

  Result<std::optional<Selection>> select(const RestoreRequest& request) {
    if (own && !(seed && named_backup(*seed))) {
      auto selection = select_own_backup(*own, request);
      if (!selection || *selection || !seed) return selection;
    }
    REJOIN_ASSERT(seed.has_value());
    return select_backup(*seed, request);
  }
};

}  // namespace

Status seed_directory(const NodeOptions& options, const std::function<void(const LogEntry&)>& log) {
  const BackupConfig& config = options.backup;
  RestoreRequest request{"", options.directory, options.name, options.cluster};
  request.encryption = options.encryption;
  TransferHooks hooks;
  hooks.on_retry = [&](const Error& error) {
    log({log_warn, "seed_retry", "retrying: " + error.to_string()});
  };
  SeedSources sources;
  REJOIN_TRY(sources.open(config, hooks));
  REJOIN_TRY_ASSIGN(const std::optional<Selection> selection, sources.select(request));
  if (!selection) {
    const std::string where =
        config.seed_url.empty() ? "of this node at " + config.url : "at " + config.seed_url;
    log({log_info, "seed_absent", "there is no backup " + where + "; starting empty"});
    return {};
  }
  const StoredBackup seed = selection->folder.describe(selection->first());
  log({log_info, "seeding",
       "the data directory is empty; restoring " + size_text(seed.backup.bytes) + " from " +
           seed.url});
  return restore_selection(*selection, request, request.directory, hooks);
}

}  // namespace s3

Result<RestoredFromS3> restore_from_s3(const BackupConfig& config, const RestoreRequest& request,
                                       const TransferHooks& hooks) {
  return s3::with_selection(config, request, hooks, [&](const s3::Selection& selection) {
    return s3::restore_selection(selection, request, request.directory, hooks);
  });
}

Result<StoredBackup> check_in_s3(const BackupConfig& config, const RestoreRequest& request,
                                 const TransferHooks& hooks) {
  const auto check = [&](const s3::Selection& selection) -> Result<StoredBackup> {
    REJOIN_TRY(s3::restore_selection(selection, request, std::nullopt, hooks));
    return selection.folder.describe(selection.first());
  };
  return s3::with_selection(config, request, hooks, check);
}

Result<std::vector<StoredBackup>> list_backups(const BackupConfig& config, const std::string& url,
                                               const TransferHooks& hooks) {
  auto repository = s3::Repository::open(config, url, hooks);
  if (!repository) return std::move(repository).error();
  const auto nodes = s3::find_backups(*repository);
  if (!nodes) return nodes.error();
  std::vector<StoredBackup> all;
  for (const s3::NodeBackups& backups : *nodes) {
    for (const auto& [id, time_millis] : backups.times) {
      const auto manifest = backups.read_manifest(id);
      if (manifest) {
        all.push_back(backups.folder.describe(*manifest));
        continue;
      }
      if (manifest.error().code == ErrorCode::timeout) return manifest.error();
      if (manifest.error().code == ErrorCode::not_found) continue;  // it has just expired
      StoredBackup& listed = all.emplace_back();
      listed.url = backups.folder.url(id);
      listed.backup.time_millis = time_millis;
      listed.unreadable = manifest.error();
    }
  }
  std::ranges::stable_sort(all, {}, [](const StoredBackup& one) { return one.backup.time_millis; });
  return all;
}

}  // namespace rejoin::node
