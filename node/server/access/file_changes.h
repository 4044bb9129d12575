// Detects changes of files by polling. Unlike inotify, this follows symbolic links, which
// Kubernetes swaps to update a Secret, and works on any file system.
#pragma once

#include <string>
#include <vector>

namespace rejoin::node {

class FileChanges {
 public:
  // Whether the files have changed since the last accept(), but not since the previous call. That
  // gives a writer the time to finish. A pipe or device never changes.
  bool has_settled_change(const std::vector<std::string>& files);
  void accept() { accepted_ = seen_; }

 private:
  std::string seen_;
  std::string accepted_;
};

}  // namespace rejoin::node
