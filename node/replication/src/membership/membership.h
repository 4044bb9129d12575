// Who belongs to the cluster, and what is believed of who is alive.
//
// That is replicated state like any other (members_space), which each node writes its own entry to.
// Nobody is given data without being in it: an overlay waits for a newcomer's entry, and other
// nodes enter whom they hear, which may be of a release that knows no such space.
#pragma once

#include <boost/container/flat_map.hpp>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "membership/liveness.h"
#include "tables.h"

namespace rejoin::node {

class Membership : Part {
 public:
  struct Uses {
    Absences& absences;
    Census& census;
    Collection& collection;
    Commits& commits;
    Exchange& exchange;
    Holdings& holdings;
    Interest& interest;
    Neighbours& neighbours;
    OwnIds& own_ids;
    Peers& peers;
    Retirement& retirement;
    Sender& sender;
    Spaces& spaces;
    Succession& succession;
    Timekeeper& timekeeper;
  };
  Membership(Context& context, const Uses& uses)
      : Part(context),
        uses_(uses),
        is_listed_(!has_overlay() && !context.options.members.empty()),
        liveness_(context.options.name),
        due_(has_overlay() ? Micros{0} : never) {}

  bool has_overlay() const { return options().overlay.has_value(); }
  bool is_listed() const { return is_listed_; }
  // Who is waited for: the members; until one was met, the peers.
  const std::vector<std::string>& names() const {
    const bool is_first_of_overlay = has_overlay() && !options().members.empty();
    return is_listed_ || options().members.size() > 1 || is_first_of_overlay ? options().members
                                                                             : options().peers;
  }
  // Who is asked after a start whether it holds more of this node's writes.
  const std::vector<std::string>& witnesses() const {
    return is_listed_ || (has_overlay() && options().members.size() > 1) ? options().members
                                                                         : options().peers;
  }
  // Until then there may be members that hold data, and have not shown yet.
  Micros complete_from() const { return complete_from_; }
  // Nobody's report will ever tell anything.
  bool is_alone() const;
  // Everybody talks with everybody, or with whom options.peers says.
  bool has_full_mesh() const { return !has_overlay() || members_.size() <= mesh_members_max; }
  // Whether both ends are members, as far as is known here.
  bool is_member(const Peer& peer) const { return !has_overlay() || peers_[peer].is_member; }
  bool is_member(const std::string& name) const;
  // By name: a MemberEntry.
  using Entries = boost::container::flat_map<std::string, std::string, std::less<>>;
  const Entries& entries() const { return members_; }
  // The other members that have not announced a capability of MemberEntry. O(members).
  std::set<std::string> lacking(std::string_view capability) const;
  bool is_leaving() const { return leaving_; }
  // Marks this node's entry (MemberEntry::stop_mark). Returns whether that has been written.
  bool announce_stop();
  bool is_stopping() const { return stopping_; }
  // For how long the hubs among the members wait for their devices; 0 if there is no hub.
  Micros device_patience() const { return device_patience_; }

  void greet(const Peer& peer);  // it is heard, and was not
  Status recall(const std::vector<std::string>& members);
  // members_space has changed, or what this node says of itself.
  void changed();
  void look_again(Micros delay) { due_ = std::min(due_, now() + delay); }
  void enter_anew() { stale_ = true; }
  void tick();
  Micros deadline() const { return due_; }
  Status remove(const std::string& member, const std::string& author);

  // ---- Who is alive ----
  std::uint64_t beliefs() const { return has_overlay() ? liveness_.hash() : 0; }
  Life life_of(const std::string& member) const { return liveness_.of(member); }
  std::vector<std::string> missed() const { return liveness_.missed(); }
  Micros missed_since(const std::string& member) const { return liveness_.since(member); }
  void suspect(const std::string& member);
  // Suspects members that fail to answer, in case no neighbour is left to notice their failure.
  void suspect_unwatched(const std::vector<std::string>& members);
  void on_rumours(const Peer& peer, const transport::Rumours& message);
  void tell_news();
  // Everything, when beliefs differ: some rumour was lost.
  void tell_beliefs(const Peer& peer);

 private:
  const Uses uses_;

  void on_open(const SpaceReplica& space) override {
    if (space.name == members_space) look_again(Micros{0});
  }
  void on_add(const Peer& peer) override;

  struct State {
    bool is_member = false;
    std::uint64_t beliefs_told = 0;  // hash of those that were sent to it last
    Micros told_at{-1};
  };
  // Whether this is the first running non-leaf member, which does what one node does for all.
  bool is_first_running() const;
  void read_members();
  void read_patience(const MapView& root);
  bool enter(const std::string& name, const std::string& entry);
  void enter_self();
  bool is_name_contested(std::string_view entry);
  void take_up(std::vector<std::string> names);
  void remove_the_dead();
  void remove_the_stopped();
  void tell_members_apart();
  void spread(const std::optional<Rumour>& rumour, std::uint32_t from);

  const bool is_listed_;  // the options say who is waited for
  PerPeer<State> peers_;
  std::set<std::string> heard_;  // and not entered yet
  Entries members_;
  Liveness liveness_;
  std::vector<std::pair<Rumour, std::uint32_t>> news_;  // not told yet, and the slot it came from
  bool stale_ = true;                                   // the space has changed since it was read
  bool leaving_ = false;
  bool stopping_ = false;
  int overwritten_ = 0;             // how often this node's entry named another endpoint
  std::int64_t patient_until_ = 0;  // by the wall clock, as it was read last
  Micros complete_from_{0};
  Micros device_patience_ = options().devices.empty() ? Micros{0} : options().member_away_after;
  Micros outnumbered_at_{0};  // when last no more than half were believed alive
  Micros due_;                // when to look after all this
  std::map<std::string, Micros> spared_until_;  // by suspect_unwatched()
};

}  // namespace rejoin::node
