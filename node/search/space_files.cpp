#include "search/space_files.h"

#include <filesystem>
#include <sstream>
#include <system_error>

#include "base/search_files.h"
#include "search/failure.h"
#include "search/index/index_file.h"

namespace rejoin::node::search {

SpaceFiles::SpaceFiles(const std::string& directory)
    : folder_(directory.empty() ? "" : search_directory(directory)),
      files_(directory, "search-files"),
      removed_(directory, "search-removed") {}

std::set<std::string> SpaceFiles::read(const std::string& space) const {
  std::set<std::string> paths;
  std::istringstream lines(must(files_.note(space)));
  for (std::string name; std::getline(lines, name);) {
    if (name.ends_with(".db") && name.find('/') == std::string::npos)
      paths.insert(folder_ + '/' + name);
  }
  return paths;
}

void SpaceFiles::write(const std::string& space, const std::set<std::string>& paths) const {
  std::string lines;
  for (const std::string& path : paths) lines += path.substr(folder_.size() + 1) + '\n';
  must(paths.empty() ? files_.remove(space) : files_.add(space, lines));
}

void SpaceFiles::add(const std::string& space, const std::string& path) const {
  std::set<std::string> paths = read(space);
  if (!path.empty() && paths.insert(path).second) write(space, paths);
}

void SpaceFiles::keep_only(const std::string& space, const std::set<std::string>& used) const {
  std::set<std::string> paths = read(space);
  const auto removed = std::erase_if(paths, [&](const std::string& path) {
    if (!used.contains(path)) IndexFile::remove(path);
    return !used.contains(path);
  });
  // If it fails, for example on a full disk, the record only names too many files.
  if (removed > 0 || paths.empty()) (void)attempt([&] { write(space, paths); });
}

void SpaceFiles::remove_all_except(const std::map<std::string, std::set<std::string>>& used) const {
  namespace fs = std::filesystem;
  std::set<std::string> kept;
  for (const auto& [space, paths] : used) {
    for (const std::string& path : paths) kept.insert({path, path + "-wal"});
  }
  std::error_code code;
  for (fs::directory_iterator file(folder_, code), end; !code && file != end;
       file.increment(code)) {
    if (std::error_code ignored; !kept.contains(file->path())) fs::remove(file->path(), ignored);
  }
  for (const std::string& space : must(files_.spaces())) {
    if (!used.contains(space)) must(files_.remove(space));
  }
}

void SpaceFiles::begin_removal(const std::string& space) const { must(removed_.add(space)); }

void SpaceFiles::finish_removal(const std::string& space) const {
  keep_only(space, {});
  must(removed_.remove(space));
}

// If a removal did not reach the store, the indexes of the space are built again.
void SpaceFiles::finish_removals() const {
  for (const std::string& space : must(removed_.spaces())) finish_removal(space);
}

}  // namespace rejoin::node::search
