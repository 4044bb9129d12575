// Reading a backup, and making a store of it.
#include "backup/restore.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <nlohmann/json.hpp>
#include <random>
#include <set>
#include <system_error>
#include <utility>

#include "attachments/disk_files.h"
#include "backup/blocks.h"
#include "base/encryption/data_key.h"
#include "base/encryption/user_key.h"
#include "base/may_exist.h"
#include "base/packing.h"
#include "base/time_now.h"
#include "core/core.h"
#include "history/archive/archive.h"
#include "platform/unix_socket.h"
#include "rejoin/api/options.h"
#include "rejoin/node/audit.h"
#include "rejoin/node/backup.h"
#include "rejoin/node/history.h"
#include "rejoin/node/replace_file.h"
#include "storage/backup_files.h"
#include "storage/badge_file.h"
#include "storage/disk_store.h"
#include "storage/snapshot/update.h"
#include "storage/space_opener.h"
#include "storage/sqlite_storage.h"

namespace rejoin::node {
namespace {

namespace fs = std::filesystem;
using backup::Block;
using backup::BlockKind;
using backup::BlockReader;
using backup::not_written;
using backup::Receiver;
using nlohmann::json;

constexpr const char* staging_folder = "rejoin.restoring";

// Held during the steps that abandon_restore() must not interrupt, and that must not follow it.
std::mutex staging_mutex;
std::set<fs::path> trial_folders;  // which exist now; guarded by that mutex

// The files that a backup may have, which a node finds in its directory.
constexpr std::string_view file_names[] = {"rejoin.db", "rejoin.commits-0", "rejoin.commits-1",
                                           "history.db"};

Result<json> fields_of(const BlockReader& blocks, const Block& block) {
  json fields = json::parse(block.contents, nullptr, false);
  if (fields.is_object()) return fields;
  return blocks.damaged("a block header cannot be parsed");
}

Status begin_backup(BlockReader& blocks, const std::string& name, const EncryptionConfig& key) {
  return blocks.begin([&](std::string_view wrapped) -> Result<CipherPtr> {
    if (!key.has_key()) return missing_key_error(name);
    REJOIN_TRY_ASSIGN(const Cipher::Key user_key, read_user_key(key));
    REJOIN_TRY_ASSIGN(const Cipher::Key data_key, unwrap_data_key(wrapped, user_key, name));
    return std::make_shared<const Cipher>(data_key);
  });
}

Result<Backup> read_head(BlockReader& blocks) {
  auto block = blocks.next();
  if (!block) return std::move(block).error();
  if (block->kind != BlockKind::head) return blocks.damaged("it does not begin with a header");
  const auto head = fields_of(blocks, *block);
  if (!head) return head.error();
  try {
    return Backup{head->at("node").get<std::string>(),
                  head->at("cluster").get<std::string>(),
                  head->at("version").get<std::string>(),
                  head->at("time_ms").get<std::uint64_t>(),
                  head->at("spaces").get<std::vector<std::string>>(),
                  head->at("bytes").get<std::uint64_t>(),
                  head->value("unlisted_spaces", std::uint64_t{0})};
  } catch (const json::exception&) {
    return blocks.damaged("its header is incomplete");
  }
}

// The pieces of one file, up to its end.
Status read_file(BlockReader& blocks, const Block& head, const Receiver& receiver,
                 const std::function<Status(std::uint64_t)>& progress) {
  const auto fields = fields_of(blocks, head);
  if (!fields) return fields.error();
  std::string name;
  std::uint64_t bytes = 0;
  try {
    name = fields->at("name").get<std::string>();
    bytes = fields->at("bytes").get<std::uint64_t>();
  } catch (const json::exception&) {
    return blocks.damaged("a file header is invalid");
  }
  if (std::ranges::find(file_names, name) == std::end(file_names) &&
      !attachments::is_complete_file(name)) {
    return blocks.damaged("it contains an unexpected file: " + name);
  }
  if (auto begun = receiver.begin_file(name); !begun) return begun;
  for (std::uint64_t got = 0; got < bytes;) {
    auto block = blocks.next();
    if (!block) return std::move(block).error();
    if (block->kind != BlockKind::piece) return blocks.damaged("a file is truncated");
    const auto piece = unpacked(block->contents, backup::piece_bytes_max);
    if (!piece) return blocks.damaged(piece.error().message);
    got += piece->size();
    if (piece->empty() || got > bytes)
      return blocks.damaged("a file is longer than its declared size");
    if (auto written = receiver.write(*piece); !written) return written;
    if (auto told = progress(piece->size()); !told) return told;
  }
  return receiver.end_file();
}

Result<Backup> read_backup(BlockReader& blocks, const Receiver& receiver,
                           const BackupProgress& progress) {
  auto about = read_head(blocks);
  if (!about) return about;
  std::uint64_t read = 0;
  const auto count = [&](std::uint64_t bytes) { return progress(read += bytes, about->bytes); };
  while (true) {
    auto block = blocks.next();
    if (!block) return std::move(block).error();
    if (block->kind == BlockKind::end) break;
    if (block->kind != BlockKind::file) return blocks.damaged("expected the start of a file");
    if (auto taken = read_file(blocks, *block, receiver, count); !taken) return taken.error();
  }
  if (auto ended = blocks.expect_end(); !ended) return ended.error();
  return about;
}

Status make_parents(fs::path folder, const fs::path& relative_name) {
  for (const fs::path& part : relative_name.parent_path()) {
    folder /= part;
    if (::mkdir(folder.c_str(), S_IRWXU) != 0) {
      if (errno == EEXIST) continue;
      return not_written(folder, errno);
    }
    if (auto synced = sync_directory(folder.parent_path()); !synced) return synced;
  }
  return {};
}

// A folder in the node's directory in which its store comes to be. Goes with its owner.
class Workshop {
 public:
  static Result<Workshop> open(const std::string& directory) {
    const std::lock_guard guard(staging_mutex);
    std::error_code failed;
    const fs::path folder = fs::path(directory) / staging_folder;
    const bool is_new = !fs::exists(directory, failed);
    fs::create_directories(directory, failed);
    if (!failed && is_new) fs::permissions(directory, fs::perms::owner_all, failed);
    if (!failed) fs::remove_all(folder, failed);  // of a restore that was killed
    if (!failed) fs::create_directory(folder, failed);
    if (!failed) fs::permissions(folder, fs::perms::owner_all, failed);
    if (failed) return not_written(folder, failed.value());
    return Workshop(folder);
  }
  static Result<Workshop> open_for_trial() {
    const std::lock_guard guard(staging_mutex);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): Rejoin never changes its environment
    const char* variable = std::getenv("TMPDIR");
    // A store can be large, and /tmp is often in memory.
    const std::string parent = variable != nullptr && *variable != '\0' ? variable : "/var/tmp";
    std::string folder = parent + "/rejoin-check-XXXXXX";
    if (::mkdtemp(folder.data()) == nullptr) {
      Error error = not_written(parent, errno);
      error.message += "; set TMPDIR to a directory with room for a copy of the store";
      return error;
    }
    trial_folders.insert(folder);
    return Workshop(folder);
  }
  Workshop(Workshop&& other) noexcept : folder_(std::exchange(other.folder_, {})) {}
  Workshop& operator=(Workshop&&) = delete;
  ~Workshop() {
    if (folder_.empty()) return;
    const std::lock_guard guard(staging_mutex);
    std::error_code ignored;
    fs::remove_all(folder_, ignored);
    trial_folders.erase(folder_);
  }
  std::string folder() const { return folder_; }

  Receiver receiver() {
    return {[this](std::string_view name) -> Status {
              path_ = folder_ / name;
              if (auto made = make_parents(folder_, name); !made) return made;
              file_ = Descriptor(::open(path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                                        S_IRUSR | S_IWUSR));
              return file_.get() >= 0 ? Status() : Status(not_written(path_, errno));
            },
            [this](std::string_view piece) -> Status {
              while (!piece.empty()) {
                const ssize_t count = ::write(file_.get(), piece.data(), piece.size());
                if (count < 0 && errno == EINTR) continue;
                if (count < 0) return not_written(path_, errno);
                piece.remove_prefix(static_cast<std::size_t>(count));
              }
              return {};
            },
            [this]() -> Status {
              return ::fsync(file_.get()) == 0 ? Status() : Status(not_written(path_, errno));
            }};
  }

 private:
  explicit Workshop(fs::path folder) : folder_(std::move(folder)) {}
  fs::path folder_;
  fs::path path_;  // of the file that is being written
  Descriptor file_;
};

// A checkpoint that leaves a space as it was before anybody wrote to it.
CheckpointRecord emptied(StoredSpace& space) {
  CheckpointRecord checkpoint;
  checkpoint.space = space.name;
  checkpoint.last_time = space.last_time;
  checkpoint.whole = true;
  const Document nothing(space.replica);
  checkpoint.header = nothing.header();
  checkpoint.hash = nothing.hash();
  space.document.make_all_dirty();
  space.document.take_dirty([&](Document::StoredCell cell) {
    cell.bytes.clear();
    checkpoint.dirty_cells.push_back(std::move(cell));
  });
  return checkpoint;
}

// Verifies the store. It lacks the word that nothing acknowledged is missing: the node takes new
// replica ids when it starts, and what belonged to the former ones. To another node that does not
// belong, since the former one may go on: it gets ids that have nothing to do with those.
// `restore` receives the members and the removals in the member list, which is emptied.
Result<std::vector<RestoredSpace>> adopt_store(const std::string& folder, bool by_another,
                                               Badge::Restore& restore) {
  constexpr std::size_t spaces_per_batch = 4096;
  REJOIN_TRY_ASSIGN(const auto storage,
                    SqliteStorage::open({.directory = folder, .loads_on_demand = true}));
  REJOIN_TRY_ASSIGN(auto loaded, storage->load_paged(std::make_shared<CellCache>()));
  std::vector<RestoredSpace> restored;
  PersistBatch batch;
  const auto adopt = [&](StoredSpace& space) -> Status {
    if (by_another) batch.spaces.push_back({space.name, backup::drawn_id(), space.last_time});
    if (space.name == members_space) {
      for (const Child& entry : space.document.root().children()) {
        if (entry.type == Type::reg) restore.members.push_back(entry.name);
      }
      const MapView removed = space.document.root().map(removed_members_map);
      for (const Child& name : removed.children()) {
        const std::optional<Value> version = removed.reg(name.name, Type::max_register).get();
        if (version && version->is_integer()) restore.removals[name.name] = version->as_integer();
      }
      batch.checkpoints.push_back(emptied(space));
    }
    if (!is_system_space(space.name) && restored.size() < listed_spaces_max) {
      RestoredSpace& out = restored.emplace_back();
      out.name = space.name;
      out.cells = space.document.cell_count();
      for (const auto& [id, last] : space.document.clock_with_retired()) out.writes += last;
    }
    if (batch.spaces.size() < spaces_per_batch) return {};
    return storage->write(std::exchange(batch, {}));
  };
  for (StoredSpace& space : loaded) REJOIN_TRY(adopt(space));
  const auto is_system = [](const StoredSpace& space) { return is_system_space(space.name); };
  const std::shared_ptr<CellStore> store = storage->cell_store();
  if (std::ranges::all_of(loaded, is_system)) {  // any others are loaded on demand
    REJOIN_TRY(sqlite::for_each_name(*store, [&](const std::string& name) -> Status {
      if (is_system_space(name)) return {};
      REJOIN_TRY_ASSIGN(auto space, store->load_space(name));
      return space ? adopt(*space) : make_error(ErrorCode::corrupt, "it is lost", "space " + name);
    }));
  }
  REJOIN_TRY(storage->write(batch));
  REJOIN_TRY(storage->close());
  return restored;
}

Status verify_histories(const std::string& folder) {
  if (!may_exist(history::archive_path(folder))) return {};
  return audit_each(folder, {}, [](const AuditedSpace& space) -> Status {
    if (space.broken.empty()) return {};
    return make_error(ErrorCode::corrupt, "its history fails verification: " + space.broken,
                      "space " + space.name);
  });
}

// The database last: as long as it is missing, there is no store.
Status move_in(const std::string& folder, const std::string& directory) {
  std::unique_lock lock(staging_mutex);
  std::vector<fs::path> files;
  for (const auto& entry : fs::recursive_directory_iterator(folder)) {
    if (!entry.is_directory()) files.push_back(entry.path());
  }
  lock.unlock();
  const fs::path database = sqlite::database_path(folder);
  // Attachments come first. They can be many, and are no store, so a stop need not wait for them.
  const auto is_attachment = [&](const fs::path& file) { return file.parent_path() != folder; };
  std::ranges::sort(files, {}, [&](const fs::path& file) {
    return std::pair(!is_attachment(file), file == database);
  });
  for (const fs::path& file : files) {
    if (!is_attachment(file) && !lock.owns_lock()) lock.lock();
    const fs::path name = file.lexically_relative(folder);
    if (auto made = make_parents(directory, name); !made) return made;
    const fs::path target = directory / name;
    if (auto moved = move_into_place(file, target); !moved) return moved;
  }
  return {};
}

Result<Restored> restore_file(int descriptor, const std::string& name,
                              const backup::Destination& destination, const std::string& node,
                              const BackupProgress& progress, const EncryptionConfig& key) {
  BlockReader blocks(descriptor, name);
  REJOIN_TRY(begin_backup(blocks, name, key));
  if (key.has_key() && !blocks.key().cipher) {
    return make_error(ErrorCode::invalid_argument,
                      "a key is given, but this backup is not encrypted; restore it without a key, "
                      "for example with --directory, and then run `rejoin encryption enable`",
                      name);
  }
  const auto fill = [&](const std::string&, const Receiver& files) {
    return read_backup(blocks, files, progress);
  };
  return backup::restore_store(name, destination, node, fill, blocks.key());
}

}  // namespace

Error backup::not_written(const std::string& path, int reason) {
  const bool full = reason == ENOSPC || reason == EDQUOT || reason == EFBIG;
  return make_error(full ? ErrorCode::disk_full : ErrorCode::io,
                    "cannot be written: " + std::generic_category().message(reason), path);
}

ReplicaId backup::drawn_id() {
  std::random_device device;
  ReplicaId id;
  for (auto& byte : id.bytes) byte = static_cast<std::uint8_t>(device());
  return id;
}

Status backup::check_is_free(const std::string& directory) {
  for (const auto& path : {sqlite::database_path(directory), history::archive_path(directory),
                           sqlite::acknowledged_path(directory), data_key_path(directory),
                           sqlite::journal_path(sqlite::database_path(directory))}) {
    if (!may_exist(path)) continue;
    return make_error(ErrorCode::busy,
                      "a store already exists and was not changed; stop its node and move the "
                      "store elsewhere, or restore into another directory",
                      path);
  }
  return {};
}

Status backup::forget_backups(const std::string& directory) {
  for (const std::string& path : backup_record_paths(directory)) {
    if (!may_exist(path)) continue;
    if (::unlink(path.c_str()) != 0) return not_written(path, errno);
    REJOIN_TRY(sync_directory(directory));
  }
  return {};
}

Status backup::finish_interrupted_restore(const std::string& directory) {
  const std::string staging = fs::path(directory) / staging_folder;
  // A restore begins in a free directory, so only its last step can have added files.
  if (check_is_free(directory) || may_exist(sqlite::database_path(directory)) ||
      !may_exist(sqlite::database_path(staging))) {
    return {};
  }
  if (auto moved = move_in(staging, directory); !moved) return moved;
  std::error_code ignored;
  fs::remove_all(staging, ignored);
  return {};
}

void abandon_restore(const std::string& directory) {
  staging_mutex.lock();  // until the process exits
  std::set<fs::path> folders = trial_folders;
  // Otherwise finish_interrupted_restore() may need the staged files.
  if (!directory.empty() && backup::check_is_free(directory)) {
    folders.insert(fs::path(directory) / staging_folder);
  }
  for (const fs::path& folder : folders) {
    std::error_code failed;
    do {  // the restoring thread may still be adding files
      fs::remove_all(folder, failed);
    } while (failed == std::errc::directory_not_empty);
  }
}

Result<Backup> check_backup(int descriptor, const std::string& name, const BackupProgress& progress,
                            const EncryptionConfig& key) {
  REJOIN_TRY_ASSIGN(Restored restored,
                    restore_file(descriptor, name, std::nullopt, "", progress, key));
  return std::move(restored.backup);
}

Result<Restored> restore_backup(int descriptor, const std::string& name,
                                const std::string& directory, const std::string& node,
                                const BackupProgress& progress, const EncryptionConfig& key) {
  REJOIN_TRY(backup::check_is_free(directory));
  return restore_file(descriptor, name, directory, node, progress, key);
}

Result<Restored> backup::restore_store(const std::string& name, const Destination& destination,
                                       const std::string& node, const FillStaging& fill,
                                       const StoreKey& key) {
  if (destination) REJOIN_TRY(check_is_free(*destination));
  auto workshop = destination ? Workshop::open(*destination) : Workshop::open_for_trial();
  if (!workshop) return std::move(workshop).error();
  REJOIN_TRY(replace_file(last_backup_path(workshop->folder()), restored_mark, Readers::owner));
  UnlockedDirectory unlocked;
  if (key.cipher) {
    REJOIN_TRY(replace_file(data_key_path(workshop->folder()), key.wrapped, Readers::owner));
    unlocked = add_to_keyring(workshop->folder(), key.cipher);
  }
  auto about = fill(workshop->folder(), workshop->receiver());
  if (!about) return std::move(about).error();
  const std::string owner = node.empty() ? about->node : node;
  // Under another name, it has no earlier rights.
  Badge::Restore restore{.backup_millis = about->time_millis, .is_answered = owner != about->node};
  auto spaces = adopt_store(workshop->folder(), owner != about->node, restore);
  Status sound = spaces ? verify_histories(workshop->folder()) : Status(spaces.error());
  if (!sound) {
    sound.error().where = name + ", " + sound.error().where;
    return std::move(sound).error();
  }
  if (auto saved = save_badge(workshop->folder(), {.owner = owner, .restore = std::move(restore)});
      !saved) {
    return std::move(saved).error();
  }
  if (destination) {
    REJOIN_TRY(forget_backups(*destination));
    REJOIN_TRY(move_in(workshop->folder(), *destination));
  }
  return Restored{*std::move(about), *std::move(spaces)};
}

}  // namespace rejoin::node
