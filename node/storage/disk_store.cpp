#include "storage/disk_store.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <limits>
#include <system_error>
#include <utility>

#include "base/owner_only.h"
#include "rejoin/node/space_names.h"
#include "storage/changes.h"
#include "storage/patching_visitor.h"
#include "storage/snapshot/snapshot.h"
#include "storage/snapshot/update.h"

namespace rejoin::node::sqlite {

namespace {
constexpr std::size_t applied_at_close_bytes_max = 64u << 20;
}  // namespace

std::string database_path(const std::string& directory) { return directory + "/rejoin.db"; }
std::string write_ahead_path(const std::string& directory) {
  return database_path(directory) + "-wal";
}
std::string acknowledged_path(const std::string& directory) { return directory + "/rejoin.acked"; }

std::uint64_t size_of(const std::string& path) {
  std::error_code code;
  const auto size = std::filesystem::file_size(path, code);
  return code ? 0 : size;
}

std::uint64_t commit_bytes(const std::string& directory) {
  std::uint64_t out = size_of(write_ahead_path(directory));
  for (std::size_t i = 0; i < commit_files; ++i) out += size_of(commits_path(directory, i));
  return out;
}

Result<std::unique_ptr<DiskStore>> DiskStore::open(SqliteOptions options) {
  std::unique_ptr<DiskStore> store(new DiskStore(std::move(options)));
  for (auto step :
       {&DiskStore::prepare_directory, &DiskStore::prepare_encryption, &DiskStore::connect}) {
    if (auto status = (store.get()->*step)(); !status.ok()) {
      Error error = std::move(status).error();
      if (error.code == ErrorCode::busy) error.where = store->options_.directory;
      return store->explain_damage(std::move(error));
    }
  }
  return store;
}

Status DiskStore::prepare_directory() {
  vfs_ = sqlite3_vfs_find(options_.vfs.empty() ? nullptr : options_.vfs.c_str());
  if (vfs_ == nullptr) {
    return make_error(ErrorCode::invalid_argument, "no such SQLite VFS is registered",
                      options_.vfs);
  }
  if (options_.directory.empty()) {
    return make_error(ErrorCode::invalid_argument, "the store's directory path is empty");
  }
  if (!has_real_files(vfs_)) return {};
  if (!options_.read_only) {
    if (auto made = make_private_directory(options_.directory); !made.ok()) return made;
  }
  auto lock = Lock::take(acknowledged_path(options_.directory), !options_.read_only);
  if (!lock.ok()) return std::move(lock).error();
  lock_ = *std::move(lock);
  return {};
}

Status DiskStore::prepare_encryption() {
  if (options_.cipher) {
    encryption_ = std::make_unique<EncryptingVfs>(vfs_, options_.cipher);
  } else {
    REJOIN_TRY_ASSIGN(encryption_, EncryptingVfs::of_directory(options_.directory, vfs_));
  }
  if (!encryption_) return {};
  vfs_ = encryption_->get();
  if (options_.cipher) return {};
  // The directory was unlocked before this process had its lock.
  REJOIN_TRY(check_no_conversion(options_.directory));
  if (is_encrypted(options_.directory)) return {};
  return make_error(ErrorCode::invalid_argument,
                    "the store was decrypted in the meantime; open it without a key",
                    options_.directory);
}

Status DiskStore::connect() {
  connection_.reset();
  const Result<bool> has_database = has_contents(vfs_, path_);
  if (!has_database.ok()) return has_database.error();
  if (!*has_database) {
    // Whoever began a new one would drop the commits of the old one.
    std::vector<std::string> others = {acknowledged_path(options_.directory),
                                       write_ahead_path(options_.directory), journal_path(path_)};
    for (std::size_t i = 0; i < commit_files; ++i) {
      others.push_back(commits_path(options_.directory, i));
    }
    for (const std::string& other : others) {
      const Result<bool> has_other = has_contents(vfs_, other);
      if (!has_other.ok()) return has_other.error();
      if (!*has_other) continue;
      return make_error(
          ErrorCode::corrupt,
          "the store is damaged: this file is missing or empty, although " + other + " exists",
          path_);
    }
    if (options_.read_only) {
      return make_error(ErrorCode::not_found, "no store found: " + path_ + " does not exist",
                        options_.directory);
    }
    if (auto status = create(); !status.ok()) return status;
  }
  // SQLite takes a journal that it fails to stat for absent, and would read a half-updated file.
  REJOIN_TRY_ASSIGN(const bool has_journal, has_contents(vfs_, journal_path(path_)));
  const Result<bool> has_log = has_contents(vfs_, write_ahead_path(options_.directory));
  if (!has_log.ok()) return has_log.error();
  had_write_ahead_log_ = *has_log;
  const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE;
  auto connection = Connection::open(path_, flags, vfs_->zName);
  if (!connection.ok()) return std::move(connection).error();
  connection_ = *std::move(connection);
  if (auto status = configure(); !status.ok()) return status;
  REJOIN_TRY(recognize());
  if (!has_journal || format_ <= last_version_with_log) return {};
  // The lock of a rollback would keep the cell reader out, and so might a journal that is left.
  connection_.reset();
  REJOIN_TRY(open_without_journal(vfs_, path_));
  return connect();
}

Status DiskStore::create() {
  auto writer = SnapshotWriter::open(vfs_, path_, {}, next_snapshot().layout);
  if (!writer.ok()) return std::move(writer).error();
  if (auto status = (*writer)->end(); !status.ok()) return status;
  return (*writer)->finish();
}

Status DiskStore::configure() {
  sqlite3* db = connection_->handle();
  // The log of an older store that has not been verified is left for those who want to look at it.
  // A reader takes along the empty one that SQLite makes for it.
  sqlite3_db_config(db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, had_write_ahead_log_ ? 1 : 0, nullptr);
  sqlite3_db_config(db, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, nullptr);
  sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
  // No memory maps: a file that is cut off under one ends the process. The index of an older
  // store's log is kept in memory instead of in a file.
  const char* const settings[] = {"PRAGMA locking_mode=EXCLUSIVE", "PRAGMA mmap_size=0",
                                  "PRAGMA cell_size_check=ON"};
  for (const char* setting : settings) {
    if (auto status = connection_->execute(setting); !status.ok()) return status;
  }
  return options_.read_only ? connection_->execute("PRAGMA query_only=ON") : Status();
}

Status DiskStore::recognize() {
  auto id = connection_->query_integer("PRAGMA application_id");
  auto version = connection_->query_integer("PRAGMA user_version");
  for (const auto* answer : {&id, &version}) {
    if (!answer->ok()) return answer->error();
  }
  if (*id != application_id) {
    return connection_->corrupt("this database is not a Rejoin store");
  }
  if (*version < oldest_format_version || *version > format_version_max) {
    return connection_->corrupt("unknown store format " + std::to_string(*version));
  }
  if (*version > format_version) {
    return make_error(
        ErrorCode::unsupported_version,
        "the store has format " + std::to_string(*version) +
            ", but this release reads formats up to " + std::to_string(format_version) +
            "; a newer release wrote it, so run that release, or restore an earlier backup",
        path_);
  }
  auto tables = connection_->prepare("SELECT sql FROM sqlite_schema ORDER BY rowid");
  if (!tables.ok()) return std::move(tables).error();
  for (const char* expected : schema_of(*version)) {
    auto row = tables->step();
    if (!row.ok()) return std::move(row).error();
    if (!*row || tables->bytes(0) != expected)
      return connection_->corrupt("its schema was modified");
  }
  auto row = tables->step();
  if (!row.ok()) return std::move(row).error();
  if (*row) return connection_->corrupt("its schema has unexpected tables");
  format_ = *version;
  return {};
}

DiskStore::~DiskStore() { (void)close(); }

Status DiskStore::close() {
  end_snapshot(true);
  if (reader_) std::exchange(reader_, nullptr)->close();
  if (!std::exchange(loaded_, false) || options_.read_only) return {};
  // Fails at once where the process is gone, as on a simulated disk.
  Status status = acknowledge(false);
  if (status.ok()) {
    if (snapshot_commits_ < last_.commits && log_->bytes() <= applied_at_close_bytes_max) {
      status = write_snapshot_now(next_snapshot());
    }
    if (snapshot_commits_ == last_.commits) {
      log_.reset();
      for (std::size_t i = 0; i < commit_files; ++i) {
        note(remove_file(vfs_, commits_path(options_.directory, i)));
      }
    }
    if (Status closed = acknowledge(true, true); status.ok()) status = std::move(closed);
  }
  // A full disk only means that the commits stay in their files.
  return status.ok() || status.error().code == ErrorCode::disk_full ? Status() : status;
}

void DiskStore::note(Status outcome) {
  if (!outcome.ok()) maintenance_error_ = std::move(outcome);
}

// ---- Loading ----

namespace {

// Remembers which spaces there are, and passes everything on.
class NameCollector : public ScanVisitor {
 public:
  explicit NameCollector(ScanVisitor& to) : to_(to) {}
  Status space(const SpaceRow& row) override {
    is_doubled |= !names.insert(row.name).second;
    return to_.space(row);
  }
  Status cell(std::int64_t space, std::string_view key, std::string_view bytes) override {
    return to_.cell(space, key, bytes);
  }
  Status record(std::int64_t space, RecordKind kind, std::string_view bytes) override {
    return to_.record(space, kind, bytes);
  }
  Status end() override { return to_.end(); }

  SpaceNames names;
  bool is_doubled = false;

 private:
  ScanVisitor& to_;
};

struct Nobody : ScanVisitor {
  Status space(const SpaceRow&) override { return {}; }
  Status cell(std::int64_t, std::string_view, std::string_view) override { return {}; }
  Status record(std::int64_t, RecordKind, std::string_view) override { return {}; }
};

}  // namespace

Status DiskStore::load(ScanVisitor& visitor) {
  UnpagedVisitor unpaged(visitor);
  PatchingVisitor patching(unpaged);
  return read(patching, Scan::everything);
}

Status DiskStore::load_lazily(ScanVisitor& visitor, bool always_verifies) {
  const bool verifies = always_verifies || is_small() || may_be_inconsistent_copy();
  const auto found = read(visitor, verifies ? Scan::everything : Scan::without_cells);
  if (!found) return found.error();
  // The migration may have failed. A catalog needs the indexes.
  const bool has_catalog = spaces_.contains(catalog_space);
  if (format_ < (has_catalog ? first_indexed_version : first_paged_version)) return {};
  auto reader = open_reader(*found);
  if (!reader) return std::move(reader).error();
  reader_ = *std::move(reader);
  if (looks_up_names()) spaces_.clear();
  return {};
}

Result<bool> DiskStore::load_on_demand(bool always_verifies) {
  if (format_ != format_version) return false;
  const bool verifies = always_verifies || is_small() || may_be_inconsistent_copy();
  const auto found = begin_loading();
  if (!found) return found.error();
  auto reader = open_reader(*found);
  if (!reader) return explain_damage(std::move(reader).error());
  auto present = (*reader)->existing({catalog_space, members_space, devices_space, local_space});
  if (!present) return explain_damage(std::move(present).error());
  if (!present->contains(catalog_space)) return false;
  Nobody nobody;
  if (auto status = verifies ? scan_changed(*connection_, *found, nobody) : Status(); !status) {
    return explain_damage(std::move(status).error());
  }
  spaces_.clear();
  has_unused_catalog_ = false;
  if (!judged_) doubted_ = *std::move(present);
  if (auto status = end_loading(*found); !status) return std::move(status).error();
  reader_ = *std::move(reader);
  return true;
}

Result<std::shared_ptr<CellReader>> DiskStore::open_reader(const FoundCommits& found) const {
  auto reader = std::make_shared<CellReader>(vfs_, options_.directory, path_);
  if (auto opened = reader->open(found); !opened) return std::move(opened).error();
  return reader;
}

bool DiskStore::may_be_inconsistent_copy() const {
  if (!has_real_files(vfs_)) return false;
  const std::string path = acknowledged_path(options_.directory);
  const auto read = read_acknowledged(vfs_, path);
  if (!read.ok()) return true;
  const std::optional<Acknowledged>& acknowledged = *read;
  return !acknowledged || (!acknowledged->closed &&
                           !is_in_its_place(*acknowledged, path, boot_hash(options_.boot_id)));
}

Result<FoundCommits> DiskStore::begin_loading() {
  end_snapshot(true);
  if (reader_) std::exchange(reader_, nullptr)->close();
  loaded_ = false;
  log_.reset();
  if (connection_ == nullptr) {
    if (auto status = connect(); !status.ok()) return std::move(status).error();
  }
  auto root = read_root(*connection_);
  if (!root.ok()) return explain_damage(std::move(root).error());
  snapshot_commits_ = root->commits;
  return find_commits(vfs_, options_.directory, {root->commits, root->link},
                      std::numeric_limits<std::int64_t>::max());
}

// Before the first call, `doubted_` must name the spaces to which a doubt would apply.
Status DiskStore::end_loading(const FoundCommits& found) {
  last_ = found.last;
  if (auto status = judged_ ? Status() : judge(found); !status.ok()) return status;
  return options_.read_only ? Status() : go_on(found);
}

Result<FoundCommits> DiskStore::read(ScanVisitor& visitor, Scan what) {
  auto found = begin_loading();
  if (!found.ok()) return found;
  NameCollector names(visitor);
  if (auto scanned = scan_changed(*connection_, *found, names, what); !scanned.ok()) {
    return explain_damage(std::move(scanned).error());
  }
  if (names.is_doubled) return connection_->corrupt("two of its spaces have the same name");
  spaces_ = std::move(names.names);
  has_unused_catalog_ = spaces_.contains(catalog_space);
  if (!judged_) {
    doubted_ = spaces_;
    std::erase_if(doubted_, is_auxiliary_name);
  }
  if (auto status = end_loading(*found); !status) return std::move(status).error();
  return found;
}

Status DiskStore::load() {
  Nobody nobody;
  return read(nobody, Scan::everything);
}

Status DiskStore::ensure_loaded() {
  if (loaded_) return {};
  const Result<bool> has_catalog = load_on_demand(true);
  return !has_catalog || *has_catalog ? Status(has_catalog) : load();
}

// A copy that overlapped an update in place has pages from before and after it.
Error DiskStore::explain_damage(Error damage) const {
  if (damage.code != ErrorCode::corrupt || !has_real_files(vfs_)) return damage;
  const std::string path = acknowledged_path(options_.directory);
  const auto read = read_acknowledged(vfs_, path);
  const std::optional<Acknowledged> found = read.ok() ? *read : std::nullopt;
  if (!found) return damage;
  const Acknowledged& acknowledged = *found;
  const bool is_older = acknowledged.written_ms == 0;
  if (!is_older && !acknowledged.closed &&
      !is_in_its_place(acknowledged, path, boot_hash(options_.boot_id))) {
    damage.message +=
        "; its files were copied from a running node, which may have been updating them. Use "
        "`rejoin backup` to copy a running node";
  }
  return damage;
}

// Whether everything is here that was acknowledged: see tail.h.
Status DiskStore::judge(const FoundCommits& found) {
  const std::string path = acknowledged_path(options_.directory);
  auto read = read_acknowledged(vfs_, path);
  if (!read.ok()) return std::move(read).error();
  boot_ = boot_hash(options_.boot_id);
  place_ = has_real_files(vfs_) ? place_of(path) : 0;
  const std::optional<Acknowledged>& acknowledged = *read;
  doubt_ = doubt_of(acknowledged, found);
  if (doubt_.empty()) doubted_.clear();
  const bool lacks_some = acknowledged && acknowledged->commits > found.last.commits;
  const bool may_lack_some = options_.read_only || options_.without_spoiled_commits;
  if (!may_lack_some && lacks_some && is_spoiled(*acknowledged)) {
    return make_error(ErrorCode::corrupt,
                      "the store is damaged: of " + std::to_string(acknowledged->commits) +
                          " commits, the last " +
                          std::to_string(acknowledged->commits - found.last.commits) +
                          " are unreadable",
                      options_.directory);
  }
  if (!options_.read_only && (found.has_others() || (lacks_some && found.has_torn_end))) {
    // They are about to be overwritten. Only a full disk is a reason to give them up.
    Status kept = keep_unused(found);
    if (!kept.ok() && kept.error().code != ErrorCode::disk_full) return kept;
    note(std::move(kept));
  }
  judged_ = true;
  return {};
}

// Of a store that lacks acknowledged commits: nobody has copied anything, and the machine has run
// all the time, so that neither a backup nor a power loss explains it.
bool DiskStore::is_spoiled(const Acknowledged& acknowledged) const {
  const bool is_exact = !acknowledged.closed && boot_ != 0 && acknowledged.boot == boot_;
  return is_exact && has_real_files(vfs_) &&
         is_in_its_place(acknowledged, acknowledged_path(options_.directory), boot_);
}

std::string DiskStore::doubt_of(const std::optional<Acknowledged>& acknowledged,
                                const FoundCommits& found) const {
  const std::int64_t commits = found.last.commits;
  const std::string path = acknowledged_path(options_.directory);
  if (!acknowledged) {
    if (commits == 0 && !found.has_others()) return {};
    return "the last commit is unknown because " + path + " is missing or damaged";
  }
  if (acknowledged->commits > commits) {
    return "its last " + std::to_string(acknowledged->commits - commits) +
           " commits are missing: it was copied while a node was writing to it, restored from a "
           "backup, or damaged";
  }
  if (found.has_others()) {
    return "commits are missing between its files: they were copied while a node was writing to "
           "them, or come from different backups";
  }
  if (acknowledged->uncertain) return "its last commits were already in doubt";
  if (acknowledged->closed && acknowledged->commits == commits) return {};
  const bool is_older = acknowledged->written_ms == 0;
  if (has_real_files(vfs_) && !is_older && !is_in_its_place(*acknowledged, path, boot_)) {
    return "it was copied from a running node, which may have written more since";
  }
  // Once SQLite has read an older store's log, nothing shows how that ended.
  if (had_write_ahead_log_) return "an older version wrote it and did not shut down cleanly";
  if (options_.has_sync_window && !is_older) {
    return "the node did not shut down cleanly, and sync_every delays writing commits that no "
           "caller waits for";
  }
  const bool is_exact = boot_ != 0 && acknowledged->boot == boot_;
  if (is_exact || !found.has_torn_end) return {};
  return "the machine stopped while a commit was being written";
}

// What was read is kept for good, and commits go on behind it.
Status DiskStore::go_on(const FoundCommits& found) {
  const std::int64_t found_format = format_;
  if (format_ <= last_version_with_log) {
    if (auto status = end_write_ahead_log(); !status.ok()) return status;
  }
  connection_.reset();
  auto file = File::open_to_write(vfs_, acknowledged_path(options_.directory));
  if (!file.ok()) return std::move(file).error();
  acknowledged_ = *std::move(file);
  // A doubt is written down before that goes from which it arose.
  Status acknowledged = acknowledge(true);
  if (!acknowledged.ok() && uncertain()) return acknowledged;
  note(std::move(acknowledged));
  auto log = CommitLog::open(vfs_, options_.directory, found);
  if (!log.ok()) return std::move(log).error();
  // The commit files may be new, and the last process may have renamed a snapshot without a sync.
  if (auto status = sync_names(vfs_, options_.directory); !status.ok()) return status;
  log_ = *std::move(log);
  if (options_.has_sync_window) log_->grow_as_needed();
  loaded_ = true;
  // After a failure, as on a full disk, the store still works, and the next snapshot converts it.
  if (format_ != format_version) note(migrate());
  if (format_ != found_format) migrated_from_ = found_format;
  return {};
}

// Commits behind one that is missing or damaged are of no use here, and make room for new ones.
// They may be the only ones of their kind. Where there is no room for them they are lost.
Status DiskStore::keep_unused(const FoundCommits& found) const {
  CommitFiles encrypted;  // `found` has plaintext
  if (encryption_) {
    REJOIN_TRY_ASSIGN(encrypted, read_commit_files(vfs_, options_.directory));
  }
  const CommitFiles& contents = encryption_ ? encrypted : found.contents;
  for (std::size_t i = 0; i < commit_files; ++i) {
    if (contents[i].empty()) continue;
    auto file = File::open_to_write(vfs_, unused_path(options_.directory, i));
    Status status = file.ok() ? (*file)->truncate(0) : Status(file.error());
    if (status.ok()) status = (*file)->write(contents[i], 0);
    if (status.ok()) status = (*file)->sync();
    if (!status.ok()) return status;
  }
  return sync_names(vfs_, options_.directory);
}

Status DiskStore::acknowledge(bool sync, bool closed) {
  const auto time = std::chrono::system_clock::now().time_since_epoch();
  const auto written_ms = std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
  const Acknowledged now{last_.commits, boot_, place_, static_cast<std::uint64_t>(written_ms),
                         uncertain(),   closed};
  auto status = acknowledged_->write(now.encode(), 0);
  return status.ok() && sync ? acknowledged_->sync() : status;
}

// ---- Writing ----

namespace {

bool adds_catalog(const PersistBatch& batch) {
  const auto is_catalog = [](const std::string& name) { return name == catalog_space; };
  return std::ranges::any_of(batch.spaces, is_catalog, &SpaceRecord::space) ||
         std::ranges::any_of(batch.moved, is_catalog, &MoveRecord::to);
}

void update_names(SpaceNames& names, const PersistBatch& batch) {
  for (const std::string& space : batch.dropped) names.erase(space);
  for (const MoveRecord& move : batch.moved) {
    names.erase(move.from);
    names.insert(move.to);
  }
  for (const SpaceRecord& record : batch.spaces) names.insert(record.space);
}

}  // namespace

Status DiskStore::check(const PersistBatch& batch) const {
  const Result<SpaceNames> found =
      looks_up_names() ? reader_->expect_commit(last_.commits + 1, batch) : SpaceNames();
  if (!found) return found.error();
  const SpaceNames& stored = looks_up_names() ? *found : spaces_;
  std::set<std::string_view> made;
  for (const SpaceRecord& record : batch.spaces) made.insert(record.space);
  const auto check_space = [&](const std::string& space) -> Status {
    const bool stays = stored.contains(space) && std::ranges::count(batch.dropped, space) == 0;
    if (stays || made.contains(space)) return {};
    return make_error(ErrorCode::invalid_argument,
                      "a batch refers to a space that has not been recorded: " + space, path_);
  };
  for (const MoveRecord& move : batch.moved) {
    if (auto status = check_space(move.from); !status.ok()) return status;
  }
  for (const CellsRecord& record : batch.cells) {
    if (auto status = check_space(record.space); !status.ok()) return status;
  }
  for (const LogRecord& record : batch.log) {
    if (auto status = check_space(record.space); !status.ok()) return status;
  }
  for (const CheckpointRecord& checkpoint : batch.checkpoints) {
    if (auto status = check_space(checkpoint.space); !status.ok()) return status;
  }
  return {};
}

Status DiskStore::append(const PersistBatch& batch) {
  std::string frame = CommitLog::begin_frame();
  const std::size_t header_bytes = frame.size();
  frame.reserve(batch.bytes() * 9 / 8);  // growing would copy it; the lengths are extra
  append_changes(frame, batch);
  const std::size_t batch_bytes = frame.size() - header_bytes;
  if (auto status = log_->append(frame); !status.ok() || !reader_) return status;
  const Status added = reader_->add_commit(log_->last().commits, log_->batch_in(frame, batch_bytes),
                                           log_->file(), log_->batch_offset());
  REJOIN_ASSERT(added.ok());  // check() has looked up all names
  return {};
}

// A row must never describe an earlier state of its space.
Status DiskStore::drop_unused_catalog(const PersistBatch& next) {
  const auto is_user_space = [](const std::string& name) {
    return !is_auxiliary_name(name) && !is_system_space(name);
  };
  const auto any = [&](const auto& records, const auto& name) {
    return std::ranges::any_of(records, is_user_space, name);
  };
  if (!any(next.spaces, &SpaceRecord::space) && !any(next.log, &LogRecord::space) &&
      !any(next.checkpoints, &CheckpointRecord::space) && !any(next.moved, &MoveRecord::to) &&
      !any(next.dropped, std::identity())) {
    return {};
  }
  PersistBatch drop;
  drop.dropped.emplace_back(catalog_space);
  return write(drop);
}

Status DiskStore::write(const PersistBatch& batch) {
  if (options_.read_only) {
    return make_error(ErrorCode::invalid_argument, "the store is open read-only", path_);
  }
  if (auto status = ensure_loaded(); !status.ok()) return status;
  if (batch.empty()) return {};
  if (has_unused_catalog_) REJOIN_TRY(drop_unused_catalog(batch));
  // The pages of a dropped space are freed at once, because no further write may come.
  const bool drops_space = !std::ranges::all_of(batch.dropped, is_auxiliary_name);
  end_snapshot(drops_space || is_snapshot_overdue());
  if (damage_) return *damage_;
  if (format_ < first_indexed_version && adds_catalog(batch)) REJOIN_TRY(migrate());
  if (auto known = check(batch); !known.ok()) return known;
  auto status = append(batch);
  const bool is_full = !status.ok() && status.error().code == ErrorCode::disk_full;
  if (is_full && is_other_copied() && log_->drop_other()) status = append(batch);
  if (!status.ok()) return status;
  last_ = log_->last();
  if (std::ranges::count(batch.dropped, catalog_space) > 0) has_unused_catalog_ = false;
  if (!looks_up_names()) update_names(spaces_, batch);
  for (const SpaceRecord& record : batch.spaces) doubted_.erase(record.space);
  // When this fails the file says less than it could, which is never wrong.
  note(acknowledge(!batch.spaces.empty()));
  begin_snapshot(drops_space);
  return {};
}

}  // namespace rejoin::node::sqlite
