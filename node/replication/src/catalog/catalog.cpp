#include "catalog/catalog.h"

#include <algorithm>
#include <utility>

#include "members/member_space.h"

namespace rejoin::node {

// ---- Lookup ----

bool Catalog::has(const std::string& name) const {
  if (find(name) != nullptr) return true;
  const auto row = dormant_.find(name);
  return !row || row->has_value();
}

OpenSpace* Catalog::find(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : found->second;
}

OpenSpace* Catalog::find(SpaceId id) const {
  const auto found =
      std::ranges::lower_bound(all_, id, {}, [](const auto& space) { return space->replica.id; });
  return found != all_.end() && (*found)->replica.id == id ? found->get() : nullptr;
}

OpenSpace* Catalog::find_for(const Peer& peer, std::string_view name) const {
  OpenSpace* space = find(name);
  return space != nullptr && peer.policy.may_read(name) ? space : nullptr;
}

std::vector<OpenSpace*> Catalog::spaces_of(const Peer& peer) const {
  std::vector<OpenSpace*> spaces;
  if (peer.policy.trusted) {
    for (const auto& space : all_) spaces.push_back(space.get());
  }
  for (const SpaceId id : peer.device.spaces) spaces.push_back(find(id));
  return spaces;
}

std::optional<Value> Catalog::local_value(std::string_view map, std::string_view name) const {
  const OpenSpace* local = find(local_space);
  return local ? local->replica.document().root().map(map).reg(name).get() : std::nullopt;
}

// ---- Names ----

Status Catalog::check_name(const std::string& name) {
  if (transport::is_valid_name(name)) return {};
  return make_error(ErrorCode::invalid_argument,
                    "a space's name must have 1 to 255 bytes of UTF-8 without control characters",
                    name);
}

bool Catalog::is_deleted(const std::string& name) const {
  return member_list_ != nullptr && name != members_space &&
         is_deleted_in(member_list_->replica.document(), name);
}

Status Catalog::check_available(const std::string& name) const {
  if (is_deleted(name)) {
    return make_error(ErrorCode::not_found,
                      "the space was deleted, and its name cannot be used again", name);
  }
  if (!was_removed(name)) return {};
  // Peers keep what they know about this process's replica, and would take it for the new one.
  return make_error(ErrorCode::not_found,
                    "the space was dropped from this node; restart the node to open it again",
                    name);
}

// ---- Changes ----

OpenSpace& Catalog::insert(std::string name, bool durable, Document document) {
  OpenSpace& space = *all_.emplace_back(new OpenSpace{Replica(
      std::move(name), next_id_++, durable, std::move(document), options().recent_bytes_max)});
  const Replica& replica = space.replica;
  by_name_.emplace(replica.name, &space);
  by_position_.emplace(position_of(replica.name), &space);
  invalidate_summary(space);
  space.use.changed_at = now();
  if (space.is_cataloged()) {
    dormant_.mark_awake(replica.name);
    residents.push_back({replica.id, now()});
  }
  if (replica.kind == Replica::Kind::members) member_list_ = &space;
  if (replica.kind == Replica::Kind::local) return space;
  const auto list = [&](const Peer& peer) {
    if (peer.sync.is_listed) peers_.edit(peer).sync.unsynced.push_back(replica.id);
  };
  std::ranges::for_each(peers_.all(), list);
  for (const Peer& device : peers_.devices()) {
    if (!device.device.is_attached || !device.policy.may_read(replica.name)) continue;
    share(device, space);
    list(device);
  }
  return space;
}

OpenSpace& Catalog::add(std::string name, bool durable, Document document) {
  OpenSpace& space = insert(std::move(name), durable, std::move(document));
  if (space.replica.kind == Replica::Kind::local) return space;
  for (const Peer& peer : PeerTable::Audience(peers_, space.replica.devices)) peers_.wake(peer);
  return space;
}

// The summary stays the same, so idle links stay idle.
OpenSpace& Catalog::add_woken(std::string name, Document document) {
  return insert(std::move(name), true, std::move(document));
}

void Catalog::remove(OpenSpace& space) {
  const Replica& replica = space.replica;
  for (const Peer& peer : PeerTable::Audience(peers_, replica.devices)) peers_.wake(peer);
  note_removed(replica.name);
  parted.note_closed(replica);
  std::erase_if(residents, [&](const Resident& one) { return one.space == replica.id; });
  erase(space);
}

Document Catalog::suspend(OpenSpace& space) {
  parted.note_closed(space.replica);
  Document document = std::move(space.replica.document());
  for (const Peer& peer : peers_.all()) peers_.edit(peer).sync.offered.erase(space.replica.name);
  erase(space);
  return document;
}

void Catalog::erase(OpenSpace& space) {
  const Replica& replica = space.replica;
  REJOIN_ASSERT(!replica.lent.is_out);
  if (space.loan) {
    space.loan->lease->document_ = nullptr;
    space.loan->lock->unlock();
  }
  for (const Peer& peer : PeerTable::Audience(peers_, replica.devices)) {
    Peer& link = peers_.edit(peer);
    for (auto* ids : {&link.sync.unsynced, &link.sync.absent, &link.device.spaces})
      std::erase(*ids, replica.id);
  }
  if (space.is_cataloged()) dormant_.unmark(replica.name);
  summary_ -= space.summary_part;
  logs.set(replica.id, space.log, 0);
  recent.set(replica.id, space.recent, 0);
  context().room.forget(replica.name);
  by_name_.erase(replica.name);
  const auto same = in({position_of(replica.name), SpaceRange::depth_max});
  by_position_.erase(std::ranges::find(same, &space, &ByPosition::value_type::second));
  all_.erase(std::ranges::lower_bound(all_, replica.id, {},
                                      [](const auto& open) { return open->replica.id; }));
}

void Catalog::attach(const Peer& device) {
  detach(device);
  peers_.edit(device).device.is_attached = true;
  // The spaces are sorted by name, so a pattern's fixed start narrows them down.
  const Permissions& permissions = device.policy.permissions;
  for (const auto* patterns : {&permissions.write, &permissions.read}) {
    for (const std::string_view pattern : *patterns) {
      const std::string_view start = pattern.substr(0, pattern.find('*'));
      for (auto at = by_name_.lower_bound(start);
           at != by_name_.end() && at->first.starts_with(start); ++at) {
        share(device, *at->second);
        if (start == pattern) break;
      }
    }
  }
}

void Catalog::share(const Peer& device, OpenSpace& space) {
  Replica& replica = space.replica;
  std::vector<SpaceId>& shared = peers_.edit(device).device.spaces;
  if (!device.policy.may_read(replica.name) || std::ranges::count(shared, replica.id) > 0) return;
  shared.push_back(replica.id);
  replica.devices.push_back(device.slot);
}

void Catalog::note_parting(const Peer& device) {
  if (!device.device.is_attached) return;
  parted.forget(device.name);
  for (const OpenSpace* space : spaces_of(device)) {
    const Progress* progress = space->replica.find(device);
    if (progress != nullptr && progress->is_known() && space->replica.is_shared_with(device)) {
      parted.add(device.name, space->replica, progress->applied());
    }
  }
}

void Catalog::detach(const Peer& device) {
  Peer::Device& state = peers_.edit(device).device;
  state.is_attached = false;
  for (const SpaceId id : std::exchange(state.spaces, {}))
    std::erase(find(id)->replica.devices, device.slot);
}

// ---- The summary ----

bool Catalog::invalidate_summary(OpenSpace& space) {
  if (std::exchange(space.is_summary_stale, true)) return false;
  // No peer may ask for the summary while spaces come and go.
  if (stale_.size() > 2 * all_.size())
    std::erase_if(stale_, [&](SpaceId id) { return find(id) == nullptr; });
  stale_.push_back(space.replica.id);
  return true;
}

const StateHash& Catalog::summary() {
  for (const SpaceId id : stale_) {
    OpenSpace* space = find(id);
    if (space == nullptr) continue;
    Replica& replica = space->replica;
    space->is_summary_stale = false;
    summary_ -= space->summary_part;
    space->summary_part = combine_hashes(replica.digest(), replica.hash(), replica.name);
    summary_ += space->summary_part;
  }
  stale_.clear();
  return summary_;
}

}  // namespace rejoin::node
