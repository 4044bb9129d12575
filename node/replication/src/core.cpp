// The inputs and outputs of a Core.
#include <algorithm>
#include <utility>

#include "core_impl.h"
#include "host/hosting.h"
#include "host/paging.h"
#include "replica/copies.h"
#include "replica/currency.h"
#include "replica/writer.h"

namespace rejoin::node {

Core::Impl::Impl(CoreOptions options, Now now) : context(std::move(options), now) {
  if (members.has_overlay()) return;
  for (const std::string& name : std::exchange(context.options.peers, {})) {
    if (name != context.options.name && !peers.find(name)) peers.add(name, true);
  }
}

Error Core::Impl::not_open(const std::string& name) const {
  if (Status available = catalog.check_available(name); !available) return available.error();
  return make_error(ErrorCode::not_found, "the space is not open on this node", name);
}

void Core::Impl::start_member_list() {
  members.review_in(Micros{0});
  succession.start();
}

Status Core::Impl::load(StoredSpace& stored) {
  timekeeper.note_stored_write(stored.last_time);
  timekeeper.update();
  const Result<OpenSpace*> loaded = opener.load(stored);
  if (!loaded.ok()) return loaded.error();
  OpenSpace& space = **loaded;
  const Replica::Kind kind = space.replica.kind;
  clocks.compare_with_events(space.replica);
  if (kind == Replica::Kind::local) {
    uplink.restore_grant();
    held.restore();
    local_held.restore();
    debt_ledger.restore();
    return {};
  }
  if (const std::string& owner = identities.former_owner(); !owner.empty()) {
    driver.run(space, writer::replace_id,
               "the data directory belonged to '" + owner + "', which may still use the old id",
               writer::Heir::no);
  } else if (stored.last_writes_uncertain) {
    driver.run(space, writer::replace_id, writer::store_in_doubt, writer::Heir::yes);
  }
  if (kind == Replica::Kind::members) start_member_list();
  succession.review(space);
  removals.on_load(space);
  // A hub needs the keys of its devices to listen, which it does before its first tick.
  if (kind == Replica::Kind::devices && !context.options.devices.empty()) registry.read();
  return {};
}

Core::Core(CoreOptions options, Now now) : impl_(std::make_unique<Impl>(std::move(options), now)) {}
Core::~Core() = default;

// ---- Spaces ----

void Core::use_store(const PagedStorage& paged) {
  REJOIN_ASSERT(impl_->catalog.all().empty());
  impl_->context.paged = paged;
}

const CellCache* Core::cache() const { return impl_->context.paged.cache.get(); }

void Core::trim_cache() { impl_->cache.trim(); }

Status Core::forget_deleted(const std::string& name) {
  REJOIN_TRY_ASSIGN(OpenSpace* const space, impl_->waker.find(name));
  if (!space || !is_paged(space->replica.document())) return {};
  if (space->replica.copy.is_folding())
    return make_error(ErrorCode::busy, "the result of a merge is being stored", name);
  impl_->driver.run(*space, copies::discard);
  return forget_deleted_keys(space->replica.document());
}

Status Core::open_space(const std::string& name, SpaceOptions options, Now now) {
  return impl_->run(now, [&]() -> Status {
    const bool had_member_list = impl_->catalog.member_list() != nullptr;
    const Result<OpenSpace*> space = impl_->opener.open(name, options);
    if (!space) return space.error();
    if (name == members_space && !had_member_list) impl_->start_member_list();
    impl_->driver.run(**space, currency::begin_record);
    return {};
  });
}

Status Core::open_space(StoredSpace stored, Now now) {
  return impl_->run(now, [&] { return impl_->load(stored); });
}

Status Core::close_space(const std::string& name) {
  OpenSpace* space = impl_->catalog.find(name);
  if (space == nullptr) return impl_->catalog.has(name) ? Status() : impl_->not_open(name);
  if (!space->replica.durable) {
    return make_error(ErrorCode::invalid_argument,
                      "an ephemeral space exists only in memory; drop or delete it instead", name);
  }
  impl_->cache.release(*space);
  return {};
}

Status Core::delete_space(const std::string& name, const std::string& author, Now now) {
  return impl_->run(now, [&] { return impl_->removals.delete_everywhere(name, author); });
}

Status Core::repair_space(const std::string& name, const std::string& peer, Now now) {
  return impl_->run_on(name, now, [&](OpenSpace& space) -> Status {
    if (!is_paged(space.replica.document()))
      return make_error(ErrorCode::invalid_argument, "the space is not read from disk", name);
    const Result<const Peer*> source = find_copying_peer(impl_->peers, peer);
    return source ? impl_->driver.run(space, copies::repair, **source) : source.error();
  });
}

void Core::track_changes(const std::string& name, bool enabled) {
  if (OpenSpace* space = impl_->catalog.find(name))
    space->replica.document().track_changes(enabled);
}

void Core::checkpoint(const std::string& name, bool whole) {
  if (OpenSpace* space = impl_->try_wake(name))
    impl_->driver.run(*space, [&](Step& step) { step.checkpoint(whole); });
}

// ---- Inputs ----

Result<Committed> Core::transact(const std::string& space, const std::string& author,
                                 const std::string& note,
                                 const std::function<Status(Transaction&)>& write, Now now) {
  return impl_->run_on(
      space, now, [&](OpenSpace& open) { return impl_->driver.write(open, author, note, write); });
}

Result<Committed> Core::take_up(const std::string& space, const EventPtr& event, Now now) {
  return impl_->run_on(space, now, [&](OpenSpace& open) {
    return impl_->driver.run(open, commits::take_up, event);
  });
}

const char* Core::receive(const std::string& from, std::string_view bytes, Now now) {
  return receive_decoded(from, transport::decode(bytes), now);
}

const char* Core::receive_decoded(const std::string& from, Result<transport::Message> message,
                                  Now now) {
  return impl_->run(now, [&] { return impl_->inbox.receive(from, message); });
}

void Core::tick(Now now) {
  impl_->run(now, [&] { impl_->scheduler.tick(); });
}

void Core::persisted(std::uint64_t ticket, const Status& outcome, Now now) {
  impl_->run(now, [&] {
    if (!impl_->batches.end(ticket, outcome)) return;
    // New events leave before the reports that waited with them, so no report shows a false gap.
    impl_->scheduler.flush();
    impl_->sender.note_durable();
  });
}

void Core::loaded(Load load, Now now) {
  impl_->run(now, [&] {
    if (load.read_dormant) return impl_->inbox.deliver_deferred(impl_->waker.loaded(load));
    load.read_ahead ? impl_->read_aheads.loaded(load.ticket) : impl_->loads.loaded(load);
  });
}

void Core::sync_now() { impl_->log.close_window(); }

void Core::set_room(std::size_t bytes) { impl_->context.room.set(bytes); }

void Core::resize_cache(std::size_t bytes) {
  if (const auto& cache = impl_->context.paged.cache) {
    cache->bytes_max = std::min(bytes, options().cache.bytes_max);
  }
}

std::size_t Core::pack_idle() { return impl_->idle_memory.free_some(); }

void Core::send_history(HistoryMessage message) {
  const Peer* peer = impl_->peers.find(message.peer);
  const std::string& name =
      std::visit([](const auto& body) -> const std::string& { return body.space; }, message.body);
  const OpenSpace* space =
      peer && peer->alive && peer->policy.may_read(name) ? impl_->try_wake(name) : nullptr;
  // The hub would deny the events of a device that only reads.
  if (!space || (is_read_only(name) && std::holds_alternative<transport::History>(message.body)))
    return;
  std::visit([&](auto& body) { impl_->sender.send(*peer, std::move(body), 0, space->replica.id); },
             message.body);
}

// ---- Peers and members ----

void Core::add_peer(const std::string& name, Now now) {
  impl_->context.now = now;
  if (name.empty() || name == options().name) return;
  std::vector<std::string>& names = impl_->context.options.peers;
  if (impl_->members.has_overlay()) {
    if (std::ranges::count(names, name) == 0) names.push_back(name);
    if (grant() != nullptr) ++impl_->context.keys_version;
    return impl_->members.review_in(Micros{0});
  }
  const Peer* peer = impl_->peers.find(name);
  if (!peer) {
    impl_->peers.add(name, true);
  } else if (!std::exchange(impl_->peers.edit(*peer).configured, true)) {
    names.push_back(name);
  }
}

void Core::remove_peer(const std::string& name) {
  std::erase(impl_->context.options.peers, name);
  if (grant() != nullptr) ++impl_->context.keys_version;
  const Peer* peer = impl_->peers.find(name);
  if (!peer || impl_->members.has_overlay()) return;
  impl_->peers.wake(*peer);
  Peer& link = impl_->peers.edit(*peer);
  link.configured = link.belongs = false;
}

void Core::discovered(const std::string& name, Now now) {
  impl_->context.now = now;
  REJOIN_ASSERT(impl_->members.has_overlay());
  if (transport::is_valid_name(name) && grant() == nullptr) impl_->search.on_discovered(name);
}

StopProgress Core::hand_over(Now now) {
  StopProgress progress = impl_->run(now, [&] { return impl_->departure.hand_over(); });
  sync_now();
  return progress;
}

void Core::doubt(const std::string& name, Now now) {
  impl_->context.now = now;
  const Peer* peer = impl_->peers.find(name);
  if (peer == nullptr) return;
  impl_->links.doubt(*peer);
  // An unreachable peer may have reconnected. An overlay schedules its own attempts.
  if (peer->alive || !peer->configured || impl_->members.has_overlay()) return;
  constexpr int attempts_per_interval = 20;
  const Micros earliest = peer->challenged_at + options().exchange_interval / attempts_per_interval;
  impl_->peers.sync_by(*peer, std::max(earliest, now.monotonic));
}

void Core::set_endpoint(const std::string& endpoint, Now now) {
  impl_->context.now = now;
  std::optional<OverlayOptions>& overlay = impl_->context.options.overlay;
  REJOIN_ASSERT(overlay.has_value());
  overlay->endpoint = endpoint;
  impl_->members.is_stale = true;
  impl_->members.review_in(Micros{0});
}

Status Core::remove_member(const std::string& member, const std::string& author, Now now) {
  return impl_->run(now, [&] {
    return member == options().name ? impl_->absences.remove(member, author)
                                    : impl_->membership.expel(member, author);
  });
}

Status Core::admit_member(const std::string& member, const std::string& author, Now now) {
  return impl_->run(now, [&] { return impl_->membership.admit(member, author); });
}

bool Core::is_removed_member(const std::string& name) const {
  return impl_->hellos.is_removed(name);
}

Status Core::recall_members(const std::vector<std::string>& members, Now now) {
  return impl_->run(now, [&] { return impl_->membership.recall(members); });
}

Status Core::merge_cluster(const std::string& peer, const std::string& author, Now now) {
  return impl_->run(now, [&] { return impl_->identities.merge_cluster(peer, author); });
}

// ---- Outputs ----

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
  outputs.suspended = take_suspended();
  outputs.woken = take_woken();
  return outputs;
}

std::vector<Send> Core::take_sends() { return impl_->scheduler.take_sends(); }

std::shared_ptr<const PersistBatch> Core::take_batch() {
  trim_cache();
  return impl_->batches.take(false).batch;
}

std::vector<Notice> Core::take_notices() {
  std::vector<Notice> taken = std::exchange(impl_->context.notices, {});
  impl_->agenda.take_notices(taken);
  return taken;
}

std::vector<Dial> Core::take_dials() { return impl_->neighbours.take_dials(); }

std::vector<HistoryMessage> Core::take_history() { return impl_->inbox.take_history(); }

std::vector<Load> Core::take_loads() {
  std::vector<Load> loads = impl_->loads.take();
  impl_->waker.take_loads(loads);
  impl_->read_aheads.take(loads);
  return loads;
}

std::vector<RemovedSpace> Core::take_removed() { return impl_->removals.take(); }

std::optional<ClockRecord> Core::take_clock_record(bool is_last) {
  return impl_->timekeeper.take_record(is_last);
}

std::chrono::microseconds Core::next_deadline() const { return impl_->scheduler.deadline(); }

}  // namespace rejoin::node
