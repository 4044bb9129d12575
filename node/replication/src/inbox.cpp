#include "inbox.h"

#include <type_traits>

#include "cluster/device_status.h"
#include "common/overloaded.h"
#include "host/hosting.h"
#include "host/paging.h"
#include "replica/copies.h"
#include "replica/machine.h"
#include "replica/push.h"
#include "replica/reconciliation.h"
#include "replica/rounds.h"
#include "replica/transfers.h"
#include "wire/routes.h"

namespace rejoin::node {

namespace {

constexpr std::size_t history_inbox_max = 64;
// Holds the answers to all questions that a node asks at once, and leaves room for members.
constexpr std::size_t history_inbox_untrusted_max = history_inbox_max / 2;

bool brings_writes(const transport::Body& body) {
  return std::holds_alternative<transport::Events>(body) ||
         std::holds_alternative<transport::Chunk>(body);
}

// A replica that is being dropped must not acknowledge a write, or promise to keep an attachment.
bool relies_on_receiver(const transport::Body& body) {
  const auto* attachment = std::get_if<transport::Attachment>(&body);
  return attachment != nullptr ? attachment->kind == transport::Attachment::Kind::check
                               : brings_writes(body);
}

const std::string* space_named_in(const transport::Body& body) {
  return std::visit(
      [](const auto& message) -> const std::string* {
        if constexpr (requires { message.space; }) return &message.space;
        return nullptr;
      },
      body);
}

// An estimate of its memory. Messages of the other kinds are small, or come one at a time.
std::size_t payload_bytes(const transport::Body& body) {
  if (const auto* chunk = std::get_if<transport::Chunk>(&body)) return chunk->bytes.size();
  const auto* message = std::get_if<transport::Events>(&body);
  constexpr std::size_t other_bytes = 16U << 10;
  if (message == nullptr) return other_bytes;
  std::size_t bytes = 0;
  for (const EventPtr& event : message->events) bytes += sizeof(Event) + event->encoded().size();
  return bytes;
}

}  // namespace

// ---- Checks ----

const char* Inbox::receive(const std::string& from, Result<transport::Message>& decoded) {
  constexpr const char* unknown = "unknown";
  if (!transport::is_valid_name(from) || from == options().name) {
    malformed("", "", "a message from a node with an invalid name");
    return unknown;
  }
  if (decoded.ok()) {
    const char* kind = transport::kind_name(decoded->body);
    take(from, *decoded);
    return kind;
  }
  if (decoded.error().code == ErrorCode::unsupported_version) {
    uses_.peers.note_other_protocol(from);
    uses_.hellos.reject(from, transport::process_of_other_version, ErrorCode::unsupported_version,
                        decoded.error().message);
  } else {
    malformed(from, "", decoded.error().message);
  }
  return unknown;
}

// Returns whether the message is from a node of this cluster, and is not a rejection.
bool Inbox::check_envelope(const std::string& from, const transport::Message& message) {
  if (const auto* rejection = std::get_if<transport::Reject>(&message.body)) {
    const bool is_stale = message.receiver != 0 && message.receiver != uses_.peers.incarnation();
    ++(is_stale ? counters().messages_stale : counters().messages_rejected);
    if (is_stale || !limit("rejected " + from, notice_interval)) return false;
    const std::string refusal = "it rejected this node: " + rejection->reason;
    notice(Notice::Kind::rejected, "", from, refusal);
    uses_.hellos.note_refusal(from, refusal);
  } else if (message.cluster != options().cluster) {
    uses_.hellos.reject(from, message.incarnation, ErrorCode::invalid_argument,
                        "'" + from + "' belongs to cluster '" + message.cluster + "', '" +
                            options().name + "' to cluster '" + options().cluster + "'");
  } else if (message.sender != from) {
    malformed(from, "", "it identifies itself as '" + message.sender + "'");
    uses_.hellos.note_refusal(from, "the node at its address is '" + message.sender + "'");
  } else if (message.incarnation == 0) {
    malformed(from, "", "its incarnation is 0");
  } else {
    return true;
  }
  return false;
}

void Inbox::take(const std::string& from, transport::Message& message) {
  if (!check_envelope(from, message)) return;
  const Peer* found = uses_.links.find_or_add(from, message.incarnation);
  if (found == nullptr) return;
  Peer& peer = uses_.peers.edit(*found);
  transport::Body& body = message.body;
  peer.last_message = now();
  const bool confirmed = message.incarnation == peer.incarnation;
  if (confirmed) uses_.peers.note_traffic(peer, body);
  if (const auto* hello = std::get_if<transport::Hello>(&body))
    return on_hello(peer, message.incarnation, *hello);
  const bool for_us = message.receiver == uses_.peers.incarnation();
  if (!confirmed) uses_.hellos.challenge_if_due(peer, message.incarnation);
  if (!confirmed || !for_us) {
    ++counters().messages_stale;
    return;
  }
  if (const auto* neighbour = std::get_if<transport::Neighbour>(&body))
    return uses_.neighbours.on_message(peer, *neighbour);
  if (peer.is(Standing::none)) return uses_.neighbours.tell_parted(peer);
  if (peer.is_asked()) uses_.neighbours.accept(peer);  // its acceptance was lost
  note_heard(peer);
  const std::string* name = space_named_in(body);
  OpenSpace* space = name != nullptr ? uses_.catalog.find_for(peer, *name) : nullptr;
  if (space && space->loan && uses_.leases.defer(*space, peer, body, payload_bytes(body))) return;
  deliver(peer, body);
}

void Inbox::deliver_deferred(std::vector<DeferredMessage> messages) {
  for (DeferredMessage& message : messages) {
    const Peer& peer = uses_.peers.at(message.peer);
    if (peer.epoch == message.epoch && peer.alive) deliver(uses_.peers.edit(peer), message.body);
  }
}

void Inbox::deliver(Peer& peer, transport::Body& body) {
  const std::string from = peer.name;
  if (uses_.members.is_stopping && brings_writes(body)) return;  // see departure.h
  const Result<bool> is_awake = wake_space_of(peer, body);
  if (!is_awake) return load_failed("", is_awake.error(), from);
  if (!*is_awake) return;
  if (!peer.policy.trusted && !uses_.admission.admits(peer, body)) return;
  // An answer that needs unreadable cells is like a lost one: the peer asks again.
  const Status handled = catch_load_error([&] { dispatch(peer, body); });
  if (!handled.ok()) load_failed("", handled.error(), from);
  uses_.anti_entropy.request_reports(peer);
  if (!peer.policy.trusted && DeviceSync(uses_.catalog, peer).is_level())
    peer.device.synced_at = now();
}

void Inbox::on_hello(const Peer& from, std::uint64_t sender, const transport::Hello& hello) {
  uses_.peers.other_protocols.erase(from.name);
  const auto [peer, has_answered] = uses_.handshake.on_hello(from, sender, hello);
  if (peer == nullptr) return;
  const bool is_believed = hello.self && peer->policy.trusted;
  if (is_believed) uses_.uplink.note_grant(*peer, hello.self->terms.grant);
  if (peer->is_asked()) uses_.neighbours.ask(*peer);
  if (peer->is(Standing::neighbour)) note_heard(*peer);
  if (is_believed) uses_.clocks.note(*peer, hello.self->clock, has_answered);
}

void Inbox::note_heard(const Peer& peer) {
  if (!peer.alive) uses_.membership.on_peer_up(peer);
  uses_.links.note_heard(peer);
}

// ---- Routing ----

// Returns whether to handle the message now. A late acknowledgement is not worth a load.
Result<bool> Inbox::wake_space_of(const Peer& peer, transport::Body& body) {
  const std::string* name = space_named_in(body);
  const bool is_acknowledgement = std::holds_alternative<transport::Ack>(body) ||
                                  std::holds_alternative<transport::ChunkAck>(body);
  if (name == nullptr || is_acknowledgement || !peer.policy.may_read(*name)) return true;
  if (OpenSpace* space = uses_.catalog.find(*name)) {
    space->note_use();
    return !space->replica.is_leaving || !relies_on_receiver(body);
  }
  REJOIN_TRY_ASSIGN(const std::optional<DormantRow> row, uses_.dormant.find(*name));
  if (!row) return true;
  if (uses_.waker.wakes_later(*row, peer, body, payload_bytes(body))) return false;
  REJOIN_TRY(uses_.waker.wake(*row));
  return true;
}

OpenSpace* Inbox::find_or_decline(const Peer& peer, const std::string& name) {
  OpenSpace* space = uses_.catalog.find_for(peer, name);
  return space != nullptr ? space : uses_.opener.decline_unless_carried(peer, name);
}

void Inbox::dispatch(const Peer& peer, transport::Body& body) {
  const auto find = [&](const auto& message) {
    return uses_.catalog.find_for(peer, message.space);
  };
  const auto run = [&](OpenSpace* space, const auto& input, auto& message, auto... more) {
    if (space != nullptr) uses_.driver.run(*space, input, peer, message, more...);
  };
  std::visit(Overloaded{
                 [&](const transport::Summary& m) {
                   if (m.life != uses_.members.liveness_hash()) uses_.gossip.send_all(peer);
                   uses_.anti_entropy.on_summary(peer, m);
                 },
                 [&](const transport::Digests& m) {
                   uses_.anti_entropy.on_digests(peer, m.digests);
                   for (const std::string& name : uses_.anti_entropy.take_absences())
                     uses_.rare.note_absence(name);
                 },
                 [&](const transport::Range& m) { uses_.anti_entropy.on_range(peer, m); },
                 [&](const transport::ClockReport& m) { on_report(peer, m); },
                 [&](transport::Events& m) {
                   if (OpenSpace* space = find_or_decline(peer, m.space))
                     uses_.loads.on_events(*space, peer, m);
                 },
                 [&](const transport::Ack& m) { run(find(m), push::on_ack, m); },
                 [&](transport::Chunk& m) {
                   run(find_or_decline(peer, m.space), machine::on_chunk, m,
                       uses_.slots.may_buffer(peer, m.bytes.size()));
                 },
                 [&](const transport::ChunkAck& m) { run(find(m), transfers::on_chunk_ack, m); },
                 [&](const transport::Sketch& m) {
                   run(find_or_decline(peer, m.space), machine::on_sketch, m);
                 },
                 [&](const transport::SketchAnswer& m) {
                   run(find_or_decline(peer, m.space), reconciliation::on_answer, m);
                 },
                 [&](transport::Census& m) { run(find(m), rounds::on_tally, m); },
                 [&](const transport::Copy& m) { on_copy(peer, m); },
                 [&](const transport::Rumours& m) { uses_.gossip.on_rumours(peer, m); },
                 [&](transport::WantHistory& m) { on_history(peer, m); },
                 [&](transport::History& m) { on_history(peer, m); },
                 [&](transport::Attachment& m) {
                   if (peer.policy.primary && find(m))
                     attachments_.push_back({peer.name, std::move(m)});
                 },
                 [&](transport::Piece& m) {
                   if (auto whole = uses_.sender.on_piece(peer, m))
                     take(std::string(peer.name), *whole);
                 },
                 [&](const transport::PieceAck& m) { uses_.sender.on_piece_ack(peer, m); },
                 [](const transport::Neighbour&) {},
                 [](const transport::Hello&) {},
                 [](const transport::Reject&) {},
             },
             body);
}

void Inbox::on_report(const Peer& peer, const transport::ClockReport& message) {
  OpenSpace* space = find_or_decline(peer, message.space);
  if (space == nullptr) return;
  if (!message.applied.includes(message.durable)) {
    return malformed(peer.name, message.space,
                     "it reports more durable writes than applied writes");
  }
  uses_.peers.edit(peer).sync.reports.note_report(space->replica.id,
                                                  !message.want_reply && !message.gap);
  uses_.driver.run(*space, machine::on_report, peer, message, uses_.slots.has_slot(peer));
}

void Inbox::on_copy(const Peer& peer, const transport::Copy& message) {
  using Kind = transport::Copy::Kind;
  if (message.kind == Kind::check) return uses_.removals.on_check(peer, message);
  if (message.kind == Kind::confirmation) return uses_.removals.on_confirmation(peer, message);
  if (message.kind == Kind::deletion) return uses_.removals.on_deletion(message.space);
  OpenSpace* space = uses_.catalog.find_for(peer, message.space);
  if (space == nullptr) return;
  if (message.kind == Kind::state)
    return uses_.driver.run(*space, machine::on_state_request, peer, uses_.slots.has_slot(peer));
  uses_.driver.run(*space, copies::on_message, peer, message,
                   message.kind == Kind::request && uses_.slots.free_slot(peer));
}

template <class Body>
void Inbox::on_history(const Peer& peer, Body& body) {
  const bool is_wanted =
      peer.policy.primary && uses_.catalog.find_for(peer, body.space) &&
      history_.size() < (peer.policy.trusted ? history_inbox_max : history_inbox_untrusted_max);
  if (is_wanted) history_.push_back({peer.name, std::move(body)});
}

}  // namespace rejoin::node
