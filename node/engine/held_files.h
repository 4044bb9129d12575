// The files of a running node, as they were at one moment, for another process to copy.
#pragma once

#include <memory>
#include <vector>

#include "rejoin/crdt/result.h"
#include "rejoin/node/sqlite_storage.h"

namespace rejoin::node {

class Runtime;

// While there is one, files() hold what was durable when it was made, the store and its history at
// the same point; the node goes on, and writes elsewhere. They may not be opened by this process:
// to close them would drop its locks.
class HeldFiles {
 public:
  // `busy` while there is another; `invalid_argument` where nothing is kept. The runtime must
  // outlive it.
  static Result<std::unique_ptr<HeldFiles>> begin(Runtime& runtime);
  ~HeldFiles();
  HeldFiles(const HeldFiles&) = delete;
  HeldFiles& operator=(const HeldFiles&) = delete;

  const std::vector<StoreFile>& files() const { return files_; }
  // `expired`, with the reason, when the files have changed since.
  Status check();

 private:
  explicit HeldFiles(Runtime& runtime) : runtime_(runtime) {}
  Runtime& runtime_;
  std::vector<StoreFile> files_;
  bool with_history_ = false;
};

}  // namespace rejoin::node
