#include "base/owner_only.h"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "rejoin/node/replace_file.h"

namespace rejoin::node {
namespace {

namespace fs = std::filesystem;

constexpr std::array<std::string_view, 5> kept_names = {"rejoin.", "history.db", "badge.json",
                                                        "peers.json", "clock.json"};
constexpr fs::perms of_others = fs::perms::group_all | fs::perms::others_all;

// Only where there is something to take: a change is noted as one of the file.
void take_from_others(const fs::path& path) {
  std::error_code code;
  const fs::file_status status = fs::symlink_status(path, code);
  if (code || fs::is_symlink(status) || (status.permissions() & of_others) == fs::perms::none) {
    return;
  }
  fs::permissions(path, of_others, fs::perm_options::remove, code);
}

}  // namespace

Status make_private_directory(const std::string& directory) {
  std::error_code code;
  const fs::path path = fs::absolute(directory, code).lexically_normal();
  const fs::path place = path.has_filename() ? path : path.parent_path();
  fs::path existing = place.parent_path();
  while (!code && !fs::exists(existing, code)) existing = existing.parent_path();
  if (!code) fs::create_directories(place.parent_path(), code);
  const bool is_made = !code && ::mkdir(place.c_str(), S_IRWXU) == 0;
  if (!code && !is_made && errno != EEXIST) code.assign(errno, std::generic_category());
  if (code || !fs::is_directory(place, code)) {
    return make_error(ErrorCode::io,
                      "cannot create the data directory: " +
                          (code ? code.message() : std::string("a file with this name exists")) +
                          "; choose another directory",
                      directory);
  }
  if (is_made) {
    for (fs::path made = place; made != existing; made = made.parent_path()) {
      Status synced = sync_directory(made.parent_path().string());
      if (synced) continue;
      fs::remove(place, code);  // so that the next attempt syncs again
      return synced;
    }
    return {};
  }
  if (others_can_enter(place.string())) {
    fs::permissions(place, of_others, fs::perm_options::remove, code);
  }
  for (fs::directory_iterator entry(place, code), end; !code && entry != end;
       entry.increment(code)) {
    const std::string name = entry->path().filename().string();
    if (std::ranges::none_of(kept_names, [&](auto kept) { return name.starts_with(kept); })) {
      continue;
    }
    take_from_others(entry->path());
    if (name == "rejoin.search") continue;  // it has files for each space
    std::error_code inner;                  // a store that was set aside is a directory
    for (fs::directory_iterator file(entry->path(), inner); !inner && file != end;
         file.increment(inner)) {
      take_from_others(file->path());
    }
  }
  return {};
}

bool others_can_enter(const std::string& directory) {
  std::error_code code;
  const fs::perms now = fs::status(directory, code).permissions();
  const bool is_shared = (now & fs::perms::sticky_bit) != fs::perms::none;
  return !code && !is_shared && (now & of_others) != fs::perms::none;
}

}  // namespace rejoin::node
