#include "sending/sender.h"

#include <utility>
#include <variant>

#include "catch_up/exchange.h"
#include "fleet/devices.h"
#include "idle/idle_links.h"
#include "inbox.h"
#include "peers/peers.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/transport/routes.h"
#include "space/log.h"
#include "space/spaces.h"
#include "space/sync_window.h"

namespace rejoin::node {

namespace {

// What summaries, digests and reports of one exchange take, and the share of a link that is theirs
// while other things wait for it.
constexpr std::uint64_t exchange_bytes = 600;
constexpr std::uint64_t exchange_share = 8;
constexpr std::uint64_t chunk_bytes_on_thin_links = 2048;
constexpr std::size_t unqueued_chunks_max = 8;

}  // namespace

// ---- In ----

std::optional<Outflow::Stream> Sender::stream_of(const transport::Body& body) const {
  return std::visit(
      [&]<class T>(const T& content) -> std::optional<Outflow::Stream> {
        constexpr bool is_bulk = std::is_same_v<T, transport::Chunk> ||
                                 std::is_same_v<T, transport::Sketch> ||
                                 std::is_same_v<T, transport::History>;
        if constexpr (std::is_same_v<T, transport::Events> || is_bulk) {
          const SpaceReplica* space = uses_.spaces.find(content.space);
          REJOIN_ASSERT(space);
          return is_bulk ? bulk_stream(*space) : events_stream(*space);
        } else if constexpr (std::is_same_v<T, transport::Attachment>) {
          return content.kind == T::Kind::chunk ? attachments_stream : Outflow::control;
        } else if constexpr (std::is_same_v<T, transport::Neighbour>) {
          // A peer that waits to be accepted may not acknowledge anything until then.
          return std::nullopt;
        } else {
          return Outflow::control;
        }
      },
      body);
}

std::string Sender::encode(std::uint64_t receiver, transport::Body body) const {
  return transport::encode(transport::Message{
      options().cluster, options().name, uses_.peers.incarnation(), receiver, std::move(body)});
}

void Sender::send(const Peer& peer, transport::Body body, Position gate) {
  const char* kind = transport::kind_name(body);
  REJOIN_ASSERT(peer.incarnation != 0);
  uses_.idle.note_message(peer, body);
  uses_.window.end_for(gate);
  const std::optional<Outflow::Stream> stream = stream_of(body);
  const auto* events = std::get_if<transport::Events>(&body);
  const bool goes_on = (events && events->events.size() == 1) || stream == attachments_stream;
  if (stream == attachments_stream) ++peers_[peer].unqueued_chunks;
  std::string bytes = encode(peer.incarnation, std::move(body));
  if (!outbox_.add({Send{peer.name, std::move(bytes), kind, peer.incarnation}, stream, goes_on},
                   gate, uses_.log.durable())) {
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
              uses_.log.durable());
}

// ---- Out ----

void Sender::leave(const Peer& peer, Send message, std::string_view content,
                   std::vector<Send>& leaving) {
  // Chunks were counted when they were made.
  Pace& pace = peers_[peer].pace;
  if (pace.is_bounded() && content != "chunk") pace.spend(message.bytes.size(), now());
  leaving.push_back(std::move(message));
}

void Sender::take(std::vector<Send>& leaving) {
  for (Outgoing& message : outbox_.take()) {
    Send& send = message.send;
    const Peer* peer = uses_.peers.find(send.to, send.process);
    if (!peer) {
      leaving.push_back(std::move(send));
      continue;
    }
    State& state = peers_[*peer];
    if (message.stream == attachments_stream) state.unqueued_chunks = 0;
    const bool shares = message.stream && peer->alive;
    if (shares) let_flow(*peer);
    if (!shares || state.out.passes(send.bytes.size(), now())) {
      const char* kind = send.kind;
      leave(*peer, std::move(send), kind, leaving);
    } else {
      state.out.add(
          {*message.stream, std::move(send.bytes), send.kind, ++last_waiting_, message.goes_on});
    }
  }
  for (const std::uint32_t slot : std::exchange(flowing_, {})) {
    const Peer& peer = uses_.peers.at(slot);
    State& state = peers_[peer];
    state.flows = false;
    while (peer.alive) {
      auto next = state.out.next(now());
      if (!next) break;
      if (auto* whole = std::get_if<Outflow::Whole>(&*next)) {
        leave(peer, Send{peer.name, std::move(whole->bytes), whole->kind, peer.incarnation},
              whole->kind, leaving);
        continue;
      }
      auto& piece = std::get<transport::Piece>(*next);
      const char* content = state.out.kind_of(piece.message);
      leave(peer,
            Send{peer.name, encode(peer.incarnation, std::move(piece)),
                 transport::kind_name(transport::Piece{}), peer.incarnation},
            content, leaving);
    }
    if (state.skipped && !state.out.is_waiting()) {
      state.skipped = false;
      uses_.exchange.hurry(peer, now());
    }
  }
}

void Sender::on_piece(const Peer& peer, transport::Piece& piece) {
  const std::size_t bytes_max =
      peer.is_device ? uses_.devices.space_bytes_max(peer) : options().incoming_transfer_bytes_max;
  Inflow::Taken taken = peers_[peer].in.take(std::move(piece), bytes_max, now());
  const char* kind = transport::kind_name(taken.answer);
  outbox_.add({Send{peer.name, encode(peer.incarnation, taken.answer), kind, peer.incarnation}}, 0,
              uses_.log.durable());
  if (!taken.message) return;
  Result<transport::Message> whole = transport::decode(*taken.message);
  if (!whole.ok()) return context_.malformed(peer.name, "", whole.error().message);
  if (std::holds_alternative<transport::Piece>(whole->body)) {
    return context_.malformed(peer.name, "", "a message piece is nested in another piece");
  }
  uses_.inbox.take(peer.name, *whole);
}

void Sender::on_piece_ack(const Peer& peer, const transport::PieceAck& answer) {
  peers_[peer].out.answered(answer, now());
  let_flow(peer);
}

// ---- Peers that come and go ----

void Sender::begin_anew(const Peer& peer) {
  State& state = peers_[peer];
  state.out = Outflow();
  state.in = Inflow();
  state.unqueued_chunks = 0;
}

void Sender::let_flow(const Peer& peer) {
  if (std::exchange(peers_[peer].flows, true)) return;
  flowing_.push_back(peer.slot);
}

void Sender::tick(const Peer& peer) {
  State& state = peers_[peer];
  state.in.drop_older_than(now() - options().transfer_timeout);
  if (!peer.alive && state.out.buffered() > 0 &&
      now() - peer.last_heard >= options().transfer_timeout) {
    state.out.drop();
  }
  if (state.out.deadline() <= now()) {
    state.out.tick(now(), uses_.peers.silent_for(&peer));
    let_flow(peer);
  }
}

// ---- Room ----

bool Sender::is_crowded(const SpaceReplica& space, const Peer& peer) {
  State& state = peers_[peer];
  const bool crowded = state.out.is_full(events_stream(space));
  state.skipped |= crowded;
  return crowded;
}

bool Sender::has_events_under_way(const SpaceReplica& space, const Peer& peer) const {
  return peers_[peer].out.is_busy(events_stream(space));
}

void Sender::drop_events(const SpaceReplica& space, const Peer& peer) {
  peers_[peer].out.drop(events_stream(space));
}

std::size_t Sender::event_bytes_max(const Peer& peer) const {
  const State& state = peers_[peer];
  return std::min(options().push_bytes_max, state.out.portion_bytes());
}

Micros Sender::pause_on_thin_link(const Peer& peer) const {
  const State& state = peers_[peer];
  if (!state.out.is_waiting()) return Micros{0};
  return state.out.time_for(exchange_bytes * exchange_share);
}

bool Sender::is_bulk_waiting(const SpaceReplica& space, const Peer& peer) const {
  const State& state = peers_[peer];
  return state.out.is_waiting(bulk_stream(space));
}

bool Sender::is_bulk_under_way(const SpaceReplica& space, const Peer& peer) const {
  const State& state = peers_[peer];
  return state.out.is_busy(bulk_stream(space));
}

std::uint64_t Sender::chunk_bytes_max(const Peer& peer, std::uint64_t envelope) const {
  const State& state = peers_[peer];
  const auto without_envelope = [&](std::uint64_t bytes) {
    return bytes > envelope ? bytes - envelope : 1;
  };
  std::uint64_t most = transport::chunk_bytes_max;
  if (state.pace.is_bounded()) most = without_envelope(state.pace.burst());
  return std::min(
      most, std::max(without_envelope(state.out.whole_bytes_max()), chunk_bytes_on_thin_links));
}

// The outbox takes a few chunks at a time, because only then can the link's queue be judged.
AttachmentQueue Sender::attachment_queue(const Peer& peer) {
  State& state = peers_[peer];
  const bool is_waiting = state.out.is_waiting(attachments_stream);
  const std::size_t unqueued_max = is_waiting || state.pace.is_bounded() ? 1 : unqueued_chunks_max;
  if (state.unqueued_chunks >= unqueued_max || state.out.is_full(attachments_stream) ||
      (is_waiting && state.pace.is_bounded()) ||
      state.pace.wait(transport::attachment_chunk_bytes_max, now()) > Micros{0}) {
    return AttachmentQueue::full;
  }
  return state.unqueued_chunks > 0 || state.out.is_busy(attachments_stream)
             ? AttachmentQueue::has_room
             : AttachmentQueue::empty;
}

std::size_t Sender::buffered_bytes() const {
  std::size_t bytes = outbox_.gated_bytes();
  for (const Peer& peer : uses_.peers.all()) bytes += peers_[peer].in.buffered();
  for (const Peer& peer : uses_.peers.devices()) bytes += peers_[peer].in.buffered();
  return bytes;
}

}  // namespace rejoin::node
