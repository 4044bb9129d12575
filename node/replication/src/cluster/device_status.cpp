#include "cluster/device_status.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <string>
#include <utility>

#include "replica/catch_up_status.h"

namespace rejoin::node {

namespace {

// A problem that the hub sees by itself, apart from missing writes.
std::string find_obstacle(const CoreOptions& options, const Catalog& catalog, const Peer& device) {
  const std::int64_t error = device.device.clock_error_millis / 1000;
  if (std::chrono::seconds(std::abs(error)) > options.clock_ahead_max) {
    return "its clock is " + std::to_string(std::abs(error)) +
           (error > 0 ? " s ahead" : " s behind");
  }
  for (const std::string& space : device.policy.permissions.vote) {
    if (catalog.is_deleted(space)) return "its space '" + space + "' was deleted";
  }
  return "";
}

std::string describe_missing_attachments(const Catalog& catalog, const Peer& device) {
  for (const OpenSpace* space : catalog.spaces_of(device)) {
    const AttachmentProgress& attachments = space->replica.attachments;
    if (!std::ranges::binary_search(attachments.holders, device.name)) continue;
    return "this hub lacks its attachments of '" + space->replica.name + "'" +
           (attachments.problem.empty() ? "" : ": " + attachments.problem);
  }
  return "";
}

std::string describe_upload(const Catalog& catalog, const Peer& device, Micros now) {
  for (const OpenSpace* space : catalog.spaces_of(device)) {
    std::optional<CatchUpStatus> upload = copy_status(space->replica, now);
    if (!upload) upload = delta_status(space->replica, device, now);
    if (!upload || upload->peer != device.name) continue;
    return "its writes in '" + space->replica.name + "' have not all arrived: this hub is " +
           upload->to_string();
  }
  return "";
}

std::string describe_missing_writes(const Part& node, const MemberList& members, const Peer& device,
                                    const DeviceSync& sync, Micros behind_for) {
  if (sync.first_stale != nullptr) {
    std::string text = "it must rebase '" + sync.first_stale->name + "' before it can sync";
    for (const auto& [name, entry] : members.entries) {
      if (members.life_of(name) != Life::alive && !MemberEntry(entry).leaf)
        return text += ", which may wait for the unreachable member '" + name + "'";
    }
    return text;
  }
  if (sync.first_unsent != nullptr) {
    const std::string& space = sync.first_unsent->name;
    return device.policy.may_write(space)
               ? "it has writes in '" + space + "' that have not arrived here"
               : "it has writes in the read-only space '" + space + "' that this hub lacks";
  }
  if (sync.is_level()) return "";
  if (behind_for > node.options().exchange_interval && PeerTable::is_in_doubt(device))
    return "it has not answered since the last write";
  return behind_for > node.options().transfer_timeout
             ? "it is connected, but does not take the data; check its health"
             : "it is catching up";
}

DeviceStatus connected_status(const Part& node, const MemberList& members, const Catalog& catalog,
                              const Peer& device, std::string trouble, Now at) {
  const auto wall_time = [&](Micros time) {
    return at.wall_millis -
           static_cast<std::uint64_t>((at.monotonic - time) / std::chrono::milliseconds(1));
  };
  const DeviceSync sync(catalog, device);
  const Micros since = sync.is_level() ? device.alive_since
                                       : std::max(device.device.synced_at, device.idle.woke_at());
  DeviceStatus status;
  status.name = device.name;
  status.hub = node.options().name;
  status.since_millis = wall_time(since);
  status.reported_millis = sync.reported_at < Micros{0} ? 0 : wall_time(sync.reported_at);
  status.lag = sync.lag;
  status.unsent = sync.unsent;
  for (const DeviceReport::Problem& problem : device.device.report.problems)
    status.problems.push_back(problem.describe());

  std::string& reason = status.reason = std::move(trouble);
  if (reason.empty()) reason = find_obstacle(node.options(), catalog, device);
  if (reason.empty() && !status.problems.empty()) reason = status.problems.front();
  if (reason.empty() && !sync.is_level()) reason = describe_upload(catalog, device, at.monotonic);
  if (reason.empty())
    reason = describe_missing_writes(node, members, device, sync, at.monotonic - since);
  if (reason.empty()) reason = describe_missing_attachments(catalog, device);
  status.state = reason.empty() ? DeviceStatus::State::synced : DeviceStatus::State::behind;
  return status;
}

DeviceStatus recorded_status(const std::string& own_name, const NodeView& view,
                             const MemberList& members, const std::string& name,
                             const DeviceRecord& record, Now at) {
  using State = DeviceStatus::State;
  std::map<std::string, DeviceRecord::Link> links = record.links;
  const auto& unwritten = view.devices.unwritten_links;
  if (const auto own = unwritten.find(name); own != unwritten.end()) links[own_name] = own->second;
  DeviceStatus status;
  status.name = name;
  status.state = links.empty() ? State::invited : State::offline;
  for (const auto& [hub, link] : links) {
    const bool is_other_hub = hub != own_name;
    const bool is_up =
        link.is_up && is_other_hub && members.is_member(hub) && members.life_of(hub) == Life::alive;
    const bool is_better = std::pair(is_up, link.since_millis) >
                           std::pair(status.state == State::elsewhere, status.since_millis);
    if (!is_better) continue;
    status.state = is_up ? State::elsewhere : State::offline;
    status.hub = hub;
    status.since_millis = link.since_millis;
    status.reason = link.is_up && is_other_hub && !is_up ? "its last hub is unreachable" : "";
  }
  if (record.is_removed) {  // and invited again
    status = {.name = name, .state = State::invited, .hub = {}, .reason = {}};
  } else if (record.is_revoked) {
    status.state = State::revoked;
  } else if (links.empty() && record.invitation && record.invitation->used_by.empty() &&
             record.invitation->expires_at_millis <= at.wall_millis) {
    status.reason = "its token has expired";
  }
  return status;
}

}  // namespace

DeviceSync::DeviceSync(const Catalog& catalog, const Peer& device)
    : is_reported(!device.sync.awaits_dormant), reported_at(device.sync.listed_at) {
  for (const SpaceId id : device.device.spaces) {
    const Replica& replica = catalog.find(id)->replica;
    if (!replica.is_shared_with(device)) continue;
    const Progress* progress = replica.find(device);
    lag += progress ? writes_beyond(replica, progress->applied()) : writes_beyond(replica, {});
    is_reported = is_reported && progress != nullptr && progress->is_known();
    if (device.policy.may_write(replica.name))
      reported_at = std::min(reported_at, progress ? progress->reports.heard_at : Micros{-1});
    if (progress == nullptr) continue;
    lacks_state |= progress->is(Progress::State::needs_state);
    if (progress->staleness.is_stale && !progress->is(Progress::State::in_sync) && !first_stale)
      first_stale = &replica;
    for (const auto& [writer, last] : progress->reports.ahead)
      unsent += last - std::min(last, replica.document().seen(writer));
    for (const auto& [writer, last] : replica.clock())
      is_stored &=
          std::min(last, progress->applied().get(writer)) <= replica.durable_clock().get(writer);
    if (unsent > 0 && first_unsent == nullptr) first_unsent = &replica;
  }
  reported_at = std::max(reported_at, device.sync.agreed_at);
  is_reported = is_reported && reported_at >= Micros{0};
}

std::vector<DeviceStatus> device_statuses(const Part& node, const NodeView& view,
                                          const MemberList& members, const Catalog& catalog,
                                          const Identities& identities, Now at) {
  std::map<std::string, DeviceStatus> by_name;
  for (const Peer& peer : view.peers.devices()) {
    if (!peer.alive || !peer.policy.dependent || !peer.policy.primary) continue;
    by_name[peer.name] =
        connected_status(node, members, catalog, peer, identities.trouble_with(peer, at), at);
  }
  for (const auto& [name, record] : view.devices.records) {
    if (by_name.contains(name) || (record.is_removed && !record.invitation)) continue;
    DeviceStatus& status = by_name[name] =
        recorded_status(node.options().name, view, members, name, record, at);
    const Peer* peer = view.peers.find(name);
    if (peer != nullptr && status.reason.empty() && !record.is_revoked)
      status.reason = identities.trouble_with(*peer, at);
    if (status.state == DeviceStatus::State::offline && status.hub == node.options().name) {
      const bool is_attached = peer != nullptr && peer->device.is_attached;
      status.lag = is_attached ? DeviceSync(catalog, *peer).lag : catalog.parted.lag_of(name);
    }
  }
  for (const auto& [space, counts] : view.devices.held) {
    for (const auto& [name, count] : counts) {
      if (const auto found = by_name.find(name); found != by_name.end())
        found->second.held += count;
    }
  }
  std::vector<DeviceStatus> all;
  all.reserve(by_name.size());
  for (auto& [name, status] : by_name) all.push_back(std::move(status));
  return all;
}

}  // namespace rejoin::node
