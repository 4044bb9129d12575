// What the nodes of a fleet write, and what must have become of each write in the end.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "fleet/deadlines.h"
#include "hosts/host.h"
#include "rejoin/crdt/document.h"
#include "rejoin/simulation/cluster.h"
#include "rejoin/simulation/random.h"

namespace rejoin::simulation {

// Every checked write has a label of its own. Unless its disk was lost, it must be in the final
// state or among the held writes, once; and a label that was removed must not be there.
class ShopWrites {
 public:
  explicit ShopWrites(Deadlines& deadlines) : deadlines_(deadlines) {}

  // These return the outcome of the transaction.
  Status write(Host& host, const std::string& space, Duration ttl, Random& random);
  Status add_expiring(Host& host, const std::string& space, Duration ttl);
  // Requests the erasure of a session. No node may keep its secret, not even in a held write.
  Status erase(Host& host, const std::string& space, Random& random);
  std::uint64_t erasures() const { return erasures_; }

  // Call it before the process ends.
  void note_crash(const Host& host);
  // `survives` tells whether a running node has stored a write, and can pass it on.
  using Survives = std::function<bool(const std::string& space, const Dot&)>;
  void note_disk_loss(NodeIndex node, bool has_lost_hub, const Survives& survives);
  // Finds the entries that all hubs have removed, while `cut_off_since` shows that the devices
  // which renewed them have had no uplink. Those renewals must be held, and not merged.
  void note_collected(const std::string& space, const std::vector<const Host*>& hubs,
                      const std::function<Duration(NodeIndex)>& cut_off_since);
  void set_time(Duration now) { now_ = now; }

  // Describes the first difference from the expected final state; empty if there is none.
  std::string wrong_state(const std::string& space, const Document& document) const;

 private:
  enum class Kind { other, order, queued, removal, sale, session, renewal, erasure };
  enum class Fate { pending, durable, doubtful };
  struct Write {
    Kind kind = Kind::other;
    std::string label = {};
    std::string session = {};  // of a renewal
    NodeIndex node = 0;
    Dot dot = {};
    Duration at{0};
    Fate fate = Fate::pending;
    bool is_orphaned = false;   // its writer's disk was lost
    bool is_collected = false;  // of a session
  };
  using Writes = std::vector<Write>;

  std::string next_label() { return 'w' + std::to_string(++labels_) + '.'; }
  static Status write_order(MapRef root, Write& write, Random& random);
  static Status write_queue(MapRef root, Write& write, Random& random);
  static Status write_session(Transaction& transaction, Write& write, Duration ttl, Random& random);
  static Status write_unchecked(MapRef root, Random& random);
  static std::string wrong_entry(const Writes& writes, const Write& write, std::size_t shown);
  static std::string wrong_session(const Writes& writes, const Write& write,
                                   const Document& document);

  Deadlines& deadlines_;
  std::map<std::string, Writes> spaces_;
  std::uint64_t labels_ = 0;
  std::uint64_t erasures_ = 0;
  Duration now_{0};
};

}  // namespace rejoin::simulation
