#include "space/succession.h"

#include <algorithm>
#include <utility>

#include "broadcast/broadcast.h"
#include "catch_up/exchange.h"
#include "membership/membership.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "space/commits.h"
#include "space/own_ids.h"
#include "space/spaces.h"

namespace rejoin::node {

namespace {
// A map in the member list. Each register has the name of the claiming node as its value.
constexpr const char* claims_map = "claims";
}  // namespace

SpaceReplica* Succession::members() const {
  SpaceReplica* space = uses_.spaces.find(members_space);
  return space != nullptr && space->durable ? space : nullptr;
}

std::vector<Dot> Succession::claims() const {
  std::vector<Dot> dots;
  for (const Sibling& claim : members()->document.root().map(claims_map).reg(key_).siblings()) {
    dots.push_back(claim.dot);
  }
  return dots;
}

void Succession::start() {
  const SpaceReplica* space = members();
  if (space == nullptr) return;
  constexpr std::size_t lineage_digits_from = 16;
  key_ = space->document.self().to_string().substr(lineage_digits_from);
  known_ = claims();
  claim_.reset();
  confirmed_by_.clear();
  first_confirmed_at_ = due_ = never;
  is_requested_ = is_won_ = false;
  uses_.own_ids.review_soon();
}

void Succession::look_for_rivals() {
  if (key_.empty() || !options().confirm_replica_ids) return;
  const ReplicaId& self = members()->document.self();
  const std::vector<Dot> present = claims();
  const bool has_rival = std::ranges::any_of(present, [&](const Dot& dot) {
    return dot.replica != self && std::ranges::count(known_, dot) == 0;
  });
  if (!has_rival) return;
  // A claim that is concurrent with one that has won will fail. One that replaces it will succeed.
  if (is_won_ && claim_ && std::ranges::count(present, *claim_) > 0) {
    known_ = present;
    return;
  }
  notice(Notice::Kind::disk_copied, "", "",
         "another process has started from a copy of this node's data directory, and keeps its "
         "escrow rights. This node is switching to new replica ids. Start new nodes with empty "
         "directories, not with copies");
  uses_.own_ids.start_new_lineage("another process has claimed the rights of the old id");
}

void Succession::confirm(const Peer& peer, const Clock& durable) {
  if (claim_from_ == never) {
    // The peer gets time to find a running original, which would lose its rights to a claim.
    claim_from_ = now() + uses_.broadcast.relay_wait(peer);
    look_again();
  }
  if (is_won_ || !claim_ || !durable.includes(*claim_)) return;
  first_confirmed_at_ = std::min(first_confirmed_at_, now());
  if (confirmed_by_.insert(peer.name).second) look_again();
}

void Succession::request() {
  if (!std::exchange(is_requested_, true)) look_again();
}

// Nobody can arbitrate for a node without witnesses, or whose witnesses keep no member list.
bool Succession::needs_claim() const {
  const SpaceReplica* space = members();
  if (space == nullptr || !options().confirm_replica_ids || is_device()) return false;
  return std::ranges::any_of(uses_.membership.witnesses(), [&](const std::string& member) {
    const Peer* peer = uses_.peers.find(member);
    return member != options().name && !(peer && uses_.holdings.lacks(*space, *peer));
  });
}

bool Succession::is_granted() const { return is_won_ || !needs_claim(); }

void Succession::tick() {
  if (due_ > now()) return;
  due_ = never;
  if (!needs_claim()) return;
  if (claim_from_ > now()) {
    due_ = claim_from_;
    return;
  }
  if (!claim_) return write_claim();
  // A node that has reached no witness never inherits, however long it waits.
  if (confirmed_by_.empty()) return;
  const Micros confirmed_at = all_confirm_at(*members(), confirmed_by_, first_confirmed_at_);
  if (confirmed_at > now()) {
    due_ = confirmed_at;
    return;
  }
  is_won_ = true;
  uses_.own_ids.review_soon();
}

void Succession::write_claim() {
  const auto written =
      uses_.commits.transact(*members(), options().name, "restarts", [&](Transaction& transaction) {
        return transaction.root().map(claims_map).reg(key_).set(Value(options().name));
      });
  if (!written.ok()) {  // the disk is slow
    due_ = now() + options().exchange_interval;
    return;
  }
  known_ = claims();
  claim_ = written->event->id();
  for (const Peer& peer : uses_.peers.all()) {
    if (peer.alive) uses_.exchange.hurry(peer, now() + uses_.broadcast.relay_wait(peer));
  }
}

Micros Succession::all_confirm_at(const SpaceReplica& space,
                                  const std::set<std::string>& confirmed_by, Micros since) const {
  const Membership& membership = uses_.membership;
  if (!options().confirm_replica_ids) return Micros{0};
  // A device reaches one hub at a time.
  if (is_device()) {
    return confirmed_by.empty() && own_grant().permissions.may_read(space.name) ? never : Micros{0};
  }
  if (membership.has_overlay() && options().members.empty()) return never;  // not read yet
  Micros latest{0};
  for (const std::string& member : membership.witnesses()) {
    if (member == options().name || confirmed_by.contains(member)) continue;
    const Peer* peer = uses_.peers.find(member);
    if (peer && uses_.holdings.lacks(space, *peer)) continue;
    if (peer && peer->alive)
      return now() + std::max(options().forget_after, options().peer_timeout);
    const Micros silent_since = now() - uses_.peers.silent_for(peer);
    latest = std::max(latest, std::max(silent_since, since) + options().forget_after);
  }
  return latest;
}

Status Succession::remove_claims(Transaction& transaction, const std::string& member) {
  MapRef claims = transaction.root().map(claims_map);
  for (const Child& claim : claims.children()) {
    if (claims.reg(claim.name).get() != Value(member)) continue;
    if (Status removed = claims.remove(claim.name, Type::reg); !removed.ok()) return removed;
  }
  return {};
}

}  // namespace rejoin::node
