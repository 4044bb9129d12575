// The spaces that are open on this node, the summary of their digests, and which devices share
// them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "catalog/byte_ledger.h"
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
};

class Catalog : Part {
 public:
  using ByName = std::map<std::string_view, OpenSpace*, std::less<>>;

  Catalog(Context& context, PeerTable& peers) : Part(context), peers_(peers) {}

  // ---- Lookup ----
  const std::vector<std::unique_ptr<OpenSpace>>& all() const {
    return all_;
  }  // in the order of opening
  const ByName& by_name() const { return by_name_; }
  OpenSpace* find(std::string_view name) const;
  OpenSpace* find(SpaceId id) const;  // null once it is removed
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
  void remove(OpenSpace& space);
  // From the confirmation of its process until it leaves, an untrusted peer is in Replica::devices.
  void attach(const Peer& device);
  void detach(const Peer& device);

  // ---- The summary: the sum of a hash of each space's name, digest and state ----
  // Returns false if it was stale already.
  bool invalidate_summary(OpenSpace& space);
  const StateHash& summary();  // also updates each OpenSpace::summary_part

  ByteLedger logs;    // since each space's checkpoint, by the age of the first record
  ByteLedger recent;  // events in memory, by the time of the last write

 private:
  void share(const Peer& device, OpenSpace& space);

  PeerTable& peers_;
  std::vector<std::unique_ptr<OpenSpace>> all_;  // sorted by id
  ByName by_name_;
  OpenSpace* member_list_ = nullptr;
  std::set<std::string> removed_;
  SpaceId next_id_ = 0;
  StateHash summary_;
  std::vector<SpaceId> stale_;
};

}  // namespace rejoin::node
