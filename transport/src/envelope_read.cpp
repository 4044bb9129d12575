#include <algorithm>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "envelope.h"
#include "message_rules.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/limits.h"

namespace rejoin::transport {
namespace {

std::string string_of(capnp::Text::Reader text) { return {text.begin(), text.size()}; }

std::string string_of(capnp::Data::Reader data) {
  return {reinterpret_cast<const char*>(data.begin()), data.size()};
}

Result<Clock> clock_of(capnp::Data::Reader data) {
  auto clock =
      Clock::decode(std::string_view(reinterpret_cast<const char*>(data.begin()), data.size()));
  if (!clock) return malformed("contains an invalid clock: " + clock.error().to_string());
  return clock;
}

Result<Body> read(wire::Hello::Reader in) {
  return Body(Hello{.challenge = in.getChallenge(),
                    .answer = in.getAnswer(),
                    .takes_copies = in.getTakesCopies()});
}

Result<Body> read(wire::Introduction::Reader in) {
  const auto terms = in.getTerms();
  return Body(Hello{
      .challenge = in.getChallenge(),
      .answer = in.getAnswer(),
      .self = Introduction{.store = in.getStore(),
                           .cluster = in.getCluster(),
                           .settled = in.getSettled(),
                           .owns_ids = in.getOwnsIds(),
                           .copied = in.getCopied(),
                           .clock = in.getClock(),
                           .name_in_use = in.getNameInUse(),
                           .terms = {terms.getLeaf(), terms.getPatience(),
                                     string_of(terms.getGrant()), string_of(terms.getContact()),
                                     string_of(terms.getReport())}},
      .takes_copies = in.getTakesCopies()});
}

Result<Body> read(wire::Summary::Reader in) {
  return Body(Summary{.of_all = {.low = in.getOfAllLow(), .high = in.getOfAllHigh()},
                      .spaces = in.getSpaces(),
                      .life = in.getLife(),
                      .pause = {in.getPauseSeconds(), in.getIsIdle(), in.getIsMetered()}});
}

Result<std::vector<SpaceDigest>> digests_of(capnp::List<wire::SpaceDigest>::Reader list) {
  if (list.size() > digests_max) return malformed("contains too many digests");
  std::vector<SpaceDigest> digests;
  digests.reserve(list.size());
  for (const auto& digest : list) {
    digests.push_back(
        SpaceDigest{.space = string_of(digest.getSpace()),
                    .clock = {.low = digest.getClockLow(), .high = digest.getClockHigh()},
                    .state = {.low = digest.getStateLow(), .high = digest.getStateHigh()}});
  }
  return digests;
}

Result<Body> read(wire::Digests::Reader in) {
  auto digests = digests_of(in.getDigests());
  if (!digests) return std::move(digests).error();
  return Body(Digests{.digests = *std::move(digests)});
}

Result<Body> read(wire::Range::Reader in) {
  auto digests = digests_of(in.getDigests());
  if (!digests) return std::move(digests).error();
  Range range{.range = {in.getFirst(), in.getDepth()},
              .kind = static_cast<Range::Kind>(in.getKind()),
              .digests = *std::move(digests)};
  const auto words = in.getSums();
  if (words.size() != 0 && words.size() != 2 * SpaceRange::parts)
    return malformed("contains a range with a wrong number of sums");
  for (capnp::uint at = 0; at < words.size(); at += 2)
    range.sums.push_back({.low = words[at], .high = words[at + 1]});
  return Body(std::move(range));
}

Result<Body> read(wire::ClockReport::Reader in) {
  auto applied = clock_of(in.getApplied());
  if (!applied) return std::move(applied).error();
  auto durable = clock_of(in.getDurable());
  if (!durable) return std::move(durable).error();
  ReplicaId writer;
  const auto id = in.getWriter();
  if (id.size() != 0 && id.size() != writer.bytes.size()) {
    return malformed("contains an invalid replica id");
  }
  std::copy(id.begin(), id.end(), writer.bytes.begin());
  const auto currency = in.getCurrency();
  auto stable = currency.hasStable() ? clock_of(currency.getStable()) : Clock();
  if (!stable) return std::move(stable).error();
  return Body(ClockReport{
      .space = string_of(in.getSpace()),
      .applied = *std::move(applied),
      .durable = *std::move(durable),
      .state = {.low = in.getStateLow(), .high = in.getStateHigh()},
      .want_reply = in.getWantReply(),
      .gap = in.getGap(),
      .retired = {.low = in.getRetiredLow(), .high = in.getRetiredHigh()},
      .puzzled = in.getPuzzled(),
      .writer = writer,
      .currency = {currency.getSyncedAt(), currency.getNeedsRebase(), *std::move(stable)}});
}

using DecodeEvent = Result<EventPtr> (*)(std::string bytes);

Result<std::vector<EventPtr>> read_events(capnp::List<capnp::Data>::Reader list,
                                          DecodeEvent decode_event) {
  if (list.size() > events_max) return malformed("contains too many events");
  std::vector<EventPtr> events;
  events.reserve(list.size());
  for (const auto& bytes : list) {
    auto event = decode_event(string_of(bytes));
    if (!event) {
      return malformed("contains an invalid event at index " + std::to_string(events.size()) +
                       ": " + event.error().to_string());
    }
    events.push_back(*std::move(event));
  }
  return events;
}

Result<Body> read(wire::Events::Reader in) {
  auto events = read_events(in.getEvents(), Event::decode);
  if (!events) return std::move(events).error();
  return Body(Events{.space = string_of(in.getSpace()), .events = *std::move(events)});
}

Result<std::vector<MissingWrites>> read_missing(capnp::Data::Reader bytes) {
  Reader in(std::string_view(reinterpret_cast<const char*>(bytes.begin()), bytes.size()));
  std::vector<MissingWrites> missing;
  while (in.ok() && !in.at_end()) {
    if (missing.size() == missing_writes_max) {
      return malformed("requests the history of too many writers");
    }
    const ReplicaId writer = in.replica();
    const Sequence first = in.varint_at_most(limits::sequence_max);
    const Sequence last = in.varint_at_most(limits::sequence_max);
    missing.push_back({writer, first, last});
  }
  if (!in.ok()) return malformed("contains a history request that cannot be parsed");
  return missing;
}

Result<Body> read(wire::WantHistory::Reader in) {
  auto missing = read_missing(in.getMissing());
  if (!missing) return std::move(missing).error();
  return Body(WantHistory{.space = string_of(in.getSpace()), .missing = *std::move(missing)});
}

Result<Body> read(wire::History::Reader in) {
  auto events = read_events(in.getEvents(), Event::decode_past);
  if (!events) return std::move(events).error();
  auto lacking = read_missing(in.getLacking());
  if (!lacking) return std::move(lacking).error();
  return Body(History{.space = string_of(in.getSpace()),
                      .events = *std::move(events),
                      .lacking = *std::move(lacking)});
}

Result<Body> read(wire::Ack::Reader in) {
  auto durable = clock_of(in.getDurable());
  if (!durable) return std::move(durable).error();
  const auto enough = in.getEnough();
  constexpr std::size_t id_bytes = sizeof(ReplicaId);
  if (enough.size() % id_bytes != 0 || enough.size() / id_bytes > writers_enough_max) {
    return malformed("contains a list of writers that is too long or truncated");
  }
  Ack ack{.space = string_of(in.getSpace()), .durable = *std::move(durable), .enough = {}};
  ack.enough.resize(enough.size() / id_bytes);
  for (std::size_t i = 0; i < ack.enough.size(); ++i) {
    std::memcpy(&ack.enough[i], enough.begin() + i * id_bytes, id_bytes);
  }
  return Body(std::move(ack));
}

Result<Body> read(wire::Chunk::Reader in) {
  const auto bytes = in.getBytes();
  if (bytes.size() > chunk_bytes_max) return malformed("contains a chunk that is too long");
  return Body(Chunk{.space = string_of(in.getSpace()),
                    .transfer = in.getTransfer(),
                    .total_bytes = in.getTotalBytes(),
                    .offset = in.getOffset(),
                    .bytes = string_of(bytes)});
}

Result<Body> read(wire::ChunkAck::Reader in) {
  return Body(ChunkAck{.space = string_of(in.getSpace()),
                       .transfer = in.getTransfer(),
                       .received = in.getReceived()});
}

Result<Body> read(wire::Piece::Reader in) {
  const auto bytes = in.getBytes();
  if (bytes.size() > chunk_bytes_max) return malformed("contains a piece that is too long");
  return Body(Piece{.serial = in.getSerial(),
                    .message = in.getMessage(),
                    .total_bytes = in.getTotalBytes(),
                    .offset = in.getOffset(),
                    .bytes = string_of(bytes)});
}

Result<Body> read(wire::PieceAck::Reader in) {
  return Body(PieceAck{.serial = in.getSerial(),
                       .message = in.getMessage(),
                       .received = in.getReceived(),
                       .came_at_millis = in.getCameAtMillis()});
}

Result<Body> read(wire::Sketch::Reader in) {
  auto clock = clock_of(in.getClock());
  if (!clock) return std::move(clock).error();
  return Body(Sketch{.space = string_of(in.getSpace()),
                     .comparison = in.getComparison(),
                     .clock = *std::move(clock),
                     .cells = in.getCells(),
                     .from = in.getFrom(),
                     .bytes = string_of(in.getSymbols()),
                     .retired = {.low = in.getRetiredLow(), .high = in.getRetiredHigh()}});
}

Result<Body> read(wire::SketchAnswer::Reader in) {
  const auto wanted = in.getWanted();
  if (wanted.size() % 8 != 0 || wanted.size() / 8 > wanted_cells_max) {
    return malformed("contains a list of cell hashes that is too long or truncated");
  }
  SketchAnswer answer{.space = string_of(in.getSpace()),
                      .comparison = in.getComparison(),
                      .have = in.getHave(),
                      .done = in.getDone(),
                      .wanted = {}};
  Reader hashes(std::string_view(reinterpret_cast<const char*>(wanted.begin()), wanted.size()));
  while (!hashes.at_end()) answer.wanted.push_back(hashes.fixed64());
  return Body(std::move(answer));
}

Result<Body> read(wire::Neighbour::Reader in) {
  if (in.getStep() > static_cast<std::uint8_t>(Neighbour::Step::part)) {
    return malformed("requests an unknown neighbour operation, " + std::to_string(in.getStep()));
  }
  Neighbour neighbour{.step = static_cast<Neighbour::Step>(in.getStep()),
                      .urgent = in.getUrgent(),
                      .leaf = in.getLeaf(),
                      .endpoint = string_of(in.getEndpoint())};
  const auto others = in.getOthers();
  if (others.size() > contacts_max) return malformed("lists too many contacts");
  for (const auto& contact : others) {
    neighbour.others.push_back({string_of(contact.getName()), string_of(contact.getEndpoint())});
  }
  return Body(std::move(neighbour));
}

Result<Body> read(wire::Rumours::Reader in) {
  const auto list = in.getRumours();
  if (list.size() > rumours_max) return malformed("contains too many gossip entries");
  Rumours rumours;
  rumours.rumours.reserve(list.size());
  for (const auto& rumour : list) {
    if (rumour.getLife() > static_cast<std::uint8_t>(Life::dead)) {
      return malformed("contains an unknown liveness state, " + std::to_string(rumour.getLife()));
    }
    rumours.rumours.push_back(Rumour{.member = string_of(rumour.getMember()),
                                     .number = rumour.getNumber(),
                                     .life = static_cast<Life>(rumour.getLife())});
  }
  return Body(std::move(rumours));
}

Result<Body> read(wire::Attachment::Reader in) {
  return Body(Attachment{.space = string_of(in.getSpace()),
                         .reference = string_of(in.getReference()),
                         .kind = static_cast<Attachment::Kind>(in.getKind()),
                         .index = in.getIndex(),
                         .wanted = in.getWanted(),
                         .hops = in.getHops(),
                         .bytes = string_of(in.getBytes())});
}

Result<Body> read(wire::Copy::Reader in) {
  return Body(Copy{.space = string_of(in.getSpace()),
                   .kind = static_cast<Copy::Kind>(in.getKind()),
                   .position = string_of(in.getPosition())});
}

Result<Body> read(wire::Census::Reader in) {
  auto applied = clock_of(in.getApplied());
  if (!applied) return std::move(applied).error();
  Census census{.space = string_of(in.getSpace()),
                .number = in.getNumber(),
                .members = in.getMembers(),
                .applied = *std::move(applied),
                .retired = {.low = in.getRetiredLow(), .high = in.getRetiredHigh()},
                .want_reply = in.getWantReply()};
  const auto bytes = in.getEntries();
  Reader entries(std::string_view(reinterpret_cast<const char*>(bytes.begin()), bytes.size()));
  while (entries.ok() && !entries.at_end() && census.entries.size() <= census_members_max) {
    Census::Entry& entry = census.entries.emplace_back();
    entry.round = entries.u8();
    if (entry.round == 0) continue;
    entry.incarnation = entries.fixed64();
    for (std::uint8_t& byte : entry.writer) byte = entries.u8();
  }
  if (!entries.ok()) return malformed("contains a truncated stability round");
  return Body(std::move(census));
}

Result<Body> read(wire::Reject::Reader in) {
  if (in.getCode() > static_cast<std::uint16_t>(last_code)) {
    return malformed("contains an unknown rejection code, " + std::to_string(in.getCode()));
  }
  return Body(
      Reject{.code = static_cast<ErrorCode>(in.getCode()), .reason = string_of(in.getReason())});
}

Result<Body> read(wire::Envelope::Body::Reader in) {
  switch (in.which()) {
    case wire::Envelope::Body::HELLO:
      return read(in.getHello());
    case wire::Envelope::Body::SUMMARY:
      return read(in.getSummary());
    case wire::Envelope::Body::DIGESTS:
      return read(in.getDigests());
    case wire::Envelope::Body::CLOCK_REPORT:
      return read(in.getClockReport());
    case wire::Envelope::Body::EVENTS:
      return read(in.getEvents());
    case wire::Envelope::Body::ACK:
      return read(in.getAck());
    case wire::Envelope::Body::CHUNK:
      return read(in.getChunk());
    case wire::Envelope::Body::CHUNK_ACK:
      return read(in.getChunkAck());
    case wire::Envelope::Body::REJECT:
      return read(in.getReject());
    case wire::Envelope::Body::SKETCH:
      return read(in.getSketch());
    case wire::Envelope::Body::SKETCH_ANSWER:
      return read(in.getSketchAnswer());
    case wire::Envelope::Body::NEIGHBOUR:
      return read(in.getNeighbour());
    case wire::Envelope::Body::RUMOURS:
      return read(in.getRumours());
    case wire::Envelope::Body::WANT_HISTORY:
      return read(in.getWantHistory());
    case wire::Envelope::Body::INTRODUCTION:
      return read(in.getIntroduction());
    case wire::Envelope::Body::HISTORY:
      return read(in.getHistory());
    case wire::Envelope::Body::PIECE:
      return read(in.getPiece());
    case wire::Envelope::Body::PIECE_ACK:
      return read(in.getPieceAck());
    case wire::Envelope::Body::CENSUS:
      return read(in.getCensus());
    case wire::Envelope::Body::COPY:
      return read(in.getCopy());
    case wire::Envelope::Body::ATTACHMENT:
      return read(in.getAttachment());
    case wire::Envelope::Body::RANGE:
      return read(in.getRange());
  }
  return malformed("contains a body of unknown kind " +
                   std::to_string(static_cast<unsigned>(in.which())));
}

}  // namespace

Result<Message> read_envelope(wire::Envelope::Reader envelope) {
  const std::uint16_t version = envelope.getProtocolVersion();
  if (version == 0) return malformed("has no protocol version");
  if (version != protocol_version) {
    return make_error(ErrorCode::unsupported_version,
                      "the message uses protocol version " + std::to_string(version) +
                          ", but this node uses version " + std::to_string(protocol_version) +
                          "; run the same release on both nodes");
  }
  auto body = read(envelope.getBody());
  if (!body) return std::move(body).error();
  Message message{.cluster = string_of(envelope.getCluster()),
                  .sender = string_of(envelope.getSender()),
                  .incarnation = envelope.getIncarnation(),
                  .receiver = envelope.getReceiver(),
                  .body = *std::move(body)};
  if (const char* rule = broken_rule(message)) return malformed(rule);
  return message;
}

}  // namespace rejoin::transport
