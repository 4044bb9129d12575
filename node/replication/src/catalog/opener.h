// Creates and loads spaces, also those that peers offer and CoreOptions::carried asks for.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "catalog/waker.h"

namespace rejoin::node {

// In local_space: for each space of a leaf, when it last agreed with a hub.
inline constexpr std::string_view sync_times_map = "synced";

class Opener : Part {
 public:
  struct Uses {
    Catalog& catalog;
    Driver& driver;
    PeerTable& peers;
    Sender& sender;
    Waker& waker;
  };
  Opener(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // A new space, or one that is open with the same durability.
  Result<OpenSpace*> open(const std::string& name, const SpaceOptions& wanted);
  Result<OpenSpace*> load(StoredSpace& stored);
  void restore_sync_times();  // of the spaces of a leaf that have none
  // Writes to local_space. It becomes durable with or after everything that was written before.
  Status write_local(const commits::Write& write);
  Status set_local(std::string_view map, std::string_view name, const Value& value);

  // ---- Spaces that are not open here, or that the peer may not read ----
  // The peer has the space. Returns it if that opened it.
  OpenSpace* on_offer(const Peer& peer, const std::string& name);
  // The same, and otherwise tells the peer that the space is not here.
  OpenSpace* decline_unless_carried(const Peer& peer, const std::string& name);
  // Opens a space that a member has, if a pattern asks for it.
  OpenSpace* carry(const std::string& name, const std::string& member);
  std::map<std::string, std::vector<std::string>> offers() const;  // Core::spaces_elsewhere()

 private:
  OpenSpace& add(std::string name, bool durable, Document document);
  void restore_sync_time(OpenSpace& space);
  bool may_offer(const Peer& peer, const std::string& name) const;

  const Uses uses_;
};

}  // namespace rejoin::node
