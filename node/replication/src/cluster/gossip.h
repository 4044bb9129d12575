// Spreads the members' liveness (members/liveness.h) along the overlay.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "peers/sender.h"

namespace rejoin::node {

class Gossip : Part {
 public:
  Gossip(Context& context, MemberList& members, PeerTable& peers, Sender& sender)
      : Part(context), members_(members), peers_(peers), sender_(sender) {}

  void suspect(const std::string& member);
  // Suspects members that fail to answer, in case no neighbour is left to notice their failure.
  void suspect_unwatched(const std::vector<std::string>& members);
  // Declares the members dead that have not refuted a suspicion in time.
  void confirm_suspicions();
  void on_rumours(const Peer& peer, const transport::Rumours& message);

  void send_news();
  void send_all(const Peer& peer);  // when the hashes differ, because a rumour was lost

 private:
  void spread(const std::optional<Rumour>& rumour, const Peer* from = nullptr);
  void send(const Peer& peer, const std::vector<Rumour>& rumours);

  MemberList& members_;
  PeerTable& peers_;
  Sender& sender_;
  std::vector<std::pair<Rumour, const Peer*>> news_;  // unsent, each with its source
  std::map<std::string, Micros> spared_until_;        // by suspect_unwatched()
};

}  // namespace rejoin::node
