// The spaces that are awake on this node, the summary of their digests, and which devices share
// them. dormant_index.h has the others.
#pragma once

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "catalog/byte_ledger.h"
#include "catalog/dormant_index.h"
#include "catalog/loan.h"
#include "catalog/parted_devices.h"
#include "peers/peer_table.h"
#include "replica/replica.h"

namespace rejoin::node {

// A replica, and its entries in the node's indexes.
struct OpenSpace {
  Replica replica;

  StateHash summary_part = {};
  bool is_summary_stale = false;
  ByteLedger::Entry log = {};
  ByteLedger::Entry recent = {};

  std::unique_ptr<Loan> loan = {};  // leases.h

  // agenda.h
  Micros timer = never;
  std::optional<WallTime> expiry = {};
  bool awaits_flush = false;
  bool awaits_batch = false;
  bool has_changed = false;
  bool has_progressed = false;

  // idle_memory.h
  struct Packing {
    std::size_t parts_due = 0;      // of the document, to be examined
    std::size_t cells = 0;          // when these became due
    std::size_t cells_at_rest = 0;  // when it last stopped growing, or fewer since
    std::size_t quick_passes = 0;   // since then
  } packing = {};

  // dormancy.h
  struct Use {
    std::atomic<bool> is_recent = true;
    const SpacePin pin = std::make_shared<char>();
    Micros pinned_since = never;
    Micros changed_at{0};
    std::optional<std::uint64_t> wake_by_millis;
  } use = {};
  void note_use() { use.is_recent.store(true, std::memory_order_relaxed); }
  // Whether it has a mark or a row once the store has a catalog.
  bool is_cataloged() const { return replica.durable && replica.kind == Replica::Kind::user; }
};

class Catalog : Part {
 public:
  using ByName = std::map<std::string_view, OpenSpace*, std::less<>>;
  using ByPosition = std::multimap<std::uint64_t, OpenSpace*>;

  Catalog(Context& context, DormantIndex& dormant, PeerTable& peers)
      : Part(context), dormant_(dormant), peers_(peers) {}

  // ---- Lookup ----
  const std::vector<std::unique_ptr<OpenSpace>>& all() const {
    return all_;
  }  // in the order of opening
  const ByName& by_name() const { return by_name_; }
  auto in(const SpaceRange& range) const {
    return std::ranges::subrange(by_position_.lower_bound(range.first),
                                 by_position_.upper_bound(range.last()));
  }
  // Also true of a dormant space, and if the catalog cannot be read.
  bool has(const std::string& name) const;
  OpenSpace* find(std::string_view name) const;
  OpenSpace* find(SpaceId id) const;  // null once it is removed or dormant
  // Null also if the peer may not read it.
  OpenSpace* find_for(const Peer& peer, std::string_view name) const;
  OpenSpace* member_list() const { return member_list_; }
  // All spaces for a trusted peer, and otherwise those that it shares.
  std::vector<OpenSpace*> spaces_of(const Peer& peer) const;
  std::optional<Value> local_value(std::string_view map,
                                   std::string_view name) const;  // in local_space

  // ---- Names ----
  static Status check_name(const std::string& name);
  bool is_deleted(const std::string& name) const;
  bool was_removed(const std::string& name) const { return removed_.contains(name); }
  Status check_available(const std::string& name) const;

  // ---- Changes; driver.h makes them ----
  OpenSpace& add(std::string name, bool durable, Document document);
  OpenSpace& add_woken(std::string name, Document document);
  void remove(OpenSpace& space);
  void note_removed(const std::string& name) { removed_.insert(name); }
  // Only for a space that no connected peer shares with this process.
  void allow_reopening(const std::string& name) { removed_.erase(name); }
  Document suspend(OpenSpace& space);
  // From the confirmation of its process until it leaves, an untrusted peer is in Replica::devices.
  void attach(const Peer& device);
  void detach(const Peer& device);
  void note_parting(const Peer& device);  // while its progress is still known
  PartedDevices parted;

  // ---- The summary: the sum of a hash of each space's name, digest and state ----
  // Returns false if it was stale already.
  bool invalidate_summary(OpenSpace& space);
  const StateHash& summary();  // also updates each OpenSpace::summary_part

  ByteLedger logs;    // since each space's checkpoint, by the age of the first record
  ByteLedger recent;  // events in memory, by the time of the last write
  // The awake spaces that can become dormant, by the time at which dormancy.h last examined them.
  struct Resident {
    SpaceId space = 0;
    Micros since{0};
  };
  std::deque<Resident> residents;

 private:
  OpenSpace& insert(std::string name, bool durable, Document document);
  void erase(OpenSpace& space);
  void share(const Peer& device, OpenSpace& space);

  DormantIndex& dormant_;
  PeerTable& peers_;
  std::vector<std::unique_ptr<OpenSpace>> all_;  // sorted by id
  ByName by_name_;
  ByPosition by_position_;
  OpenSpace* member_list_ = nullptr;
  std::set<std::string> removed_;
  SpaceId next_id_ = 0;
  StateHash summary_;
  std::vector<SpaceId> stale_;
};

}  // namespace rejoin::node
