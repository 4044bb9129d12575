#include "peers/sender.h"

#include <algorithm>
#include <utility>

#include "wire/routes.h"

namespace rejoin::node {

namespace {

constexpr std::size_t unqueued_chunks_max = 8;

std::optional<Outflow::Stream> stream_of(const transport::Body& body, SpaceId space) {
  using namespace transport;
  if (std::holds_alternative<Events>(body)) return Flow::events_of(space);
  if (std::holds_alternative<Chunk>(body) || std::holds_alternative<transport::Sketch>(body) ||
      std::holds_alternative<transport::History>(body)) {
    return Flow::bulk_of(space);
  }
  // A peer that waits to be accepted may not acknowledge anything until then.
  if (std::holds_alternative<Neighbour>(body)) return std::nullopt;
  const auto* attachment = std::get_if<transport::Attachment>(&body);
  const bool is_content = attachment && attachment->kind == transport::Attachment::Kind::chunk;
  return is_content ? Flow::attachments : Outflow::control;
}

}  // namespace

// ---- Queueing ----

std::string Sender::encode(std::uint64_t receiver, transport::Body body) const {
  return transport::encode(transport::Message{options().cluster, options().name,
                                              peers_.incarnation(), receiver, std::move(body)});
}

std::string Sender::encode_events(std::uint64_t receiver, transport::Events body) {
  if (!last_events_ || last_events_->body.events != body.events ||
      last_events_->body.space != body.space) {
    transport::Message message{options().cluster, options().name, peers_.incarnation(), receiver,
                               std::move(body)};
    transport::SharedEncoding encoding(message);
    last_events_ = {std::get<transport::Events>(std::move(message.body)), std::move(encoding)};
  }
  return last_events_->encoding.for_receiver(receiver);
}

void Sender::send(const Peer& peer, transport::Body body, Position barrier, SpaceId space) {
  REJOIN_ASSERT(peer.incarnation != 0);
  const char* kind = transport::kind_name(body);
  peers_.note_traffic(peer, body);
  if (barrier == log_.next()) log_.close_window();
  const std::optional<Outflow::Stream> stream = stream_of(body, space);
  auto* events = std::get_if<transport::Events>(&body);
  const bool resumes = (events && events->events.size() == 1) || stream == Flow::attachments;
  if (stream == Flow::attachments) ++peers_.edit(peer).flow.unqueued_chunks;
  if (const auto* chunk = std::get_if<transport::Chunk>(&body)) {
    const std::uint64_t bytes = chunk->bytes.size() + Flow::envelope_bytes(options(), chunk->space);
    peers_.edit(peer).flow.pace.spend(bytes, now());
  }
  std::string bytes = events ? encode_events(peer.incarnation, std::move(*events))
                             : encode(peer.incarnation, std::move(body));
  Send message{peer.name, std::move(bytes), kind, peer.incarnation};
  if (!outbox_.add({std::move(message), stream, resumes}, barrier, log_.durable())) {
    ++counters().messages_kept_back;
  }
}

void Sender::send_to_stranger(const std::string& name, std::uint64_t process,
                              transport::Body body) {
  const char* kind = transport::kind_name(body);
  // The outgoing connection may lead to another process with the name, which is not rejected.
  const bool is_addressed = std::holds_alternative<transport::Reject>(body) &&
                            process != transport::process_of_other_version;
  outbox_.add({Send{name, encode(is_addressed ? process : 0, std::move(body)), kind, process}}, 0,
              log_.durable());
}

// ---- Leaving ----

void Sender::leave(Flow& flow, Send message, std::string_view content, std::vector<Send>& leaving) {
  // Chunks were counted in send().
  if (flow.pace.is_bounded() && content != "chunk") flow.pace.spend(message.bytes.size(), now());
  leaving.push_back(std::move(message));
}

void Sender::take(std::vector<Send>& leaving) {
  last_events_.reset();
  for (Outgoing& message : outbox_.take()) {
    Send& send = message.send;
    const Peer* peer = peers_.find(send.to, send.process);
    if (!peer) {
      leaving.push_back(std::move(send));
      continue;
    }
    Flow& flow = peers_.edit(*peer).flow;
    if (message.stream == Flow::attachments) flow.unqueued_chunks = 0;
    if (message.stream && peer->alive) {
      schedule(*peer);
      if (!flow.out.passes(send.bytes.size(), now())) {
        flow.out.add(
            {*message.stream, std::move(send.bytes), send.kind, ++last_queued_, message.resumes});
        continue;
      }
    }
    const char* kind = send.kind;
    leave(flow, std::move(send), kind, leaving);
  }
  for (const Slot slot : scheduled_) drain(peers_.at(slot), leaving);
  scheduled_.clear();
}

void Sender::drain(const Peer& peer, std::vector<Send>& leaving) {
  Flow& flow = peers_.edit(peer).flow;
  flow.is_scheduled = false;
  while (peer.alive) {
    auto next = flow.out.next(now());
    if (!next) break;
    if (auto* whole = std::get_if<Outflow::Whole>(&*next)) {
      leave(flow, Send{peer.name, std::move(whole->bytes), whole->kind, peer.incarnation},
            whole->kind, leaving);
      continue;
    }
    auto& piece = std::get<transport::Piece>(*next);
    const char* content = flow.out.kind_of(piece.message);
    leave(flow,
          Send{peer.name, encode(peer.incarnation, std::move(piece)),
               transport::kind_name(transport::Piece{}), peer.incarnation},
          content, leaving);
  }
  if (flow.has_skipped && !flow.out.is_waiting()) {
    flow.has_skipped = false;
    peers_.sync_by(peer, now());
  }
}

// ---- Pieces ----

std::optional<transport::Message> Sender::on_piece(const Peer& peer, transport::Piece& piece) {
  const std::size_t bytes_max = peer.policy.trusted ? options().incoming_transfer_bytes_max
                                                    : peer.policy.permissions.space_bytes_max;
  Inflow::Taken taken = peers_.edit(peer).flow.in.take(std::move(piece), bytes_max, now());
  const char* kind = transport::kind_name(taken.answer);
  outbox_.add({Send{peer.name, encode(peer.incarnation, taken.answer), kind, peer.incarnation}}, 0,
              log_.durable());
  if (!taken.message) return std::nullopt;
  Result<transport::Message> whole = transport::decode(*taken.message);
  if (whole.ok() && !std::holds_alternative<transport::Piece>(whole->body))
    return *std::move(whole);
  malformed(peer.name, "",
            whole.ok() ? "a message piece is nested in another piece" : whole.error().message);
  return std::nullopt;
}

void Sender::on_piece_ack(const Peer& peer, const transport::PieceAck& answer) {
  peers_.edit(peer).flow.out.answered(answer, now());
  schedule(peer);
}

// ---- Links ----

void Sender::reset(const Peer& peer) {
  Flow& flow = peers_.edit(peer).flow;
  flow.out = Outflow();
  flow.in = Inflow();
  flow.unqueued_chunks = 0;
}

void Sender::schedule(const Peer& peer) {
  if (!std::exchange(peers_.edit(peer).flow.is_scheduled, true)) scheduled_.push_back(peer.slot);
}

void Sender::tick(const Peer& peer) {
  Flow& flow = peers_.edit(peer).flow;
  flow.in.drop_older_than(now() - options().transfer_timeout);
  if (!peer.alive && flow.out.buffered() > 0 &&
      now() - peer.last_heard >= options().transfer_timeout) {
    flow.out.drop();
  }
  if (flow.out.deadline() <= now()) {
    flow.out.tick(now(), peers_.silent_for(&peer));
    schedule(peer);
  }
}

// The outbox takes a few chunks at a time, because only then can the link's queue be judged.
AttachmentQueue Sender::attachment_queue(const Peer& peer) {
  Flow& flow = peers_.edit(peer).flow;
  const bool is_waiting = flow.out.is_waiting(Flow::attachments);
  const std::size_t unqueued_max = is_waiting || flow.pace.is_bounded() ? 1 : unqueued_chunks_max;
  if (flow.unqueued_chunks >= unqueued_max || flow.out.is_full(Flow::attachments) ||
      (is_waiting && flow.pace.is_bounded()) ||
      flow.pace.wait(transport::attachment_chunk_bytes_max, now()) > Micros{0}) {
    return AttachmentQueue::full;
  }
  return flow.unqueued_chunks > 0 || flow.out.is_busy(Flow::attachments) ? AttachmentQueue::has_room
                                                                         : AttachmentQueue::empty;
}

std::size_t Sender::buffered_bytes() const {
  std::size_t bytes = outbox_.gated_bytes();
  for (const Peer& peer : peers_.all()) bytes += peer.flow.in.buffered();
  for (const Peer& peer : peers_.devices()) bytes += peer.flow.in.buffered();
  return bytes;
}

}  // namespace rejoin::node
