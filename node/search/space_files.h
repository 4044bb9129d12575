// Records which index files each space has. They can then be deleted without the definitions of the
// space, and without listing the files of all spaces.
#pragma once

#include <map>
#include <set>
#include <string>

#include "base/space_list.h"

namespace rejoin::node::search {

// Files are identified by their paths. Everything throws Failure.
class SpaceFiles {
 public:
  explicit SpaceFiles(const std::string& directory);

  bool has_any(const std::string& space) const { return files_.contains(space); }
  // Call it before the file is created.
  void add(const std::string& space, const std::string& path) const;
  // Deletes the other files of the space.
  void keep_only(const std::string& space, const std::set<std::string>& used) const;
  // Deletes the other files of all spaces, whether or not they are recorded.
  void remove_all_except(const std::map<std::string, std::set<std::string>>& used) const;

  // A removal that has begun is finished at the next start at the latest.
  void begin_removal(const std::string& space) const;
  void finish_removal(const std::string& space) const;
  void finish_removals() const;

 private:
  std::set<std::string> read(const std::string& space) const;
  void write(const std::string& space, const std::set<std::string>& paths) const;

  std::string folder_;  // of the index files; empty if the node has no directory
  SpaceList files_;
  SpaceList removed_;
};

}  // namespace rejoin::node::search
