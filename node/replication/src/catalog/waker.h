// Loads dormant spaces back into memory.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "catalog/driver.h"

namespace rejoin::node {

class Waker : Part {
 public:
  struct Uses {
    Catalog& catalog;
    DormantIndex& dormant;
    Driver& driver;
    PeerTable& peers;
  };
  Waker(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Wakes the space if it is dormant, and notes its use. Null if it is not open.
  Result<OpenSpace*> find(const std::string& name);
  // The same for the host, which may write next: asks the peers whose copy is unknown at once.
  Result<OpenSpace*> find_for_host(const std::string& name);
  Result<OpenSpace*> wake(const DormantRow& row);
  // Wakes the spaces that a device may read. They stay awake while it is attached.
  void wake_shared(const Peer& device);
  Status wake_matching(const std::string& pattern);

  std::vector<std::string> take() { return std::exchange(woken_, {}); }

 private:
  Result<StoredSpace> load(const DormantRow& row) const;
  void resume(Step& step, StoredSpace& stored, const DormantRow& row);

  const Uses uses_;
  std::vector<std::string> woken_;
};

}  // namespace rejoin::node
