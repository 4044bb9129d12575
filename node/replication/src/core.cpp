// The inputs and outputs of a Core.
#include "rejoin/node/core.h"

#include <algorithm>
#include <utility>

#include "core_impl.h"
#include "rejoin/crdt/assert.h"

namespace rejoin::node {

Core::Impl::Impl(CoreOptions options, Now now) : context(std::move(options), now) {
  if (context.options.badge) identities.claim_disk();
  if (membership.has_overlay()) return;
  const std::vector<std::string> names = std::exchange(context.options.peers, {});
  for (const std::string& name : names) {
    if (name != context.options.name && !peers.find(name)) peers.add(name, true);
  }
}

Status Core::Impl::open(StoredSpace& stored) {
  const Result<SpaceReplica*> loaded = spaces.load(stored);
  if (!loaded.ok()) return loaded.error();
  SpaceReplica& space = **loaded;
  for (const Peer& peer : peers.all()) {
    if (peer.incarnation != 0) holdings.expect_takeover(space, peer);
  }
  context.clock.restore(stored.last_time);
  timekeeper.note_stored_write(stored.last_time);
  clocks.compare_with_events(space);
  own_ids.was_loaded(space);
  if (space.name == local_space) return {};
  if (!identities.former_owner().empty()) {
    own_ids.replace(space,
                    "the data directory belonged to '" + identities.former_owner() +
                        "', which may still use the old id",
                    OwnIds::Heir::no);
  } else if (stored.last_writes_uncertain) {
    own_ids.replace(space, "the store may have lost the last writes made under the old id",
                    OwnIds::Heir::yes);
  }
  if (space.name == members_space) succession.start();
  own_ids.review(space);
  changes.state(space);
  if (peers.all().empty()) retirement.look_soon(space);
  return {};
}

Result<SpaceReplica*> Core::Impl::find_open(const std::string& name) const {
  if (SpaceReplica* space = spaces.find(name)) return space;
  if (Status available = spaces.check_available(name); !available) return available.error();
  return make_error(ErrorCode::not_found, "the space is not open on this node", name);
}

Core::Core(CoreOptions options, Now now) : impl_(std::make_unique<Impl>(std::move(options), now)) {}
Core::~Core() = default;

// ---- In ----

void Core::use_paging(const PagedStorage& paged) {
  REJOIN_ASSERT(impl_->spaces.all().empty());
  impl_->context.paged = paged;
}

const CellCache* Core::cache() const { return impl_->context.paged.cache.get(); }

void Core::trim_cache() { impl_->cache.trim(); }

Status Core::forget_deleted(const std::string& space) {
  SpaceReplica* replica = impl_->spaces.find(space);
  if (!replica || !is_paged(replica->document)) return {};
  impl_->copies.discard(*replica);
  return forget_deleted_keys(replica->document);
}

Status Core::open_space(const std::string& name, SpaceOptions options, Now now) {
  impl_->set_time(now);
  Status opened = impl_->spaces.open(name, options);
  if (opened) impl_->rebases.begin_record(*impl_->spaces.find(name));
  return opened;
}

Status Core::open_space(StoredSpace stored, Now now) {
  impl_->set_time(now);
  const bool is_registry = stored.name == devices_space && !options().devices.empty();
  Status opened = impl_->open(stored);
  // A hub needs the keys of its devices to listen, which it does before its first tick.
  if (opened && is_registry) impl_->registry.read_records();
  return opened;
}

Status Core::close_space(const std::string& name) {
  const Result<SpaceReplica*> space = impl_->find_open(name);
  if (!space) return space.error();
  if (!(*space)->durable) {
    return make_error(ErrorCode::invalid_argument,
                      "an ephemeral space exists only in memory; drop or delete it instead", name);
  }
  impl_->cache.release(**space);
  return {};
}

Status Core::drop_space(const std::string& name, const std::string& peer, Now now) {
  impl_->set_time(now);
  const Result<SpaceReplica*> space = impl_->find_open(name);
  return space ? impl_->removals.drop(**space, peer) : space.error();
}

void Core::cancel_drop(const std::string& name) {
  if (SpaceReplica* space = impl_->spaces.find(name)) impl_->removals.cancel_drop(*space);
}

Status Core::delete_space(const std::string& name, const std::string& author, Now now) {
  impl_->set_time(now);
  return impl_->removals.delete_everywhere(name, author);
}

Status Core::repair_space(const std::string& name, const std::string& peer, Now now) {
  impl_->set_time(now);
  const Result<SpaceReplica*> space = impl_->find_open(name);
  return space ? impl_->copies.repair(**space, peer) : space.error();
}

Result<Committed> Core::transact(const std::string& space, const std::string& author,
                                 const std::string& note,
                                 const std::function<Status(Transaction&)>& write, Now now) {
  impl_->set_time(now);
  const Result<SpaceReplica*> replica = impl_->find_open(space);
  if (!replica) return replica.error();
  return impl_->commits.transact(**replica, author, note, write);
}

Result<Committed> Core::take_up(const std::string& space, const EventPtr& event, Now now) {
  impl_->set_time(now);
  const Result<SpaceReplica*> replica = impl_->find_open(space);
  if (!replica) return replica.error();
  return impl_->commits.take_up(**replica, event);
}

const char* Core::receive(const std::string& from, std::string_view bytes, Now now) {
  impl_->set_time(now);
  return impl_->inbox.receive(from, bytes);
}

void Core::tick(Now now) {
  impl_->set_time(now);
  impl_->timekeeper.update();
  impl_->scheduler.tick();
}

void Core::persisted(std::uint64_t ticket, const Status& outcome, Now now) {
  impl_->set_time(now);
  impl_->commits.persisted(ticket, outcome);
}

void Core::loaded(Load load, Now now) {
  impl_->set_time(now);
  impl_->loads.loaded(load);
}

void Core::track_changes(const std::string& space, bool enabled) {
  if (SpaceReplica* replica = impl_->spaces.find(space)) replica->document.track_changes(enabled);
}

void Core::checkpoint(const std::string& space, bool whole) {
  SpaceReplica* replica = impl_->spaces.find(space);
  if (replica && replica->durable) impl_->log.checkpoint(*replica, whole);
}

void Core::sync_now() { impl_->window.end(); }

void Core::set_room(std::size_t bytes) { impl_->room.set(bytes); }

std::size_t Core::pack_idle() { return impl_->idle_memory.free_some(); }

void Core::add_peer(const std::string& name, Now now) {
  impl_->set_time(now);
  std::vector<std::string>& peers = impl_->context.options.peers;
  if (name.empty() || name == options().name) return;
  if (impl_->membership.has_overlay()) {
    if (std::ranges::find(peers, name) == peers.end()) peers.push_back(name);
    return impl_->membership.look_again(Micros{0});
  }
  const Peer* peer = impl_->peers.find(name);
  if (!peer) {
    impl_->peers.add(name, true);
  } else if (!peer->configured) {
    impl_->peers.set_configured(*peer, true);
    peers.push_back(name);
  }
}

void Core::remove_peer(const std::string& name) {
  std::erase(impl_->context.options.peers, name);
  const Peer* peer = impl_->peers.find(name);
  if (!peer || impl_->membership.has_overlay()) return;
  impl_->idle.stir(*peer);
  impl_->peers.set_configured(*peer, false);
  impl_->peers.stop_counting(*peer);
}

void Core::discovered(const std::string& name, Now now) {
  impl_->set_time(now);
  REJOIN_ASSERT(impl_->membership.has_overlay());
  if (transport::is_valid_name(name) && grant() == nullptr) impl_->neighbours.discovered(name);
}

StopProgress Core::hand_over(Now now) {
  impl_->set_time(now);
  StopProgress progress = impl_->departure.hand_over();
  sync_now();
  return progress;
}

void Core::doubt(const std::string& name, Now now) {
  impl_->set_time(now);
  const Peer* peer = impl_->peers.find(name);
  if (peer == nullptr) return;
  impl_->idle.doubt(*peer);
  // An unreachable peer may have reconnected. An overlay schedules its own attempts.
  if (peer->alive || !peer->configured || impl_->membership.has_overlay()) return;
  constexpr int attempts_per_interval = 20;
  const Micros earliest = peer->challenged_at + options().exchange_interval / attempts_per_interval;
  impl_->exchange.hurry(*peer, std::max(earliest, now.monotonic));
}

void Core::set_endpoint(const std::string& endpoint, Now now) {
  impl_->set_time(now);
  REJOIN_ASSERT(impl_->membership.has_overlay());
  impl_->context.options.overlay->endpoint = endpoint;
  impl_->membership.enter_anew();
  impl_->membership.look_again(Micros{0});
}

Status Core::remove_member(const std::string& member, const std::string& author, Now now) {
  impl_->set_time(now);
  return impl_->membership.remove(member, author);
}

Status Core::recall_members(const std::vector<std::string>& members, Now now) {
  impl_->set_time(now);
  return impl_->membership.recall(members);
}

Status Core::merge_cluster(const std::string& peer, const std::string& author, Now now) {
  impl_->set_time(now);
  return impl_->identities.merge_cluster(peer, author);
}

Status Core::invite_device(const std::string& name, const DeviceRecord::Invitation& invitation,
                           const std::string& author, Now now) {
  impl_->set_time(now);
  return impl_->registry.invite(name, invitation, author);
}

Status Core::enrol_device(const std::string& name, const std::string& key, Now now) {
  impl_->set_time(now);
  return impl_->registry.enrol(name, key);
}

Status Core::revoke_device(const std::string& name, const std::string& author, Now now) {
  impl_->set_time(now);
  return impl_->registry.revoke(name, author);
}

void Core::send_history(HistoryMessage message) {
  const Peer* peer = impl_->peers.find(message.peer);
  const std::string& space =
      std::visit([](const auto& body) -> const std::string& { return body.space; }, message.body);
  if (!peer || !peer->alive || !impl_->visibility.find_for(*peer, space)) return;
  // The hub would deny the events of a device that only reads.
  if (is_read_only(space) && std::holds_alternative<transport::History>(message.body)) return;
  std::visit([&](auto& body) { impl_->sender.send(*peer, std::move(body), 0); }, message.body);
}

// ---- Out ----

Outputs Core::take() {
  Outputs outputs;
  outputs.sends = take_sends();
  outputs.batch = take_batch();
  outputs.notices = take_notices();
  outputs.dials = take_dials();
  outputs.history = take_history();
  outputs.deadline = next_deadline();
  outputs.loads = take_loads();
  outputs.removed = take_removed();
  outputs.attachments = take_attachments();
  return outputs;
}

std::vector<Send> Core::take_sends() { return impl_->scheduler.take_sends(); }

std::shared_ptr<const PersistBatch> Core::take_batch() {
  trim_cache();
  return impl_->log.take_batch();
}

std::vector<Notice> Core::take_notices() {
  std::vector<Notice> taken = impl_->context.take_notices();
  impl_->changes.take(taken);
  return taken;
}

std::vector<Dial> Core::take_dials() { return impl_->neighbours.take_dials(); }

std::vector<HistoryMessage> Core::take_history() { return impl_->inbox.take_history(); }

std::vector<Load> Core::take_loads() { return impl_->loads.take(); }

std::vector<RemovedSpace> Core::take_removed() { return impl_->removals.take(); }

std::optional<ClockRecord> Core::take_clock_record(bool is_last) {
  return impl_->timekeeper.take_record(is_last);
}

std::chrono::microseconds Core::next_deadline() const { return impl_->scheduler.deadline(); }

}  // namespace rejoin::node
