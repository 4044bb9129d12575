#include "attachments/disk_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>
#include <system_error>

#include "attachments/encrypted_files.h"
#include "attachments/reference.h"
#include "base/may_exist.h"
#include "platform/disk_space.h"
#include "platform/unix_socket.h"
#include "rejoin/crdt/hex.h"
#include "rejoin/node/replace_file.h"

namespace rejoin::node::attachments {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view top_folder = "attachments";
constexpr std::string_view marker_suffix = ".removed";
constexpr std::size_t space_hash_digits = 32;

std::string top_path(const std::string& directory) {
  return directory + '/' + std::string(top_folder);
}

std::string space_folder(const std::string& directory, std::string_view space) {
  return top_path(directory) + '/' + sha256(space).to_string().substr(0, space_hash_digits);
}

// It names the folder only, because the name of a file grants access to the content.
Error file_error(const char* action, const std::string& folder, int reason) {
  const bool is_full = reason == ENOSPC || reason == EDQUOT || reason == EFBIG;
  const ErrorCode other = reason == ENOENT ? ErrorCode::not_found : ErrorCode::io;
  return make_error(is_full ? ErrorCode::disk_full : other,
                    std::string("cannot ") + action +
                        " an attachment: " + std::generic_category().message(reason),
                    folder);
}

bool has_room(const std::string& folder, std::size_t bytes) {
  const auto disk = platform::disk_space(folder);
  return !disk || disk->available >= disk->reserve() + bytes;
}

Status remove_folder(const fs::path& folder) {
  std::error_code failed;
  if (fs::remove_all(folder, failed) == 0) return {};
  return failed ? file_error("remove", folder, failed.value())
                : sync_directory(folder.parent_path());
}

class FolderListing final : public Files::Listing {
 public:
  explicit FolderListing(const std::string& folder) : folder_(folder), at_(folder, failed_) {}

  Result<std::string> next() override {
    if (failed_ && failed_.value() != ENOENT) return file_error("list", folder_, failed_.value());
    if (at_ == fs::directory_iterator()) return std::string();
    std::string name = at_->path().filename();
    at_.increment(failed_);
    return name;
  }

 private:
  std::string folder_;
  std::error_code failed_;
  fs::directory_iterator at_;
};

}  // namespace

DiskFiles::DiskFiles(const std::string& directory, std::string_view space)
    : directory_(directory), folder_(space_folder(directory, space)) {}

DiskFiles DiskFiles::in_folder(const std::string& directory, const std::string& space_hash) {
  DiskFiles files(directory, "");
  files.folder_ = top_path(directory) + '/' + space_hash;
  return files;
}

bool DiskFiles::exist() const { return may_exist(folder_); }

Status DiskFiles::remove_all() const { return remove_folder(folder_); }

Status DiskFiles::make_folder() const {
  for (const std::string& path : {top_path(directory_), folder_}) {
    if (::mkdir(path.c_str(), S_IRWXU) != 0 && errno != EEXIST) {
      return file_error("write", path, errno);
    }
    if (Status synced = sync_directory(fs::path(path).parent_path()); !synced) return synced;
  }
  return {};
}

std::unique_ptr<Files::Listing> DiskFiles::list() {
  return std::make_unique<FolderListing>(folder_);
}

Result<bool> DiskFiles::exists(const std::string& name) {
  if (::access(path_of(name).c_str(), F_OK) == 0) return true;
  if (errno == ENOENT) return false;
  return file_error("find", folder_, errno);
}

Result<std::string> DiskFiles::read(const std::string& name, std::uint64_t offset,
                                    std::size_t bytes) {
  const Descriptor file(::open(path_of(name).c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return file_error("read", folder_, errno);
  std::string content(bytes, '\0');
  std::size_t done = 0;
  while (done < bytes) {
    const ssize_t count =
        ::pread(file.get(), &content[done], bytes - done, static_cast<off_t>(offset + done));
    if (count == 0) break;
    if (count < 0 && errno != EINTR) return file_error("read", folder_, errno);
    if (count > 0) done += static_cast<std::size_t>(count);
  }
  content.resize(done);
  return content;
}

Status DiskFiles::write(const std::string& name, std::uint64_t offset, std::string_view bytes) {
  const auto open = [&] {
    return Descriptor(
        ::open(path_of(name).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR));
  };
  Descriptor file = open();
  if (file.get() < 0 && errno == ENOENT) {
    if (Status made = make_folder(); !made) return made;
    file = open();
  }
  if (file.get() < 0) return file_error("write", folder_, errno);
  if (!has_room(folder_, bytes.size())) {
    return make_error(ErrorCode::disk_full,
                      "cannot write an attachment: the disk is nearly full, and the rest of it is "
                      "reserved for the store",
                      folder_);
  }
  while (!bytes.empty()) {
    const ssize_t count =
        ::pwrite(file.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return file_error("write", folder_, errno);
    bytes.remove_prefix(static_cast<std::size_t>(count));
    offset += static_cast<std::uint64_t>(count);
  }
  return {};
}

Status DiskFiles::sync(const std::string& name) {
  const Descriptor file(::open(path_of(name).c_str(), O_WRONLY | O_CLOEXEC));
  if (file.get() < 0 || ::fsync(file.get()) != 0) return file_error("sync", folder_, errno);
  return {};
}

Status DiskFiles::rename(const std::string& from, const std::string& to) {
  if (::rename(path_of(from).c_str(), path_of(to).c_str()) != 0) {
    return file_error("rename", folder_, errno);
  }
  return sync_directory(folder_);
}

Status DiskFiles::remove(const std::string& name) {
  if (::unlink(path_of(name).c_str()) == 0) return sync_directory(folder_);
  return errno == ENOENT ? Status() : file_error("remove", folder_, errno);
}

Status finish_removals(const std::string& directory, const std::vector<std::string>& open_spaces) {
  const std::string top = top_path(directory);
  std::set<fs::path> marked;
  std::error_code failed;
  for (fs::directory_iterator at(top, failed), end; at != end; at.increment(failed)) {
    const fs::path& path = at->path();
    if (path.extension() == marker_suffix && path.stem().native().size() == space_hash_digits) {
      marked.insert(top / path.stem());
    }
  }
  if (failed) return file_error("list", top, failed.value());
  if (marked.empty()) return {};

  std::set<fs::path> unused = marked;
  for (const std::string& space : open_spaces) unused.erase(space_folder(directory, space));
  for (const fs::path& folder : unused) {
    if (Status removed = remove_folder(folder); !removed) return removed;
  }
  for (const fs::path& folder : marked) {
    fs::remove(folder.native() + std::string(marker_suffix), failed);
    if (failed) return file_error("remove", folder, failed.value());
  }
  return sync_directory(top);
}

bool has_any_files(const std::string& directory) {
  return !directory.empty() && may_exist(top_path(directory));
}

Result<std::vector<StoreFile>> complete_files(const std::string& directory) {
  std::vector<StoreFile> files;
  const std::string top = top_path(directory);
  std::error_code failed;
  constexpr auto follow_links = fs::directory_options::follow_directory_symlink;
  for (fs::recursive_directory_iterator at(top, follow_links, failed), end; at != end;
       at.increment(failed)) {
    std::string name = top_folder / at->path().lexically_relative(top);
    if (!is_complete_file(name)) continue;
    const std::uint64_t bytes = at->file_size(failed);
    if (failed) break;
    files.push_back({std::move(name), bytes});
  }
  if (failed && has_any_files(directory)) return file_error("list", top, failed.value());
  return files;
}

bool is_complete_file(std::string_view relative_name) {
  const std::size_t hash_at = top_folder.size() + 1;
  const std::size_t slash_at = hash_at + space_hash_digits;
  return relative_name.starts_with(std::string(top_folder) + '/') &&
         relative_name.find_first_not_of(lower_hex, hash_at) == slash_at &&
         relative_name[slash_at] == '/' &&
         (parse_file_name(relative_name.substr(slash_at + 1)).has_value() ||
          EncryptedFiles::is_complete(relative_name.substr(slash_at + 1)));
}

}  // namespace rejoin::node::attachments
