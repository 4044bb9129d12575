#include "cluster/device_status.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <string>
#include <utility>

namespace rejoin::node {

namespace {

DeviceStatus connected_status(const CoreOptions& options, const Peer& peer, std::uint64_t lag,
                              std::string trouble, Now at) {
  DeviceStatus status;
  status.name = peer.name;
  status.hub = options.name;
  status.lag = lag;
  status.reason = std::move(trouble);
  const std::int64_t error = peer.device.clock_error_millis / 1000;
  if (status.reason.empty() && std::chrono::seconds(std::abs(error)) > options.clock_ahead_max) {
    status.reason =
        "its clock is " + std::to_string(std::abs(error)) + (error > 0 ? " s ahead" : " s behind");
  }
  const Micros age =
      at.monotonic -
      (lag == 0 ? peer.alive_since : std::max(peer.device.synced_at, peer.idle.woke_at()));
  status.since_millis =
      at.wall_millis - static_cast<std::uint64_t>(age / std::chrono::milliseconds(1));
  if (status.reason.empty() && lag > 0) {
    if (age > options.exchange_interval && PeerTable::is_in_doubt(peer)) {
      status.reason = "it has not answered since the last write";
    } else if (age > options.transfer_timeout) {
      status.reason = "it is connected, but does not take the data; check its health";
    } else {
      status.reason = "it is catching up";
    }
  }
  status.state = status.reason.empty() ? DeviceStatus::State::synced : DeviceStatus::State::behind;
  return status;
}

DeviceStatus recorded_status(const std::string& own_name, const NodeView& view,
                             const std::string& name, const DeviceRecord& record, Now at) {
  using State = DeviceStatus::State;
  std::map<std::string, DeviceRecord::Link> links = record.links;
  const auto& unwritten = view.devices.unwritten_links;
  if (const auto own = unwritten.find(name); own != unwritten.end()) links[own_name] = own->second;
  DeviceStatus status;
  status.name = name;
  status.state = links.empty() ? State::invited : State::offline;
  for (const auto& [hub, link] : links) {
    const bool is_other_hub = hub != own_name;
    const bool is_up = link.is_up && is_other_hub && view.members.is_member(hub) &&
                       view.members.life_of(hub) == Life::alive;
    const bool is_better = std::pair(is_up, link.since_millis) >
                           std::pair(status.state == State::elsewhere, status.since_millis);
    if (!is_better) continue;
    status.state = is_up ? State::elsewhere : State::offline;
    status.hub = hub;
    status.since_millis = link.since_millis;
    status.reason = link.is_up && is_other_hub && !is_up ? "its last hub is unreachable" : "";
  }
  if (record.is_revoked) {
    status.state = State::revoked;
  } else if (links.empty() && record.invitation && record.invitation->used_by.empty() &&
             record.invitation->expires_at_millis <= at.wall_millis) {
    status.reason = "its token has expired";
  }
  return status;
}

}  // namespace

std::uint64_t lag_of(const Catalog& catalog, const Peer& device) {
  std::uint64_t lag = 0;
  for (const SpaceId id : device.device.spaces) {
    const Replica& replica = catalog.find(id)->replica;
    if (!replica.is_shared_with(device)) continue;
    const Progress* progress = replica.find(device);
    for (const auto& [writer, last] : replica.document.clock()) {
      lag += last - std::min(last, progress ? progress->applied().get(writer) : 0);
    }
  }
  return lag;
}

std::vector<DeviceStatus> device_statuses(const Part& node, const NodeView& view,
                                          const Catalog& catalog, const Identities& identities,
                                          Now at) {
  std::map<std::string, DeviceStatus> by_name;
  for (const Peer& peer : view.peers.devices()) {
    if (!peer.alive || !peer.policy.dependent || !peer.policy.primary) continue;
    by_name[peer.name] = connected_status(node.options(), peer, lag_of(catalog, peer),
                                          identities.trouble_with(peer, at), at);
  }
  for (const auto& [name, record] : view.devices.records) {
    if (by_name.contains(name)) continue;
    DeviceStatus& status = by_name[name] =
        recorded_status(node.options().name, view, name, record, at);
    const Peer* peer = view.peers.find(name);
    if (peer != nullptr && status.reason.empty() && !record.is_revoked)
      status.reason = identities.trouble_with(*peer, at);
  }
  std::vector<DeviceStatus> all;
  all.reserve(by_name.size());
  for (auto& [name, status] : by_name) all.push_back(std::move(status));
  return all;
}

}  // namespace rejoin::node
