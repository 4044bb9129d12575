// Moving a damaged store, or its history, out of the way.
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "rejoin/node/replace_file.h"
#include "storage/backup_files.h"
#include "storage/disk_store.h"
#include "storage/history_files.h"

namespace rejoin::node {
namespace {

namespace fs = std::filesystem;

bool is_present(const fs::path& path) {
  std::error_code code;
  return fs::exists(fs::symlink_status(path, code));
}

// Those of `files` that are there go into a new directory beside `database`, which it returns.
Result<std::string> move_away(std::vector<fs::path> files, const fs::path& database,
                              std::uint64_t unix_seconds) {
  std::erase_if(files, [](const fs::path& file) { return !is_present(file); });
  if (files.empty()) {
    return make_error(ErrorCode::not_found, "there is no store to quarantine",
                      database.parent_path().string());
  }
  std::error_code code;
  fs::path target;
  const auto not_moved = [&](const fs::path& what) {
    return make_error(ErrorCode::io,
                      "cannot quarantine the damaged file as " + target.string() + ": " +
                          code.message() + "; move or delete it",
                      what.string());
  };
  for (int attempt = 0;; ++attempt) {
    target = database.string() + ".corrupt-" + std::to_string(unix_seconds);
    if (attempt > 0) (target += "-") += std::to_string(attempt);
    if (is_present(target)) continue;
    if (fs::create_directory(target, code)) break;
    return not_moved(database);
  }
  fs::permissions(target, fs::perms::owner_all, code);
  for (const fs::path& file : files) {
    fs::rename(file, target / file.filename(), code);
    if (code) return not_moved(file);
  }
  for (const fs::path& directory : {target, target.parent_path()}) {
    if (auto synced = sync_directory(directory.string()); !synced) return synced.error();
  }
  return target.string();
}

// The history goes on from the state that was there.
std::vector<fs::path> files_of_history(const std::string& directory) {
  const std::string path = history::archive_path(directory);
  return {path, path + "-wal", path + "-shm", history::unused_log_path(directory)};
}

}  // namespace

Result<std::string> set_aside(const std::string& directory, std::uint64_t unix_seconds) {
  const std::string database = sqlite::database_path(directory);
  std::vector<fs::path> files = files_of_history(directory);
  for (const std::string& record : backup_record_paths(directory)) files.emplace_back(record);
  for (const char* tail : {"", "-wal", "-journal", "-shm"}) files.push_back(database + tail);
  files.push_back(sqlite::acknowledged_path(directory));
  for (std::size_t i = 0; i < sqlite::commit_files; ++i) {
    files.push_back(sqlite::commits_path(directory, i));
    files.push_back(sqlite::unused_path(directory, i));
  }
  return move_away(std::move(files), database, unix_seconds);
}

Result<std::string> history::set_aside_archive(const std::string& directory,
                                               std::uint64_t unix_seconds) {
  return move_away(files_of_history(directory), archive_path(directory), unix_seconds);
}

}  // namespace rejoin::node
