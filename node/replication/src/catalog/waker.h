// Loads dormant spaces back into memory.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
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

  // ---- Waking without waiting for the disk ----
  // Returns true if the host reads the space first. Otherwise the caller must wake it itself.
  bool wakes_later(const DormantRow& row);
  // The same, and keeps the message that the space is needed for.
  bool wakes_later(const DormantRow& row, const Peer& from, transport::Body& body,
                   std::size_t bytes);
  std::optional<Load> begin_for_host(const std::string& name);
  void take_loads(std::vector<Load>& loads);
  std::vector<DeferredMessage> loaded(const Load& load);  // returns the messages that were kept

  std::vector<std::string> take() { return std::exchange(woken_, {}); }

 private:
  // What the host's thread has read.
  struct Reading {
    std::shared_ptr<CellCache> cache;
    CellCache before;
    std::optional<StoredSpace> stored = {};
  };
  struct Waking {
    std::uint64_t row_number = 0;
    std::shared_ptr<Reading> reading;
    bool is_for_host = false;
    std::vector<DeferredMessage> messages = {};
    std::size_t message_bytes = 0;
  };

  Load begin(const DormantRow& row, bool is_for_host);
  bool wake_with(const DormantRow& row, const Waking& waking);
  void ask_peers(OpenSpace& space);
  Result<StoredSpace> load(const DormantRow& row) const;
  OpenSpace& add(const DormantRow& row, StoredSpace& stored);
  void resume(Step& step, StoredSpace& stored, const DormantRow& row);

  const Uses uses_;
  std::vector<std::string> woken_;
  std::map<std::uint64_t, Waking> waking_;        // by ticket
  std::map<std::string, std::uint64_t> tickets_;  // of the loads that the core has asked for
  std::vector<Load> requested_;
  std::size_t message_bytes_ = 0;
  std::set<std::string> unreadable_;  // their next wake waits, and so reports the error
};

}  // namespace rejoin::node
