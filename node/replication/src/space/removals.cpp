#include "space/removals.h"

#include <algorithm>

#include "fleet/rebases.h"
#include "membership/member_entry.h"
#include "membership/membership.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "rejoin/crdt/codec.h"
#include "sending/sender.h"
#include "space/commits.h"
#include "space/log.h"
#include "space/spaces.h"

namespace rejoin::node {

namespace {

// A map in the member list, with a flag for each deleted space.
constexpr std::string_view tombstones_map = "deleted_spaces";

// The member list reaches all members, also those that do not have the space.
std::string tombstone_name(std::string_view space) { return hash_bytes(space).to_string(); }

Status check_removable(const std::string& space) {
  if (!is_system_space(space)) return {};
  return make_error(ErrorCode::invalid_argument,
                    space == members_space ? "the member list cannot be removed"
                                           : "a system space cannot be removed",
                    space);
}

}  // namespace

bool is_deleted_in(const Document& members, std::string_view space) {
  return members.root().map(tombstones_map).contains(tombstone_name(space), Type::enable_flag);
}

void Removals::remove(SpaceReplica& space, bool is_deleted) {
  ++counters().spaces_removed;
  removed_.push_back({space.name, is_deleted, space.durable});
  if (space.durable) uses_.log.drop(space);
  uses_.rebases.note_removed(space);
  uses_.spaces.remove(space);
}

void Removals::tick() {
  if (review_at_ <= now()) remove_deleted();
  if (ask_at_ > now()) return;
  ask_at_ = never;
  for (const auto& [name, drop] : drops_) {
    const Peer* peer = uses_.peers.find(drop.peer);
    if (peer != nullptr && peer->alive && peer->takes_copies) {
      uses_.sender.send(*peer, transport::Copy{name, transport::Copy::Kind::check, drop.check},
                        uses_.spaces.find(name)->gate());
    }
    ask_at_ = now() + options().resend_after;
  }
}

// ---- Dropping the local copy ----

Status Removals::drop(SpaceReplica& space, const std::string& peer_name) {
  if (Status removable = check_removable(space.name); !removable) return removable;
  if (space.is_leaving) {
    return make_error(ErrorCode::busy, "the space is already being dropped", space.name);
  }
  if (uses_.visibility.is_read_only(space)) {  // no peer would ever take what is only here
    remove(space, false);
    return {};
  }
  if (auto peer = uses_.peers.find_copying(peer_name); !peer) return peer.error();
  Drop drop{peer_name, {}};
  Writer out(drop.check);
  out.fixed64(context_.random.next());
  out.u8(space.durable ? 1 : 0);
  out.raw(space.document.clock_with_retired().encoded());
  drops_[space.name] = std::move(drop);
  space.is_leaving = true;
  ask_at_ = now();
  return {};
}

void Removals::cancel_drop(SpaceReplica& space) {
  drops_.erase(space.name);
  space.is_leaving = false;
}

// A node that is dropping its own copy confirms nothing. So nodes that name each other cannot all
// drop theirs.
void Removals::on_check(const Peer& peer, const transport::Copy& message) {
  const SpaceReplica* space = uses_.visibility.find_for(peer, message.space);
  if (space == nullptr || space->is_leaving) return;
  Reader in(message.position);
  in.fixed64();
  const bool needs_disk = in.u8() != 0;
  const Result<Clock> writes = Clock::decode(in.raw(in.remaining()));
  if (!in.ok() || !writes) {
    return context_.malformed(peer.name, message.space, "a check of a copy cannot be parsed");
  }
  const auto is_durable = [&](const auto& entry) {
    return uses_.log.is_durable(*space, {entry.first, entry.second});
  };
  if ((needs_disk && !space->durable) || !std::ranges::all_of(*writes, is_durable)) return;
  uses_.sender.send(
      peer, transport::Copy{message.space, transport::Copy::Kind::confirmation, message.position},
      space->gate());
}

void Removals::on_confirmation(const Peer& peer, const transport::Copy& message) {
  const auto drop = drops_.find(message.space);
  if (drop == drops_.end() || peer.is_twin || drop->second.peer != peer.name ||
      drop->second.check != message.position) {
    return;
  }
  remove(*uses_.spaces.find(message.space), false);
}

// ---- Deleting everywhere ----

Status Removals::check_support() const {
  const auto lacking = uses_.membership.lacking(MemberEntry::deleting_capability);
  if (lacking.empty()) return {};
  return make_error(ErrorCode::unsupported_version,
                    "member '" + *lacking.begin() +
                        "' has not announced that it can delete spaces; upgrade it and let it "
                        "connect, or remove it from the cluster");
}

Status Removals::delete_everywhere(const std::string& space, const std::string& author) {
  if (Status removable = check_removable(space); !removable) return removable;
  if (is_device()) {
    return make_error(ErrorCode::invalid_argument,
                      "a device cannot delete a space; run the command on a hub", space);
  }
  return write_tombstone(space, author);
}

void Removals::on_deletion(const std::string& space) {
  if (is_device() && check_removable(space)) (void)write_tombstone(space, options().name);
}

Status Removals::write_tombstone(const std::string& space, const std::string& author) {
  SpaceReplica* members = uses_.spaces.find(members_space);
  if (members == nullptr) {
    return make_error(ErrorCode::not_found, "the member list is not open on this node");
  }
  if (!is_deleted_in(members->document, space)) {
    if (Status valid = Spaces::check_name(space); !valid) return valid;
    if (Status supported = check_support(); !supported) return supported;
    const auto written =
        uses_.commits.transact(*members, author, "deletes a space", [&](Transaction& transaction) {
          return transaction.root().map(tombstones_map).flag(tombstone_name(space)).set(true);
        });
    if (!written) return written.error();
  }
  remove_deleted();
  return {};
}

void Removals::members_changed(const SpaceReplica& members) {
  if (members.document.root().map(tombstones_map).children().size() != tombstones_) {
    review_at_ = now();
  }
}

// A crash may come between a tombstone and the removal, so stored spaces are reviewed too.
void Removals::on_open(const SpaceReplica& space) {
  if (space.name == members_space) members_changed(space);
  if (uses_.spaces.is_deleted(space.name)) review_at_ = now();
}

void Removals::remove_deleted() {
  review_at_ = never;
  const Document& members = uses_.spaces.find(members_space)->document;
  tombstones_ = members.root().map(tombstones_map).children().size();
  std::vector<SpaceReplica*> deleted;
  for (const auto& space : uses_.spaces.all()) {
    if (uses_.spaces.is_deleted(space->name)) {
      deleted.push_back(space.get());
    }
  }
  for (SpaceReplica* space : deleted) remove(*space, true);
}

}  // namespace rejoin::node
