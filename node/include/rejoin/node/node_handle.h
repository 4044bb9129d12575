// NodeHandle (rejoin/api/node_handle.h), with the types that all its functions return.
#pragma once

#include <memory>
#include <vector>

#include "rejoin/api/node_handle.h"
#include "rejoin/crdt/held_writes.h"
#include "rejoin/node/affinity.h"
#include "rejoin/node/core_counters.h"
#include "rejoin/node/member_status.h"
#include "rejoin/node/space.h"
#include "rejoin/node/store_file.h"
#include "rejoin/transport/transport.h"

namespace rejoin::node {

// While there is one, files() hold what was durable when it was made, the store and its history at
// the same point; the node goes on, and writes elsewhere. They may not be opened by this process:
// to close them would drop its locks.
class HeldFiles {
 public:
  ~HeldFiles();
  HeldFiles(const HeldFiles&) = delete;
  HeldFiles& operator=(const HeldFiles&) = delete;

  const std::vector<StoreFile>& files() const { return files_; }
  // `expired`, with the reason, when the files have changed since.
  Status check();

 private:
  friend class NodeHandle;
  explicit HeldFiles(RuntimePointer runtime) : runtime_(std::move(runtime)) {}
  RuntimePointer runtime_;
  std::vector<StoreFile> files_;
  bool with_history_ = false;
};

}  // namespace rejoin::node
