// Making a backup from files that stay as they are. (SQLite's own backup of a running database
// would run between the node's commits, and take store and history at two moments.)
#include "backup/make.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <limits>
#include <nlohmann/json.hpp>
#include <utility>

#include "attachments/disk_files.h"
#include "backup/blocks.h"
#include "base/packing.h"
#include "history/archive/archive.h"
#include "history/archive/file/chunk.h"
#include "platform/unix_socket.h"
#include "rejoin/node/backup.h"
#include "rejoin/node/space_names.h"
#include "storage/changes.h"
#include "storage/disk_store.h"

namespace rejoin::node {
namespace {

using backup::BlockKind;
using backup::BlockWriter;

// Of a scan, the names of the spaces.
struct NamesVisitor : sqlite::ScanVisitor {
  explicit NamesVisitor(Backup& to) : about(to) {}
  Status space(const sqlite::SpaceRow& row) override {
    backup::describe_space(row.name, about);
    return {};
  }
  Status cell(std::int64_t, std::string_view, std::string_view) override { return {}; }
  Status record(std::int64_t, RecordKind, std::string_view) override { return {}; }
  Backup& about;
};

Error damaged_history(const std::string& path, const std::string& what) {
  return make_error(ErrorCode::corrupt, "the history is damaged: " + what, path);
}

// Its structure, and what its events are in. Whether chains hold is verified when it is restored.
Status verify_history(const std::string& path) {
  auto opened = backup::open_held(path);
  if (!opened) return std::move(opened).error();
  sqlite::Connection& connection = **opened;
  const auto structure = connection.query_text("PRAGMA quick_check(1)");
  if (!structure) return structure.error();
  if (*structure != "ok") return damaged_history(path, *structure);
  auto chunks = connection.prepare("SELECT id, space, checksum, bytes FROM chunks");
  if (!chunks) return std::move(chunks).error();
  while (true) {
    auto row = chunks->step();
    if (!row) return std::move(row).error();
    if (!*row) return {};
    const std::int64_t id = chunks->integer(0);
    if (history::chunk_checksum(id, chunks->integer(1), chunks->bytes(3)) != chunks->integer(2)) {
      return damaged_history(path, "chunk " + std::to_string(id) + " has a checksum mismatch");
    }
  }
}

// One of the files, from its beginning.
class CopiedFile {
 public:
  static Result<CopiedFile> open(const std::string& directory, const StoreFile& file) {
    std::string path = directory + "/" + file.name;
    Descriptor descriptor(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (descriptor.get() < 0) return unreadable(path, errno);
    return CopiedFile(file, std::move(path), std::move(descriptor));
  }
  const StoreFile& file() const { return file_; }

  Status copy(BlockWriter& to, const std::function<Status(std::uint64_t)>& progress) {
    std::string piece(backup::piece_bytes_max, '\0');
    for (std::uint64_t at = 0; at < file_.bytes;) {
      const std::size_t wanted = std::min<std::uint64_t>(piece.size(), file_.bytes - at);
      const ssize_t count =
          ::pread(descriptor_.get(), piece.data(), wanted, static_cast<off_t>(at));
      if (count < 0 && errno == EINTR) continue;
      if (count <= 0) return unreadable(path_, count < 0 ? errno : EIO);
      const std::string_view read(piece.data(), static_cast<std::size_t>(count));
      if (auto put = to.write(BlockKind::piece, packed(read)); !put) return put;
      at += read.size();
      if (auto told = progress(read.size()); !told) return told;
    }
    return {};
  }

 private:
  CopiedFile(StoreFile file, std::string path, Descriptor descriptor)
      : file_(std::move(file)), path_(std::move(path)), descriptor_(std::move(descriptor)) {}
  static Error unreadable(const std::string& path, int reason) {
    return make_error(ErrorCode::io,
                      std::string("cannot be read: ") + std::strerror(reason) +
                          (reason == EACCES ? "; run this command as the node's user" : ""),
                      path);
  }

  StoreFile file_;
  std::string path_;
  Descriptor descriptor_;
};

}  // namespace

void backup::describe_space(const std::string& name, Backup& about) {
  if (is_system_space(name) || is_auxiliary_name(name)) return;
  if (about.spaces.size() < listed_spaces_max) {
    about.spaces.push_back(name);
  } else {
    ++about.unlisted_spaces;
  }
}

Result<std::unique_ptr<sqlite::Connection>> backup::open_held(const std::string& path) {
  std::string uri = "file:";
  for (const char c : std::filesystem::absolute(path).lexically_normal().string()) {
    uri += c == '%' ? "%25" : c == '?' ? "%3f" : c == '#' ? "%23" : std::string(1, c);
  }
  const int flags =
      SQLITE_OPEN_READONLY | SQLITE_OPEN_URI | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE;
  return sqlite::Connection::open_in(std::filesystem::absolute(path).parent_path(),
                                     uri + "?immutable=1", flags);
}

Result<sqlite::Position> backup::scan_held_store(const std::string& directory,
                                                 const std::vector<StoreFile>& files,
                                                 sqlite::ScanVisitor& visitor) {
  const std::string path = sqlite::database_path(directory);
  auto connection = open_held(path);
  if (!connection) return std::move(connection).error();
  sqlite::CommitFiles commits;
  for (std::size_t i = 0; i < sqlite::commit_files; ++i) {
    for (const StoreFile& file : files) {
      if (directory + "/" + file.name != sqlite::commits_path(directory, i)) continue;
      auto read = sqlite::read_commit_files(sqlite3_vfs_find(nullptr), directory, 1 - i);
      if (!read) return std::move(read).error();
      commits[i] = std::move((*read)[i]);
      if (commits[i].size() > file.bytes) commits[i].resize(file.bytes);
    }
  }
  auto root = sqlite::read_root(**connection);
  if (!root) return std::move(root).error();
  const auto found = sqlite::find_commits(std::move(commits), {root->commits, root->link},
                                          std::numeric_limits<std::int64_t>::max(),
                                          sqlite::EncryptingVfs::cipher_in((*connection)->vfs()));
  Status scanned = sqlite::scan_changed(**connection, found, visitor);
  if (scanned && (found.has_others() || found.has_torn_end)) {
    scanned = (*connection)->corrupt("commits are missing");
  }
  if (scanned) return found.last;
  std::string& where = scanned.error().where;
  if (where.empty() || where == (*connection)->path()) where = path;
  return std::move(scanned).error();
}

Result<Backup> make_backup(const std::string& directory, const std::vector<StoreFile>& files,
                           Backup about, const std::function<Status(std::string_view)>& out,
                           const BackupProgress& progress) {
  REJOIN_TRY_ASSIGN(const backup::StoreKey key, backup::store_key_of(directory));
  std::vector<CopiedFile> copied;
  std::vector<StoreFile> attached;  // too many to have them all open
  about.bytes = 0;
  for (const StoreFile& file : files) {
    about.bytes += file.bytes;
    if (attachments::is_complete_file(file.name)) {
      attached.push_back(file);
      continue;
    }
    auto opened = CopiedFile::open(directory, file);
    if (!opened) return std::move(opened).error();
    copied.push_back(*std::move(opened));
  }
  about.spaces.clear();
  about.unlisted_spaces = 0;
  NamesVisitor names(about);
  Status sound = backup::scan_held_store(directory, files, names);
  const std::string history = history::archive_path(directory);
  const auto is_history = [&](const StoreFile& file) {
    return directory + "/" + file.name == history;
  };
  if (sound && std::ranges::any_of(files, is_history)) sound = verify_history(history);
  // Files that have changed meanwhile look damaged.
  if (auto held = progress(0, about.bytes); !held) return std::move(held).error();
  if (!sound) return std::move(sound).error();

  BlockWriter blocks(out);
  Status done = blocks.begin(key);
  const nlohmann::json head{{"node", about.node},       {"cluster", about.cluster},
                            {"version", about.version}, {"time_ms", about.time_millis},
                            {"spaces", about.spaces},   {"unlisted_spaces", about.unlisted_spaces},
                            {"bytes", about.bytes}};
  if (done) done = blocks.write(BlockKind::head, head.dump());
  std::uint64_t sum = 0;
  const auto count = [&](std::uint64_t bytes) { return progress(sum += bytes, about.bytes); };
  const auto add = [&](CopiedFile& one) {
    const nlohmann::json which{{"name", one.file().name}, {"bytes", one.file().bytes}};
    if (done) done = blocks.write(BlockKind::file, which.dump());
    if (done) done = one.copy(blocks, count);
  };
  std::ranges::for_each(copied, add);
  for (const StoreFile& file : attached) {
    auto opened = CopiedFile::open(directory, file);
    if (!opened) return std::move(opened).error();
    add(*opened);
  }
  if (done) done = progress(about.bytes, about.bytes);
  if (done) done = blocks.write(BlockKind::end, "");
  if (!done) return std::move(done).error();
  return about;
}

}  // namespace rejoin::node
