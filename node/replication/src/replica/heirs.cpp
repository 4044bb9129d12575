#include "replica/heirs.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/permissions.h"
#include "rejoin/crdt/name_mark.h"

namespace rejoin::node::heirs {
namespace {

using NameTest = std::function<bool(const std::string& name)>;

NameTest has_key(NodeKey node) {
  return [node](const std::string& name) { return node_key(name) == node; };
}

std::string first_name(const std::vector<std::string>& names, const NameTest& is_meant) {
  const auto found = std::ranges::find_if(names, is_meant);
  return found == names.end() ? std::string() : *found;
}

const DeviceRecords::value_type* find_device(const Step& step, const NameTest& is_meant) {
  const DeviceRecords& records = step.node.devices.records;
  const auto found =
      std::ranges::find_if(records, [&](const auto& record) { return is_meant(record.first); });
  return found == records.end() ? nullptr : &*found;
}

bool lacks_space(const Step& step, const Peer& peer) {
  return peer.alive && peer.policy.scope == LinkPolicy::Scope::all &&
         step.replica.is_absent_at(peer);
}

// In a large overlay, members list the spaces that a neighbour lacks.
bool may_have_space(const Step& step, const std::string& member) {
  if (member.empty() || member == step.options().name) return !member.empty();
  const Peer* peer = step.node.peers.find(member);
  if (peer != nullptr && peer->alive) return !lacks_space(step, *peer);
  const auto is_lacking = [&](const Peer& other) { return lacks_space(step, other); };
  return step.holders.has_full_mesh() || std::ranges::none_of(step.node.peers.all(), is_lacking) ||
         step.holders.entry_of(member).may_have(step.replica.name);
}

// Rendezvous hashing. Leaves come last, because they are often away.
NodeKey first_owner(const Step& step, const std::vector<std::string>& names) {
  std::vector<std::pair<std::pair<bool, std::uint64_t>, NodeKey>> ranking;
  ranking.reserve(names.size());
  for (const std::string& name : names) {
    const std::uint64_t rank = hash_bytes(name + '\n' + step.replica.name).low;
    if (may_have_space(step, name))
      ranking.push_back({{step.holders.entry_of(name).leaf, rank}, node_key(name)});
  }
  std::ranges::sort(ranking);
  for (const auto& [rank, node] : ranking) {
    const NodeKey holder = step.holders.successors().holder(node, 0);
    if (may_have_space(step, first_name(names, has_key(holder)))) return holder;
  }
  return ranking.empty() ? 0 : ranking.front().second;
}

Contact find_contact(const Step& step, const NameTest& is_meant) {
  const Peer* link = nullptr;
  bool has_peers = false;
  for (const Peer& peer : step.audience()) {
    has_peers |= peer.alive;
    if (peer.policy.primary && is_meant(peer.name)) link = &peer;
  }
  if (link != nullptr && link->alive) return {link->name, link};
  Contact found{first_name(step.holders.names(), is_meant), nullptr, !has_peers};
  if (!found.name.empty() && step.holders.has_overlay()) {
    found.is_unreachable |= step.holders.life_of(found.name) != Life::alive;
  } else if (link != nullptr) {
    found = {link->name, nullptr, !step.is_device() || !link->policy.trusted || !has_peers};
  } else if (const auto* device = find_device(step, is_meant)) {
    found.name = device->first;
    found.is_unreachable |= std::ranges::none_of(device->second.links, [&](const auto& hub) {
      return hub.second.is_up && hub.first != step.options().name;
    });
  }
  found.is_unreachable &= step.now() >= connecting_until(step);
  return found;
}

}  // namespace

std::string sole_writer(const Step& step) {
  const std::string& space = step.replica.name;
  if (step.is_device()) {
    const Permissions& own = step.own_grant().permissions;
    return !own.may_read(space) || any_pattern_matches(own.sole, space) ? step.options().name : "";
  }
  if (!may_have_sole_writer(step.options().devices, space)) return {};
  const DeviceIndex& devices = step.node.devices;
  return first_name(devices.writers_of(space), [&](const std::string& name) {
    return any_pattern_matches(devices.permissions_for(name).sole, space);
  });
}

// The space can arrive before the member list that names a new member.
bool is_gone(const Step& step, const Applicant& applicant) {
  if (step.is_device()) return false;
  if (applicant.is_device) {
    const auto* device = find_device(step, has_key(applicant.node));
    return device != nullptr && device->second.is_revoked;
  }
  if (!first_name(step.holders.names(), has_key(applicant.node)).empty()) return false;
  return step.holders.has_just_left(applicant.node) ||
         (contact(step, applicant.node).peer == nullptr &&
          applicant.arrived_at <= step.now() - step.options().peer_timeout);
}

NodeKey acting_node(const Step& step) {
  const Applicant& owner = step.replica.ownership.record.owner;
  if (step.is_device()) return owner.is_device ? owner.node : 0;
  const std::vector<std::string> names = step.holders.names();
  if (owner.node == 0) return first_owner(step, names);
  Applicant heir = owner;
  if (!owner.is_device) heir.node = step.holders.successors().holder(owner.node, owner.term);
  const Peer* peer = contact(step, heir.node).peer;
  const bool is_vacant = is_gone(step, heir) || (peer != nullptr && lacks_space(step, *peer));
  return is_vacant ? first_owner(step, names) : heir.node;
}

Contact contact(const Step& step, NodeKey node) { return find_contact(step, has_key(node)); }

Contact contact(const Step& step, const ReplicaId& writer) {
  return find_contact(step, [&](const std::string& name) {
    const Peer* peer = step.node.peers.find(name);
    const Progress* progress = peer != nullptr ? step.replica.find(*peer) : nullptr;
    return has_name_mark(writer, name) || (progress && progress->writer.is_kin_of(writer));
  });
}

Micros connecting_until(const Part& node) {
  if (node.is_device()) return Micros{0};  // it often starts offline
  const CoreOptions& options = node.options();
  return node.context().started_at + std::min(options.peer_timeout, options.ownership_wait / 2);
}

}  // namespace rejoin::node::heirs
