// The spaces, peers and store of a running node.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/node/affinity.h"
#include "rejoin/node/space.h"
#include "rejoin/node/sqlite_storage.h"
#include "rejoin/transport/transport.h"

namespace rejoin::node {

// How writing to the store goes. All zero without one.
struct StorageStatus {
  std::string error;                      // Node::storage_error
  std::uint64_t commits = 0;              // group commits that are durable
  std::uint64_t bytes = 0;                // of their records
  std::chrono::microseconds writing{0};   // spent on them and on failed ones
  std::chrono::microseconds unwritten{};  // how long the oldest one that is not durable waits
  std::uint64_t file_bytes = 0;           // the database and the commits since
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
  explicit HeldFiles(std::shared_ptr<Runtime> runtime) : runtime_(std::move(runtime)) {}
  std::shared_ptr<Runtime> runtime_;
  std::vector<StoreFile> files_;
  bool with_history_ = false;
};

// Everything that a Node does except starting, serving clients and stopping. A cheap, thread-safe
// handle that can be copied from a Node and may outlive it, like a Space.
class NodeHandle {
 public:
  // Returns `not_found` unless the space is open.
  Result<Space> space(const std::string& name) const;
  std::map<std::string, SpaceOptions> spaces() const;
  Result<Space> open_space(const std::string& name, SpaceOptions options = {});

  // ---- The lifecycle of a space (docs/how-to/spaces.md) ----

  // Frees the cached cells of a durable space after its next checkpoint. It stays replicated, and
  // is loaded again when it is used.
  Status close_space(const std::string& name);
  // Removes this node's copy and its history, once the connected peer `peer` has confirmed that it
  // stores all of the space. Writes fail with `busy` meanwhile. After a `timeout` the copy stays.
  // The space cannot be opened again before a restart.
  Status drop_space(const std::string& name, const std::string& peer,
                    std::chrono::milliseconds timeout);
  // Deletes the space and its history on all members, and waits until that is durable here. Absent
  // members follow when they return. The name can never be used again. `unsupported_version` names
  // a member that must be upgraded first.
  Status delete_space(const std::string& name, std::chrono::milliseconds timeout,
                      const std::string& author = "");
  // Replaces the stored cells by a copy from the connected peer `peer`, and keeps the writes that
  // it lacks. After a `timeout` the repair continues.
  Status repair_space(const std::string& name, const std::string& peer,
                      std::chrono::milliseconds timeout);

  std::string listen_endpoint() const;
  // Dials a peer, which becomes one of ours if it was not; or dials it at another endpoint from now
  // on.
  Status connect(const std::string& peer, const std::string& endpoint);
  // Everybody in the cluster, by name, and what is believed of them.
  std::vector<MemberStatus> all_members() const;
  std::vector<MemberStatus> members() const;  // the same with an overlay; empty without
  // Takes a member out, for good or until it comes back and enters itself again. `not_found` when
  // it is none. Of this node itself, before it stops for good: nobody waits for it then, or mourns
  // it. Without an overlay `invalid_argument` when it is none, or one of NodeOptions::peers.
  Status remove_member(const std::string& member, const std::string& author = "");
  // Where this session is best worked on, best first (rejoin/node/affinity.h): of the members that
  // can be dialled and are alive as far as is known here, or, without an overlay, of this node and
  // the peers that are heard; those of `region`, at first this node's own, before all others. Empty
  // where there is none: at a leaf that is cut off. If the link to the best one is idle, that one
  // is asked first: a round trip, or `peer_timeout` where it has vanished.
  std::vector<AffinityCandidate> nodes_for(
      std::string_view session, const std::optional<std::string>& region = std::nullopt) const;
  // Merges this cluster with that of a peer which health() reports as refused, because the two have
  // grown apart under one name.
  Status merge_cluster(const std::string& peer, const std::string& author = "");

  // ---- Devices (docs/how-to/fleets.md) ----

  std::vector<DeviceStatus> devices() const;  // by name; empty without device rules
  // Returns a token for enrol() (rejoin/node/enrolment.h), which this node accepts once. Both
  // return when the change is durable here; `invalid_argument` unless a rule matches the name.
  Result<std::string> invite_device(const std::string& name, std::chrono::milliseconds valid_for,
                                    const std::string& author = "");
  // All hubs end the device's connections, and refuse it until it is enrolled again.
  Status revoke_device(const std::string& name, const std::string& author = "");

  // Cuts or restores the link to a peer, both ways, for tests and demonstrations.
  void set_link(const std::string& peer, bool up);

  const std::string& name() const;
  const std::string& directory() const;
  const std::string& admin_socket() const;  // its path; empty: none
  std::vector<SpaceStatus> status() const;
  CoreCounters counters() const;
  transport::TrafficCounters traffic() const;
  // Where a corrupt store was moved at open; empty when none was.
  std::string set_aside_store() const;
  // Why the store refused the last write; empty while it takes them. Commits go on in memory then,
  // the writes are tried again, and receipts wait.
  std::string storage_error() const;
  // Why it is not healthy, a sentence for each reason: the store refuses writes, its state differed
  // from a peer's, no peer is heard, keys do not fit, writes wait for long
  // (docs/how-to/operating.md). Empty: it is. How long a peer has been behind counts from when
  // this, or metrics(), was first asked.
  std::vector<std::string> health() const;
  // Whether its network thread gets the node's lock and answers within that time: for watchdogs.
  // Not from a transaction, a read or a watch callback.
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
  explicit NodeHandle(std::shared_ptr<Runtime> runtime) : runtime_(std::move(runtime)) {}

  std::shared_ptr<Runtime> runtime_;
};

}  // namespace rejoin::node
