// What comes in goes to the parts that it is for; what they want to go out is collected.
#include "rejoin/node/core.h"

#include <algorithm>
#include <utility>

#include "core_impl.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/hosting.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/transport/routes.h"

namespace rejoin::node {

namespace {

constexpr std::size_t history_inbox_max = 64;

template <class... F>
struct Overloaded : F... {
  using F::operator()...;
};
template <class... F>
Overloaded(F...) -> Overloaded<F...>;

bool knows(const CoreOptions& options, const transport::Body& body) {
  if (std::holds_alternative<transport::Census>(body)) return options.takes_census;
  return options.takes_pieces || !std::holds_alternative<transport::Piece>(body);
}

}  // namespace

Parts::Parts(CoreOptions options, Now now)
    : context(std::move(options), now),
      timers(*this, context),
      changes(*this, context),
      spaces(*this, context),
      log(*this, context),
      own_ids(*this, context),
      peers(*this, context),
      identities(*this, context),
      clocks(*this, context),
      holdings(*this, context),
      membership(*this, context),
      neighbours(*this, context),
      interest(*this, context),
      broadcast(*this, context),
      exchange(*this, context),
      idle(*this, context),
      reports(*this, context),
      catch_up(*this, context),
      comparisons(*this, context),
      transfers(*this, context),
      sources(*this, context),
      census(*this, context),
      collection(*this, context),
      retirement(*this, context),
      sender(*this, context) {
  if (context.options.badge) identities.claim_disk();
  if (membership.has_overlay()) return;
  const std::vector<std::string> names = std::exchange(context.options.peers, {});
  for (const std::string& name : names) {
    if (name != context.options.name && !peers.find(name)) peers.add(name, true);
  }
  peers.refresh_view();
}

// ---- Spaces ----

Status Parts::open(StoredSpace& stored) {
  const Result<SpaceReplica*> loaded = spaces.load(stored);
  if (!loaded.ok()) return loaded.error();
  SpaceReplica& space = **loaded;
  for (const Peer& peer : peers.all()) {
    if (peer.incarnation != 0) holdings.expect_takeover(space, peer);
  }
  context.clock.restore(stored.last_time);
  clocks.compare_with_events(space);
  own_ids.was_loaded(space);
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

bool Parts::may_hear(const Peer& peer, const SpaceReplica& space) const {
  return membership.is_member(peer) || space.name == members_space;
}

bool Parts::hears(const Peer& peer, const SpaceReplica& space) const {
  return !holdings.lacks(space, peer) && may_hear(peer, space);
}

SpaceReplica* Parts::find_for(const Peer& peer, std::string_view name) const {
  SpaceReplica* space = spaces.find(name);
  return space && may_hear(peer, *space) ? space : nullptr;
}

// ---- Commits ----

Result<Committed> Parts::transact(SpaceReplica& space, const std::string& author,
                                  const std::string& note,
                                  const std::function<Status(Transaction&)>& write) {
  if (author.size() > limits::author_bytes_max || note.size() > limits::note_bytes_max) {
    return make_error(ErrorCode::limit_exceeded,
                      "a commit's author may have at most 256 bytes and its note at most 4096",
                      space.name);
  }
  if (!is_valid_utf8(author) || !is_valid_utf8(note)) {
    return make_error(ErrorCode::invalid_argument, "a commit's author or note is not valid UTF-8",
                      space.name);
  }
  if (space.durable && log.is_full()) {
    return make_error(ErrorCode::busy, "too many commits are waiting for the disk; try again later",
                      space.name);
  }
  clocks.watch_own();
  own_ids.make_ready(space);
  expiry.tell_time(space);
  const ReplicaId self = space.document.self();
  const Dot left_out{self, space.document.retired().get(self)};
  EventPtr event;
  {
    Transaction transaction = space.document.begin(
        TransactionOptions{context.clock.tick(context.now.wall_millis), author, note});
    if (peers.has_earlier()) write_as_first_release(transaction);
    if (Status status = write(transaction); !status.ok()) {
      transaction.abort();
      return status.error();
    }
    event = transaction.commit();
  }
  if (event) {
    if (is_counted(space)) ++context.counters.events_committed;
    retirement.named_again(space, left_out);
    if (space.durable) {
      log.add_own(space, event);
    } else {
      broadcast.push_soon(space, {event});
    }
    space.recent.add(event, space.durable ? space.gate() : 0, RecentEvents::from_here,
                     context.now.monotonic);
    changes.state(space);
  }
  Clock token = space.document.clock();
  return Committed{std::move(event), std::move(token)};
}

// It may leave before it is durable: whoever writes the same again writes this event.
Result<Committed> Parts::take_up(SpaceReplica& space, const EventPtr& event) {
  if (space.durable && log.is_full()) {
    return make_error(ErrorCode::busy, "too many commits are waiting for the disk; try again later",
                      space.name);
  }
  const Dot left_out{event->writer(), space.document.retired().get(event->writer())};
  const Result<Applied> applied = space.document.apply(*event);
  if (!applied.ok()) return applied.error();
  if (*applied != Applied::applied) return Committed{nullptr, space.document.clock()};
  ++context.counters.events_committed;
  retirement.named_again(space, left_out);
  if (space.durable) log.add(space, RecordKind::event, event->encoded());
  broadcast.push_soon(space, {event});
  space.recent.add(event, 0, RecentEvents::from_here, context.now.monotonic);
  changes.state(space);
  return Committed{event, space.document.clock()};
}

void Parts::persisted(std::uint64_t ticket, const Status& outcome) {
  auto written = log.ended(ticket, outcome);
  if (!written) return;
  for (Log::Written& one : *written) {
    SpaceReplica& space = *one.space;
    const ReplicaId self = space.document.self();
    const Clock& former = space.durable_part();
    const bool others = std::ranges::any_of(one.clock, [&](const auto& entry) {
      return entry.first != self && entry.second > former.get(entry.first);
    });
    broadcast.push_soon(space, space.became_durable(std::move(one.clock), log.durable()));
    broadcast.became_durable(space, others);
    changes.clock(space);
    if (peers.all().empty()) retirement.look_soon(space);  // no report comes
  }
  // New events leave before the reports that were kept back with them: whoever reads the report
  // then has the events already.
  flush();
  sender.open_gate(log.durable());
}

// ---- Messages ----

const char* Parts::receive(const std::string& from, std::string_view bytes) {
  constexpr const char* unknown = "unknown";
  if (!transport::is_valid_name(from) || from == context.options.name) {
    context.malformed("", "", "a message from a node with an invalid name");
    return unknown;
  }
  Result<transport::Message> decoded = transport::decode(bytes);
  if (decoded.ok()) {
    const char* kind = transport::kind_name(decoded->body);
    take(from, *decoded);
    return kind;
  }
  if (decoded.error().code == ErrorCode::unsupported_version) {
    identities.reject(from, transport::process_of_other_version, ErrorCode::unsupported_version,
                      decoded.error().message);
  } else {
    context.malformed(from, "", decoded.error().message);
  }
  return unknown;
}

// What is dropped, and who hears it.
void Parts::take(const std::string& from, transport::Message& message) {
  const CoreOptions& options = context.options;
  if (const auto* rejected = std::get_if<transport::Reject>(&message.body)) {
    if (message.receiver != 0 && message.receiver != peers.incarnation()) {
      ++context.counters.messages_stale;
      return;
    }
    ++context.counters.messages_rejected;
    if (context.limit("rejected " + from, notice_interval)) {
      const std::string refusal = "it rejected this node: " + rejected->reason;
      context.notice(Notice::Kind::rejected, "", from, refusal);
      identities.note_refusal(from, refusal);
    }
    return;
  }
  if (message.cluster != options.cluster) {
    return identities.reject(from, message.incarnation, ErrorCode::invalid_argument,
                             "'" + from + "' belongs to cluster '" + message.cluster + "', '" +
                                 options.name + "' to cluster '" + options.cluster + "'");
  }
  if (message.sender != from) {
    context.malformed(from, "", "it identifies itself as '" + message.sender + "'");
    identities.note_refusal(from, "the node at its address is '" + message.sender + "'");
    return;
  }
  if (message.incarnation == 0) return context.malformed(from, "", "its incarnation is 0");
  const Peer* peer = peers.find_or_add(from, message.incarnation);
  if (!peer) return;
  peers.note_message(*peer);
  if (message.incarnation == peer->incarnation) idle.note_message(*peer, message.body);
  if (const auto* hello = std::get_if<transport::Hello>(&message.body)) {
    return peers.on_hello(*peer, message.incarnation, *hello);
  }
  const bool confirmed = message.incarnation == peer->incarnation;
  const bool for_us = message.receiver == peers.incarnation();
  if (!confirmed) peers.challenge_in_time(*peer, message.incarnation);
  if (!confirmed || !for_us) {
    ++context.counters.messages_stale;
    return;
  }
  if (const auto* neighbour = std::get_if<transport::Neighbour>(&message.body)) {
    return neighbours.on_neighbour(*peer, *neighbour);
  }
  if (neighbours.standing(*peer) == Standing::none) return neighbours.tell_parted(*peer);
  // That it took us was lost on the way.
  if (neighbours.standing(*peer) == Standing::candidate) neighbours.become(*peer);
  if (!knows(options, message.body)) {
    return context.malformed(from, "", "its message kind is not one that this node advertised");
  }
  peers.heard(*peer);
  dispatch(*peer, message);
}

void Parts::dispatch(const Peer& peer, transport::Message& message) {
  std::visit(Overloaded{
                 [&](const transport::Summary& m) { exchange.on_summary(peer, m); },
                 [&](const transport::Digests& m) { exchange.on_digests(peer, m); },
                 [&](const transport::ClockReport& m) { reports.on_report(peer, m); },
                 [&](transport::Events& m) { broadcast.on_events(peer, m); },
                 [&](const transport::Ack& m) { broadcast.on_ack(peer, m); },
                 [&](transport::Chunk& m) { transfers.on_chunk(peer, m); },
                 [&](const transport::ChunkAck& m) { transfers.on_chunk_ack(peer, m); },
                 [&](const transport::Sketch& m) { comparisons.on_sketch(peer, m); },
                 [&](const transport::SketchAnswer& m) { comparisons.on_sketch_answer(peer, m); },
                 [&](const transport::Rumours& m) { membership.on_rumours(peer, m); },
                 [&](transport::WantHistory& m) { on_history(peer, m); },
                 [&](transport::WantParts& m) { sources.on_want_parts(peer, m); },
                 [&](transport::History& m) { on_history(peer, m); },
                 [&](transport::Census& m) { census.on_census(peer, m); },
                 [&](transport::Piece& m) { sender.on_piece(peer, m); },
                 [&](const transport::PieceAck& m) { sender.on_piece_ack(peer, m); },
                 [](const transport::Neighbour&) {},
                 [](const transport::Hello&) {},
                 [](const transport::Reject&) {},
             },
             message.body);
}

// Histories are only passed on.
template <class Body>
void Parts::on_history(const Peer& peer, Body& body) {
  const bool wanted =
      !peer.is_twin && find_for(peer, body.space) && history_inbox.size() < history_inbox_max;
  if (wanted) history_inbox.push_back({peer.name, std::move(body)});
}

void Parts::flush() {
  membership.tell_news();
  broadcast.flush();
}

std::vector<Send> Parts::take_sends() {
  flush();
  std::vector<Send> leaving;
  do {
    sender.take(leaving);
  } while (transfers.send_chunks());
  return leaving;
}

// ---- Time ----

void Parts::tick() {
  const Micros now = context.now.monotonic;
  clocks.watch_own();
  log.tick();
  window.tick();
  membership.tick();
  expiry.tick();
  for (std::uint32_t slot = 0; slot < peers.all().size(); ++slot) {
    const Peer& peer = peers.at(slot);
    if (idle.is_idle(peer)) {
      idle.tick(peer);
    } else {
      peers.tick(peer);
      exchange.tick(peer);
    }
    sender.tick(peer);
  }
  // Each can make the other due: a review requests the claim, and a won claim needs a review.
  while (std::min(own_ids.deadline(), succession.deadline()) <= now) {
    own_ids.tick();
    succession.tick();
  }
  while (timers.deadline() <= now) run(*spaces.all()[timers.first()]);
}

Micros Parts::deadline() const {
  Micros earliest =
      std::min({log.deadline(), window.deadline(), membership.deadline(), expiry.deadline(),
                timers.deadline(), own_ids.deadline(), succession.deadline()});
  for (const Peer& peer : peers.all()) {
    if (peers.is_dormant(peer)) continue;
    const Micros of_talk = idle.is_idle(peer)
                               ? idle.deadline(peer)
                               : std::min(exchange.deadline(peer), peers.deadline(peer));
    earliest = std::min({earliest, of_talk, sender.deadline(peer)});
  }
  return earliest;
}

void Parts::run(SpaceReplica& space) {
  const Micros now = context.now.monotonic;
  Micros next = never;
  const auto also = [&](Micros when) { next = std::min(next, when); };
  also(reports.drop_what_waited_too_long(space));
  census.run(space);
  retirement.run(space);
  collection.run(space);
  for (const Peer& peer : peers.all()) {
    if (peers.is_dormant(peer)) continue;
    holdings.at(space, peer);
    also(transfers.run(space, peer));
    if (!peer.alive || !hears(peer, space)) {
      broadcast.rest(space, peer);
      reports.rest(space, peer);
      continue;
    }
    also(broadcast.acknowledge_when_due(space, peer));
    also(reports.run(space, peer));
    also(broadcast.relay(space, peer));
    also(retirement.tell_when_due(space, peer));
  }
  also(census.deadline(space));
  also(collection.deadline(space));
  also(retirement.deadline(space));
  REJOIN_ASSERT(next > now);
  timers.set(space, next);
}

// ---- The public face ----

Core::Core(CoreOptions options, Now now) : impl_(std::make_unique<Impl>(std::move(options), now)) {}
Core::~Core() = default;

// ---- In ----

Status Core::open_space(const std::string& name, SpaceOptions options, Now now) {
  impl_->set_time(now);
  return impl_->spaces.open(name, options);
}

Status Core::open_space(StoredSpace stored, Now now) {
  impl_->set_time(now);
  return impl_->open(stored);
}

Result<Committed> Core::transact(const std::string& space, const std::string& author,
                                 const std::string& note,
                                 const std::function<Status(Transaction&)>& write, Now now) {
  impl_->set_time(now);
  SpaceReplica* replica = impl_->spaces.find(space);
  if (!replica)
    return make_error(ErrorCode::not_found, "the space is not open on this node", space);
  return impl_->transact(*replica, author, note, write);
}

Result<Committed> Core::take_up(const std::string& space, const EventPtr& event, Now now) {
  impl_->set_time(now);
  SpaceReplica* replica = impl_->spaces.find(space);
  if (!replica)
    return make_error(ErrorCode::not_found, "the space is not open on this node", space);
  return impl_->take_up(*replica, event);
}

const char* Core::receive(const std::string& from, std::string_view bytes, Now now) {
  impl_->set_time(now);
  return impl_->receive(from, bytes);
}

void Core::tick(Now now) {
  impl_->set_time(now);
  impl_->tick();
}

void Core::persisted(std::uint64_t ticket, const Status& outcome, Now now) {
  impl_->set_time(now);
  impl_->persisted(ticket, outcome);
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

void Core::doubt(const std::string& name, Now now) {
  impl_->set_time(now);
  if (const Peer* peer = impl_->peers.find(name)) impl_->idle.doubt(*peer);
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

void Core::send_history(HistoryMessage message) {
  const Peer* peer = impl_->peers.find(message.peer);
  const std::string& space =
      std::visit([](const auto& body) -> const std::string& { return body.space; }, message.body);
  if (!peer || !peer->alive || !impl_->find_for(*peer, space)) return;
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
  return outputs;
}

std::vector<Send> Core::take_sends() { return impl_->take_sends(); }

std::shared_ptr<const PersistBatch> Core::take_batch() { return impl_->log.take_batch(); }

std::vector<Notice> Core::take_notices() {
  std::vector<Notice> taken = impl_->context.take_notices();
  impl_->changes.take(taken);
  return taken;
}

std::vector<Dial> Core::take_dials() { return impl_->neighbours.take_dials(); }

std::vector<HistoryMessage> Core::take_history() { return std::exchange(impl_->history_inbox, {}); }

std::chrono::microseconds Core::next_deadline() const { return impl_->deadline(); }

}  // namespace rejoin::node
