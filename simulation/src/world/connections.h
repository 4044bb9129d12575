// The transport of the simulated hosts: authentication, and the route from a name to a process.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/core.h"
#include "network/network.h"
#include "wire/routes.h"
#include "world/member_changes.h"
#include "world/world.h"

namespace rejoin::simulation {

// Hears of every message that a host sends to a known node.
class SendObserver {
 public:
  virtual ~SendObserver() = default;
  virtual void sending(Host& from, NodeIndex to, const node::Send& send) = 0;
  virtual void unroutable(Host& from, NodeIndex to, const node::Send& send) = 0;  // it is dropped
};

// Each host has the routing table of the real transport. CURVE is not simulated: a connection
// simply has a key that the receiver accepts for the claimed name, or one that it does not.
//
// In an overlay, a connection opens a handshake's time after the core has dialled, and ends when
// the core hangs up. Static peers are connected when the run begins.
class Connections final : public Endpoints {
 public:
  Connections(World& world, const MemberChanges& members, SendObserver& observer, std::size_t hosts)
      : world_(world), members_(members), observer_(observer), hosts_(hosts) {}

  void send(Host& from, node::Send message);
  void dial(const Host& from, const node::Dial& dial);
  void process_ended(NodeIndex node);

  enum class Impostor { wrong_key, other_cluster };
  // A device that is not `victim` greets every listening node under the victim's name. `device`
  // identifies its process and its connections.
  void impersonate(NodeIndex victim, Impostor kind, std::uint64_t device);

  // Whether anything has happened between these two that justifies a `rejected` notice.
  bool may_reject(const Host& host, const std::string& peer) const;

  bool deliver(NodeIndex from, NodeIndex to, std::uint64_t connection, std::string bytes) override;
  bool is_listening(NodeIndex node) const override;
  bool considers_reachable(NodeIndex node, NodeIndex peer) const override;
  void lost_connection(NodeIndex node, NodeIndex peer) override;

 private:
  struct Dialled {
    std::uint64_t handshake = 0;  // identifies the one in progress; 0: none
    bool is_open = false;         // from then on, the Network simulates its resets
  };
  // An incoming connection has the index of its host as its id. Impostors have higher ids.
  struct Table {
    transport::Routes routes;
    std::unordered_map<NodeIndex, std::uint64_t> numbers;  // Network::connection() of each
    std::map<std::string, Dialled> dialled;                // by the peer's name
  };
  bool can_reach(const Host& from, const std::string& peer) const;
  bool has_connected(const Host& from, const std::string& peer) const;
  void shake_hands(const Host& from, const std::string& peer);
  std::optional<NodeIndex> route(Host& from, NodeIndex named, const node::Send& message);
  void note_refused_leaf(const Host& from, const node::Send& rejection);
  void check_rejection(NodeIndex from, const std::string& to);

  World& world_;
  const MemberChanges& members_;
  SendObserver& observer_;
  std::vector<Table> hosts_;
  std::set<std::pair<std::string, std::string>> may_reject_;  // two names, in order
  std::uint64_t handshakes_ = 0;
  bool is_impersonating_ = false;
  std::map<std::pair<NodeIndex, std::string>, Duration> rejected_at_;
};

}  // namespace rejoin::simulation
