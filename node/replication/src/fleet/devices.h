// The peers that are restricted to some spaces: a hub's devices, and a device's siblings. Checks
// what they send, and tracks which spaces each shares with this node (docs/internals/fleets.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "context.h"
#include "peers/peer.h"
#include "tables.h"

namespace rejoin::node {

class Devices : Part {
 public:
  struct Uses {
    Exchange& exchange;
    Holdings& holdings;
    Identities& identities;
    IdleLinks& idle;
    Log& log;
    Peers& peers;
    Registry& registry;
    Spaces& spaces;
    Visibility& visibility;
  };
  Devices(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // ---- Permissions ----

  bool is_device_name(const std::string& name) const;
  bool may_read(const Peer& peer, std::string_view space) const;
  bool may_write(const Peer& peer, std::string_view space) const;
  // Of any peer that may see the space: whether it is a device that may not write it.
  bool only_reads(const Peer& peer, std::string_view space) const {
    return peer.is_device && !may_write(peer, space);
  }
  bool may_create(const Peer& peer, std::string_view space) const;
  std::uint64_t space_bytes_max(const Peer& peer) const;
  // Returns false, and rejects the process, if it is revoked or cannot be a device.
  bool accepts(const Peer& peer, std::uint64_t process, const transport::Hello& hello);
  // Returns false, and records why, if the message exceeds a permission or a limit. A message that
  // only reads is checked when its space is looked up (Visibility::find_for).
  bool admits(const Peer& peer, const transport::Body& body);
  void deny(const Peer& peer, const std::string& what);

  // ---- Shared spaces ----

  // From the confirmation of its process until it leaves, a peer is in SpaceReplica::devices.
  void attach(const Peer& peer);
  void detach(const Peer& peer);
  const std::vector<SpaceReplica*>& spaces_of(const Peer& peer) const {
    return peers_[peer].spaces;
  }

  // ---- Status ----

  void note_introduction(const Peer& peer, const transport::Introduction& theirs);
  void note_connected(const Peer& peer, bool is_connected);
  std::size_t connected() const { return connected_; }
  void note_progress(const Peer& peer);
  DeviceStatus status_of(const Peer& peer, Now at) const;  // of one that is connected

 private:
  const Uses uses_;

  struct State {
    Permissions permissions;  // on a hub
    std::vector<SpaceReplica*> spaces;
    bool is_attached = false;
    bool is_connected = false;
    Micros synced_at{0};
    std::int64_t clock_error_millis = 0;
  };

  struct Size {
    std::uint64_t measured = 0;
    std::uint64_t admitted = 0;  // since then
    Micros measure_at{0};        // again, if nothing was admitted
  };

  void on_add(const Peer& peer) override;
  void on_open(const SpaceReplica& space) override;
  void on_close(const SpaceReplica& space) override;
  void share(const Peer& peer, SpaceReplica& space);
  bool admits_write(const Peer& peer, const std::string& space, std::uint64_t bytes);
  bool take_room(SpaceReplica& space, std::uint64_t bytes, std::uint64_t bytes_max);
  std::uint64_t lag_of(const Peer& peer) const;

  PerPeer<State> peers_;
  PerSpace<Size> sizes_{context_};
  std::size_t connected_ = 0;
};

}  // namespace rejoin::node
