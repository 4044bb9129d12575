#include "base/space_list.h"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "base/encryption/keyring.h"
#include "base/may_exist.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/node/replace_file.h"

namespace rejoin::node {
namespace {

namespace fs = std::filesystem;

Error list_error(const std::string& action, const std::string& path, int reason) {
  return make_error(
      reason == ENOSPC || reason == EDQUOT ? ErrorCode::disk_full : ErrorCode::io,
      "cannot " + action + " a list of spaces: " + std::generic_category().message(reason), path);
}

// Empty if there is no such file.
Result<std::string> read_list_entry(const std::string& directory, const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file && errno != ENOENT && errno != ENOTDIR) return list_error("read", path, errno);
  std::string bytes;
  for (char byte = 0; file.get(byte);) bytes += byte;
  if (file.bad()) return list_error("read", path, EIO);
  return open_small_file(directory, std::move(bytes));
}

Status make_list_folder(const fs::path& folder) {
  for (const fs::path& path : {folder.parent_path(), folder}) {
    if (::mkdir(path.c_str(), S_IRWXU) != 0 && errno != EEXIST)
      return list_error("write", path, errno);
    REJOIN_TRY(sync_directory(path.parent_path()));
  }
  return {};
}

}  // namespace

SpaceList::SpaceList(const std::string& directory, std::string_view name)
    : directory_(directory),
      folder_(directory.empty() ? "" : directory + "/lists/" + std::string(name)) {}

std::string SpaceList::path_of(std::string_view space) const {
  return folder_ + '/' + hash_bytes(space).to_string();
}

bool SpaceList::contains(const std::string& space) const {
  return !folder_.empty() && may_exist(path_of(space));
}

Status SpaceList::add(const std::string& space, std::string_view note) const {
  if (folder_.empty()) return {};
  if (!may_exist(folder_)) REJOIN_TRY(make_list_folder(folder_));
  std::string bytes;
  Writer(bytes).bytes(space);
  REJOIN_TRY_ASSIGN(bytes, seal_small_file(directory_, bytes.append(note)));
  return replace_file(path_of(space), bytes, Readers::owner);
}

Status SpaceList::add_unsynced(const std::string& space) const {
  if (folder_.empty()) return {};
  if (!may_exist(folder_)) REJOIN_TRY(make_list_folder(folder_));
  std::string bytes;
  Writer(bytes).bytes(space);
  REJOIN_TRY_ASSIGN(bytes, seal_small_file(directory_, bytes));
  std::ofstream file(path_of(space), std::ios::binary);
  return file << bytes << std::flush ? Status() : list_error("write", folder_, errno);
}

Status SpaceList::remove(const std::string& space) const {
  std::error_code failed;
  if (!folder_.empty()) fs::remove(path_of(space), failed);
  return failed ? list_error("write", folder_, failed.value()) : Status();
}

Result<std::string> SpaceList::note(const std::string& space) const {
  if (folder_.empty()) return std::string();
  REJOIN_TRY_ASSIGN(const std::string bytes, read_list_entry(directory_, path_of(space)));
  Reader in(bytes);
  if (in.bytes(bytes.size()) != space) return std::string();
  return std::string(in.raw(in.remaining()));
}

Result<std::vector<std::string>> SpaceList::spaces(std::size_t most) const {
  std::vector<std::string> names;
  if (folder_.empty()) return names;
  std::error_code failed;
  for (fs::directory_iterator at(folder_, failed), end; at != end && names.size() < most;
       at.increment(failed)) {
    REJOIN_TRY_ASSIGN(const std::string bytes, read_list_entry(directory_, at->path()));
    const std::string_view space = Reader(bytes).bytes(bytes.size());
    // Otherwise it is damaged, or a temporary file.
    if (at->path() == path_of(space)) names.emplace_back(space);
  }
  if (failed && failed.value() != ENOENT) return list_error("read", folder_, failed.value());
  return names;
}

}  // namespace rejoin::node
