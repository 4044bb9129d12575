#include "inbox.h"

#include "broadcast/broadcast.h"
#include "catch_up/comparisons.h"
#include "catch_up/exchange.h"
#include "catch_up/report_queue.h"
#include "catch_up/reports.h"
#include "fleet/devices.h"
#include "garbage/census.h"
#include "idle/idle_links.h"
#include "membership/membership.h"
#include "membership/neighbours.h"
#include "peers/identities.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "rejoin/transport/routes.h"
#include "sending/sender.h"
#include "space/loads.h"
#include "space/removals.h"
#include "transfers/copies.h"
#include "transfers/transfers.h"

namespace rejoin::node {

namespace {

constexpr std::size_t history_inbox_max = 64;
constexpr std::size_t history_inbox_devices_max = 16;  // so that there is room for members

template <class... F>
struct Overloaded : F... {
  using F::operator()...;
};
template <class... F>
Overloaded(F...) -> Overloaded<F...>;

bool knows(const CoreOptions& options, const transport::Body& body) {
  return options.takes_attachments || !std::holds_alternative<transport::Attachment>(body);
}

bool brings_writes(const transport::Body& body) {
  return std::holds_alternative<transport::Events>(body) ||
         std::holds_alternative<transport::Chunk>(body);
}

}  // namespace

const char* Inbox::receive(const std::string& from, std::string_view bytes) {
  constexpr const char* unknown = "unknown";
  if (!transport::is_valid_name(from) || from == options().name) {
    context_.malformed("", "", "a message from a node with an invalid name");
    return unknown;
  }
  Result<transport::Message> decoded = transport::decode(bytes);
  if (decoded.ok()) {
    const char* kind = transport::kind_name(decoded->body);
    take(from, *decoded);
    return kind;
  }
  if (decoded.error().code == ErrorCode::unsupported_version) {
    uses_.identities.reject(from, transport::process_of_other_version,
                            ErrorCode::unsupported_version, decoded.error().message);
  } else {
    context_.malformed(from, "", decoded.error().message);
  }
  return unknown;
}

void Inbox::take(const std::string& from, transport::Message& message) {
  if (const auto* rejected = std::get_if<transport::Reject>(&message.body)) {
    if (message.receiver != 0 && message.receiver != uses_.peers.incarnation()) {
      ++counters().messages_stale;
      return;
    }
    ++counters().messages_rejected;
    if (limit("rejected " + from, notice_interval)) {
      const std::string refusal = "it rejected this node: " + rejected->reason;
      notice(Notice::Kind::rejected, "", from, refusal);
      uses_.identities.note_refusal(from, refusal);
    }
    return;
  }
  if (message.cluster != options().cluster) {
    return uses_.identities.reject(from, message.incarnation, ErrorCode::invalid_argument,
                                   "'" + from + "' belongs to cluster '" + message.cluster +
                                       "', '" + options().name + "' to cluster '" +
                                       options().cluster + "'");
  }
  if (message.sender != from) {
    context_.malformed(from, "", "it identifies itself as '" + message.sender + "'");
    uses_.identities.note_refusal(from, "the node at its address is '" + message.sender + "'");
    return;
  }
  if (message.incarnation == 0) return context_.malformed(from, "", "its incarnation is 0");
  const Peer* peer = uses_.peers.find_or_add(from, message.incarnation);
  if (!peer) return;
  uses_.peers.note_message(*peer);
  if (message.incarnation == peer->incarnation) uses_.idle.note_message(*peer, message.body);
  if (const auto* hello = std::get_if<transport::Hello>(&message.body)) {
    return uses_.peers.on_hello(*peer, message.incarnation, *hello);
  }
  const bool confirmed = message.incarnation == peer->incarnation;
  const bool for_us = message.receiver == uses_.peers.incarnation();
  if (!confirmed) uses_.peers.challenge_in_time(*peer, message.incarnation);
  if (!confirmed || !for_us) {
    ++counters().messages_stale;
    return;
  }
  if (const auto* neighbour = std::get_if<transport::Neighbour>(&message.body)) {
    return uses_.neighbours.on_neighbour(*peer, *neighbour);
  }
  if (uses_.neighbours.standing(*peer) == Standing::none)
    return uses_.neighbours.tell_parted(*peer);
  // That it took us was lost on the way.
  if (uses_.neighbours.standing(*peer) == Standing::candidate) uses_.neighbours.become(*peer);
  if (!knows(options(), message.body)) {
    return context_.malformed(from, "", "its message kind is not one that this node advertised");
  }
  uses_.peers.heard(*peer);
  if (uses_.membership.is_stopping() && brings_writes(message.body)) return;  // see Departure
  if (peer->is_device && !uses_.devices.admits(*peer, message.body)) return;
  // An answer that needs unreadable cells is like a lost one: the peer asks again.
  const Status handled = catch_load_error([&] { dispatch(*peer, message); });
  if (!handled.ok()) context_.load_failed("", handled.error(), from);
  uses_.report_queue.drain(*peer);
  if (peer->is_device) uses_.devices.note_progress(*peer);
}

void Inbox::dispatch(const Peer& peer, transport::Message& message) {
  std::visit(
      Overloaded{
          [&](const transport::Summary& m) { uses_.exchange.on_summary(peer, m); },
          [&](const transport::Digests& m) { uses_.exchange.on_digests(peer, m); },
          [&](const transport::ClockReport& m) { uses_.reports.on_report(peer, m); },
          [&](transport::Events& m) { uses_.loads.on_events(peer, m); },
          [&](const transport::Ack& m) { uses_.broadcast.on_ack(peer, m); },
          [&](transport::Chunk& m) { uses_.transfers.on_chunk(peer, m); },
          [&](const transport::ChunkAck& m) { uses_.transfers.on_chunk_ack(peer, m); },
          [&](const transport::Sketch& m) { uses_.comparisons.on_sketch(peer, m); },
          [&](const transport::SketchAnswer& m) { uses_.comparisons.on_sketch_answer(peer, m); },
          [&](const transport::Rumours& m) { uses_.membership.on_rumours(peer, m); },
          [&](transport::WantHistory& m) { on_history(peer, m); },
          [](const transport::WantParts&) {},
          [&](transport::History& m) { on_history(peer, m); },
          [&](transport::Census& m) { uses_.census.on_census(peer, m); },
          [&](const transport::Copy& m) { on_copy(peer, m); },
          [&](transport::Attachment& m) { on_attachment(peer, m); },
          [&](transport::Piece& m) { uses_.sender.on_piece(peer, m); },
          [&](const transport::PieceAck& m) { uses_.sender.on_piece_ack(peer, m); },
          [](const transport::Neighbour&) {},
          [](const transport::Hello&) {},
          [](const transport::Reject&) {},
      },
      message.body);
}

void Inbox::on_copy(const Peer& peer, const transport::Copy& message) {
  using Kind = transport::Copy::Kind;
  if (message.kind == Kind::check) return uses_.removals.on_check(peer, message);
  if (message.kind == Kind::confirmation) return uses_.removals.on_confirmation(peer, message);
  if (message.kind == Kind::deletion) return uses_.removals.on_deletion(message.space);
  uses_.copies.on_copy(peer, message);
}

void Inbox::on_attachment(const Peer& peer, transport::Attachment& message) {
  if (peer.is_twin || uses_.visibility.find_for(peer, message.space) == nullptr) return;
  attachments_.push_back({peer.name, std::move(message)});
}

template <class Body>
void Inbox::on_history(const Peer& peer, Body& body) {
  const bool wanted =
      !peer.is_twin && uses_.visibility.find_for(peer, body.space) &&
      history_.size() < (peer.is_device ? history_inbox_devices_max : history_inbox_max);
  if (wanted) history_.push_back({peer.name, std::move(body)});
}

}  // namespace rejoin::node
