// The spaces, peers and store of a running node.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/api/space.h"
#include "rejoin/api/space_options.h"
#include "rejoin/node/affinity.h"
#include "rejoin/node/devices.h"

namespace rejoin {
struct HeldWrite;
}

namespace rejoin::transport {
struct TrafficCounters;
}

namespace rejoin::node {

// Include rejoin/rejoin.h to call the functions that return these.
class HeldFiles;
struct CoreCounters;
struct MemberStatus;

// The progress of writes to the store. All fields are zero for a node without one.
struct StorageStatus {
  std::string error;                      // Node::storage_error
  std::uint64_t commits = 0;              // group commits that are durable
  std::uint64_t bytes = 0;                // of their records
  std::chrono::microseconds writing{0};   // spent on them and on failed ones
  std::chrono::microseconds unwritten{};  // how long the oldest one that is not durable waits
  std::uint64_t file_bytes = 0;           // the database and the commits since
};

// The open spaces of a node, as in NodeHandle::spaces().
struct SpaceCounts {
  std::size_t awake = 0;
  std::size_t dormant = 0;
};

// The fields of the `status` command with the same names (docs/reference/commands.md).
struct NetworkStatus {
  std::vector<std::string> wrong_clocks;
  std::vector<std::string> repaired_clocks;
  std::vector<std::string> links_down;
  std::string keys_unchecked;
  std::vector<std::string> refused;
  std::map<std::string, std::vector<std::string>> spaces_elsewhere;
};

struct MemberChange {
  std::uint64_t time_ms = 0;
  std::string name;
  const char* what = "";  // as in the `members` command
};

// Everything that a Node does except starting, serving clients and stopping. A cheap, thread-safe
// handle that can be copied from a Node and may outlive it, like a Space.
class NodeHandle {
 public:
  // Returns `not_found` unless the space is open.
  Result<Space> space(const std::string& name) const;
  // Returns all open spaces. Like the next three functions, it wakes none.
  std::map<std::string, SpaceOptions> spaces() const;
  // The first `count` of them whose names are greater than `after`, in byte order.
  Result<std::map<std::string, SpaceOptions>> spaces_after(const std::string& after,
                                                           std::size_t count) const;
  std::map<std::string, SpaceOptions> awake_spaces() const;  // these include the ephemeral ones
  SpaceCounts space_counts() const;
  // Opens a space, and creates it if it is new. Returns `invalid_argument` for a bad name, for a
  // durable space on a node without a directory, and if the space is open with other options.
  Result<Space> open_space(const std::string& name, SpaceOptions options = {});

  // ---- The lifecycle of a space (docs/how-to/spaces.md) ----

  // Frees the cached cells of a durable space after its next checkpoint. It stays replicated, and
  // is loaded again when it is used.
  Status close_space(const std::string& name);
  // Removes this node's copy and its history, once the connected peer `peer` has confirmed that it
  // stores all writes, events and attachments of the space. Writes fail with `busy` meanwhile.
  // After a `timeout` the copy stays. The space cannot be opened again before a restart. `discard`
  // gives up the history and attachments that the peer lacks, and data that no peer can take.
  Status drop_space(const std::string& name, const std::string& peer,
                    std::chrono::milliseconds timeout, bool discard = false);
  // Deletes the space and its history on all members, and waits until that is durable here. Absent
  // members follow when they return. The name can never be used again.
  Status delete_space(const std::string& name, std::chrono::milliseconds timeout,
                      const std::string& author = "");
  // Replaces the stored cells by a copy from the connected peer `peer`, and keeps the writes that
  // it lacks. After a `timeout` the repair continues.
  Status repair_space(const std::string& name, const std::string& peer,
                      std::chrono::milliseconds timeout);

  // ---- Peers and members ----

  // Returns the endpoint at which peers connect, with the port that was picked.
  std::string listen_endpoint() const;
  // Adds a peer or changes its endpoint, and connects to it in the background.
  Status connect(const std::string& peer, const std::string& endpoint);
  // Returns the members of the cluster and their liveness, by name.
  std::vector<MemberStatus> all_members() const;
  std::vector<MemberStatus> members() const;  // the same with an overlay; empty without
  // Removes a member, and all members refuse its name until admit_member(). Remove this node itself
  // before it stops for good, so that the others do not wait for it; it may then join again.
  // Returns `not_found` for an unknown name. Without an overlay that is `invalid_argument`, as is a
  // name in NodeOptions::peers. Both return when the change is durable here.
  Status remove_member(const std::string& member, const std::string& author = "");
  // Lets a removed member join again. Returns `not_found` if the name is not refused.
  Status admit_member(const std::string& member, const std::string& author = "");
  // Ranks the reachable nodes for a session, best first (rejoin/node/affinity.h). Those in
  // `region`, by default this node's, come first. Leaves are omitted, so the list is empty on a
  // leaf that is offline. If the link to the best node is idle, this blocks for a round trip, or
  // for `peer_timeout` if that node is gone.
  std::vector<AffinityCandidate> nodes_for(
      std::string_view session, const std::optional<std::string>& region = std::nullopt) const;
  // Merges this cluster with that of a peer which health() reports as refused, because the two have
  // grown apart under one name.
  Status merge_cluster(const std::string& peer, const std::string& author = "");

  // ---- Devices (docs/how-to/fleets.md) ----

  std::vector<DeviceStatus> devices() const;  // by name; empty without device rules
  KnownHubs hubs() const;                     // that this device uses; empty on other nodes
  // Returns a token for enrol() (rejoin/node/enrolment.h), which this node accepts once. Both
  // return when the change is durable here; `invalid_argument` unless a rule matches the name.
  Result<std::string> invite_device(const std::string& name, std::chrono::milliseconds valid_for,
                                    const std::string& author = "");
  // All hubs end the device's connections, and refuse it until it is enrolled again.
  Status revoke_device(const std::string& name, const std::string& author = "");
  // The same, and devices() omits it until it is invited again.
  Status remove_device(const std::string& name, const std::string& author = "");
  // Like invite_device(), but the device gets the spaces that the rules give to the name `alias`.
  Result<std::string> invite_device_as(const std::string& name, const std::string& alias,
                                       std::chrono::milliseconds valid_for,
                                       const std::string& author = "");

  // After a restore from a backup: a hub admits devices again. Any other node, and a hub with
  // `releases_rights`, uses its escrow rights without waiting for the nodes that have not answered.
  Status confirm_restore(bool releases_rights = false);
  // On a device: the values of a read-only space that a repair has replaced. No other node has
  // them.
  std::vector<HeldWrite> local_held_writes(const std::string& space) const;
  Status discard_local_held_write(const std::string& space, const std::string& id);

  // ---- Monitoring ----

  // Disables or restores the link to a peer in both directions, for tests and demonstrations.
  void set_link(const std::string& peer, bool up);

  const std::string& name() const;
  const std::string& directory() const;     // an absolute path; empty without a store
  const std::string& admin_socket() const;  // its path; empty: none
  std::vector<SpaceStatus> status() const;  // of all spaces
  // One page of it, as in spaces_after().
  Result<std::vector<SpaceStatus>> status_after(const std::string& after, std::size_t count) const;
  CoreCounters counters() const;
  transport::TrafficCounters traffic() const;
  // Returns where a damaged store was quarantined at startup, or an empty string.
  std::string set_aside_store() const;
  // Returns why writes to the store are failing, or an empty string. Meanwhile commits continue in
  // memory, the writes are retried, and receipts wait.
  std::string storage_error() const;
  // Returns a sentence for each failing health check (docs/how-to/operating.md), or nothing if the
  // node is healthy. A peer's lag is timed from the first call of this or metrics() that sees it.
  std::vector<std::string> health() const;
  // For watchdogs: whether the network thread answers in time, and no space stays locked so long.
  bool responds(std::chrono::milliseconds within) const;

  // Problems of other nodes, and recent problems that are over.
  std::vector<std::string> health_remarks() const;
  // Whether the node can serve reads and writes. A partition does not change that.
  bool is_ready() const;
  // The metrics of Node::metrics(), except those of the servers.
  std::string metrics() const;
  StorageStatus storage_status() const;
  NetworkStatus network_status() const;
  std::vector<MemberChange> member_changes() const;  // the last 100, newest first
  // For backups. `busy` while the files are already held, `invalid_argument` without a directory.
  Result<std::unique_ptr<HeldFiles>> hold_files() const;

 private:
  friend class Node;
  friend class Runtime;
  explicit NodeHandle(RuntimePointer runtime) : runtime_(std::move(runtime)) {}

  RuntimePointer runtime_;
};

}  // namespace rejoin::node
