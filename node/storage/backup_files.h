// The files in which a store records its backups in S3. They must not outlive the store, or its
// successor in the directory would continue those backups.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace rejoin::node {

inline std::string backup_index_path(const std::string& directory) {
  return directory + "/backup.index";
}
// The index of an upload that is running, or that did not finish.
inline std::string pending_backup_index_path(const std::string& directory) {
  return backup_index_path(directory) + ".new";
}

// It contains the id of the store's last backup. From a restore until the next backup, it contains
// `restored_mark`, followed by the id of the restored backup if that was in S3.
inline std::string last_backup_path(const std::string& directory) {
  return directory + "/backup.last";
}
inline constexpr std::string_view restored_mark = "restored ";

inline std::vector<std::string> backup_record_paths(const std::string& directory) {
  return {last_backup_path(directory), backup_index_path(directory),
          pending_backup_index_path(directory)};
}

}  // namespace rejoin::node
