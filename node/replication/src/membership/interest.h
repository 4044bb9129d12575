// Spaces that peers have and this node has not: which of them it carries from then on, and who has
// the others. And who else has those that some neighbour lacks.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tables.h"

namespace rejoin::node {

class Interest : Part {
 public:
  struct Uses {
    Devices& devices;
    Holdings& holdings;
    Membership& membership;
    Neighbours& neighbours;
    Peers& peers;
    Sender& sender;
    Spaces& spaces;
    Visibility& visibility;
  };
  Interest(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // ---- Spaces that are not open here ----
  // The peer has one. Gives it, open, where it is to be carried.
  SpaceReplica* carry(const Peer& peer, const std::string& space);
  // The same; where it is not carried, the peer is told that it is not here.
  void tell_absent(const Peer& peer, const std::string& space);
  void note_absent(const Peer& peer, const std::string& space) {
    peers_[peer].elsewhere.erase(space);
  }
  void carry_what_members_have();
  std::map<std::string, std::vector<std::string>> carriers() const;

  // ---- Rare ones: where not all talk with all ----
  // A neighbour lacks it. So others who have it may be no neighbours: all are told who has it.
  void note_rare(const SpaceReplica& space);
  void review_rare_spaces();
  std::vector<std::string> rare_spaces() const;  // that others are told of
  // A neighbour to part with for one that has a rare space in common with this node; null for
  // others, and where all have.
  const Peer* spared_for_carrier(const Peer& asking);
  // One of these members, where too few neighbours have a space that is here and it has.
  std::optional<std::string> draw_carrier(const std::vector<std::string>& free);

 private:
  const Uses uses_;

  void on_close(const SpaceReplica& space) override;
  void on_reset(const Peer& peer) override { peers_[peer].elsewhere.clear(); }

  struct State {
    std::set<std::string> elsewhere;  // spaces that it has, and that are not open here
  };
  // One that is here, and that some neighbour lacks.
  struct Rare {
    Micros since;
    Micros until;       // when that was last found so
    bool told = false;  // others are: it is not just that the neighbour has yet to open it
  };
  // Opens a space that a member has, where a pattern asks for it; null otherwise.
  SpaceReplica* open_wanted(const std::string& space, const std::string& member);
  bool says_it_has(const std::string& member, std::string_view space) const;
  bool shares_rare_space(const std::string& member) const;

  PerPeer<State> peers_;
  std::map<std::string, Rare> rare_;
};

}  // namespace rejoin::node
