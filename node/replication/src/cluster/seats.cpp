#include "cluster/seats.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "replica/ownership.h"

namespace rejoin::node {

std::optional<Dot> Seats::write(const char* note, const commits::Write& change) {
  const Result<Committed> written =
      uses_.driver.write(*uses_.catalog.member_list(), options().name, note, change);
  if (!written || !written->event) return std::nullopt;
  uses_.members.is_stale = true;
  uses_.membership.read();
  return written->event->id();
}

bool Seats::has_dormant_spaces(const Peer& peer) const {
  return uses_.dormant.total().count == 0 ||
         peer.sync.dormant_agreed >= uses_.dormant.last_number();
}

// ---- Stopping ----

// A device has no seat, and all of its spaces are awake.
void Seats::begin_stop() {
  MemberList& members = uses_.members;
  uses_.membership.read();
  members.is_handing_over = true;
  ++members.version;
  if (is_device() && uses_.peers.connected_since != never) uses_.driver.run_all(ownership::release);
  for (const Seat& seat : std::views::values(members.successors.seats)) {
    if (seat.holder == node_key(options().name)) held_.push_back(seat);
  }
}

bool Seats::may_succeed(const Peer& peer) const {
  const MemberList& members = uses_.members;
  const MemberEntry entry = members.entry_of(peer.name);
  return peer.alive && peer.policy.primary && peer.policy.scope == LinkPolicy::Scope::all &&
         members.is_member(peer.name) && !members.is_outsider(peer.name) && !entry.leaf &&
         entry.leave_after().count() == 0 &&
         uses_.catalog.member_list()->replica.is_shared_with(peer) &&
         !members.successors.has_stopped(peer.incarnation);
}

// The seats of former members are dropped: their spaces go to the first owner.
void Seats::pass_to(const Peer& peer) {
  const Successors& successors = uses_.members.successors;
  const NodeKey self = node_key(options().name);
  std::set<NodeKey> members;
  for (const std::string& name : uses_.all_members.names()) members.insert(node_key(name));
  const bool has_all_own =
      std::ranges::count(held_, self, &Seat::node) ==
      std::ranges::count(std::views::values(successors.seats), self, &Seat::node);
  const Seat own{self, successors.term_of(self), uses_.peers.incarnation(), node_key(peer.name)};
  passed_ = write("passes its spaces on", [&](Transaction& transaction) -> Status {
    for (Seat seat : held_) {
      seat.holder = own.holder;
      const bool is_obsolete = seat.node == self ? has_all_own : !members.contains(seat.node);
      REJOIN_TRY(is_obsolete ? seat.remove(transaction) : seat.write(transaction));
    }
    return own.write(transaction);
  });
}

std::set<std::string> Seats::hand_over(const Stores& stores) {
  const OpenSpace* list = uses_.catalog.member_list();
  std::set<std::string> awaited;
  if (list == nullptr || !list->replica.durable || is_device()) return awaited;
  for (const Peer& peer : uses_.peers.all()) {
    const Progress* progress = list->replica.find(peer);
    if (passed_ && progress && progress->stores(*passed_, list->replica.document())) return {};
    if (!may_succeed(peer)) continue;
    awaited.insert(peer.name);
    const auto has_space = [&](const auto& space) {
      const Replica& replica = space->replica;
      return replica.kind != Replica::Kind::user || !replica.is_shared_with(peer) ||
             stores(peer, replica);
    };
    if (!passed_ && has_dormant_spaces(peer) && std::ranges::all_of(uses_.catalog.all(), has_space))
      pass_to(peer);
  }
  return awaited;
}

// ---- Returning ----

// The node must have the records of all spaces that were taken over in its name.
void Seats::tick() {
  MemberList& members = uses_.members;
  members.return_seats_at = never;
  if (members.is_handing_over) return;
  Micros next = never;
  const NodeKey self = node_key(options().name);
  for (const Peer& peer : uses_.peers.all()) {
    if (!peer.alive || !peer.policy.primary || peer.policy.scope != LinkPolicy::Scope::all)
      continue;
    std::vector<Seat> seats;
    for (const Seat& seat : std::views::values(members.successors.seats)) {
      if (seat.holder == self && seat.node == node_key(peer.name)) seats.push_back(seat);
    }
    if (seats.empty() || seats.back().process == peer.incarnation) continue;
    next = now() + options().exchange_interval;
    const auto is_known = [&](const auto& space) {
      return space->replica.try_take() && uses_.driver.ask(*space, ownership::is_known_to, peer);
    };
    const auto is_unowned = [](const auto& space) {
      return !space->replica.ownership.record.exists() && !space->replica.ownership.is_unread;
    };
    if (!has_dormant_spaces(peer) ||
        !std::ranges::all_of(uses_.catalog.all(),
                             [&](const auto& one) { return is_unowned(one) || is_known(one); })) {
      continue;
    }
    write("returns a member's spaces", [&](Transaction& transaction) -> Status {
      for (Seat& seat : seats) {
        seat.holder = seat.node;
        REJOIN_TRY(seat.write(transaction));
      }
      return {};
    });
  }
  members.return_seats_at = next;
}

}  // namespace rejoin::node
