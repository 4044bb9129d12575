#include <string>
#include <variant>

#include "envelope.h"
#include "rejoin/crdt/codec.h"

namespace rejoin::transport {
namespace {

constexpr std::size_t words_of(std::size_t bytes) { return (bytes + 7) / 8; }

capnp::Text::Reader text_of(const std::string& text) { return {text.c_str(), text.size()}; }

capnp::Data::Reader data_of(const std::string& bytes) {
  return {reinterpret_cast<const kj::byte*>(bytes.data()), bytes.size()};
}

// An introduction is no part of `hello`: Cap'n Proto sends fields that are not set, too.
void write(const Hello& body, wire::Envelope::Body::Builder out) {
  if (body.self) {
    auto introduction = out.initIntroduction();
    introduction.setChallenge(body.challenge);
    introduction.setAnswer(body.answer);
    introduction.setStore(body.self->store);
    introduction.setCluster(body.self->cluster);
    introduction.setSettled(body.self->settled);
    introduction.setOwnsIds(body.self->owns_ids);
    introduction.setCopied(body.self->copied);
    introduction.setTakesCopies(body.takes_copies);
    introduction.setClock(body.self->clock);
    introduction.setNameInUse(body.self->name_in_use);
    if (const Terms& from = body.self->terms; from != Terms()) {
      auto terms = introduction.initTerms();
      terms.setLeaf(from.is_leaf);
      terms.setPatience(from.patience_millis);
      terms.setGrant(data_of(from.grant));
      terms.setContact(text_of(from.contact));
      if (!from.report.empty()) terms.setReport(data_of(from.report));
    }
    return;
  }
  auto hello = out.initHello();
  hello.setChallenge(body.challenge);
  hello.setAnswer(body.answer);
  hello.setTakesCopies(body.takes_copies);
}

void write(const Summary& body, wire::Envelope::Body::Builder out) {
  auto summary = out.initSummary();
  summary.setOfAllLow(body.of_all.low);
  summary.setOfAllHigh(body.of_all.high);
  summary.setSpaces(body.spaces);
  summary.setLife(body.life);
  summary.setPauseSeconds(body.pause.seconds);
  summary.setIsIdle(body.pause.is_idle);
  summary.setIsMetered(body.pause.is_metered);
}

template <class Builder>
void write_digests(const std::vector<SpaceDigest>& all, Builder& message) {
  auto digests = message.initDigests(static_cast<capnp::uint>(all.size()));
  capnp::uint at = 0;
  for (const SpaceDigest& from : all) {
    auto digest = digests[at++];
    digest.setSpace(text_of(from.space));
    digest.setClockLow(from.clock.low);
    digest.setClockHigh(from.clock.high);
    digest.setStateLow(from.state.low);
    digest.setStateHigh(from.state.high);
  }
}

void write(const Digests& body, wire::Envelope::Body::Builder out) {
  auto message = out.initDigests();
  write_digests(body.digests, message);
}

void write(const Range& body, wire::Envelope::Body::Builder out) {
  auto message = out.initRange();
  message.setFirst(body.range.first);
  message.setDepth(body.range.depth);
  message.setKind(static_cast<std::uint8_t>(body.kind));
  if (!body.digests.empty()) write_digests(body.digests, message);
  if (body.sums.empty()) return;
  auto words = message.initSums(static_cast<capnp::uint>(2 * body.sums.size()));
  capnp::uint at = 0;
  for (const StateHash& sum : body.sums) {
    words.set(at++, sum.low);
    words.set(at++, sum.high);
  }
}

void write(const ClockReport& body, wire::Envelope::Body::Builder out) {
  auto report = out.initClockReport();
  report.setSpace(text_of(body.space));
  report.setApplied(data_of(body.applied.encoded()));
  report.setDurable(data_of(body.durable.encoded()));
  report.setStateLow(body.state.low);
  report.setStateHigh(body.state.high);
  report.setWantReply(body.want_reply);
  report.setGap(body.gap);
  report.setRetiredLow(body.retired.low);
  report.setRetiredHigh(body.retired.high);
  report.setPuzzled(body.puzzled);
  if (!body.writer.is_nil()) {
    report.setWriter(capnp::Data::Reader(body.writer.bytes.data(), body.writer.bytes.size()));
  }
  if (body.currency != Currency()) {
    auto currency = report.initCurrency();
    currency.setSyncedAt(body.currency.synced_at);
    currency.setNeedsRebase(body.currency.needs_rebase);
    currency.setStable(data_of(body.currency.stable.encoded()));
  }
}

template <class Builder>
void write_events(const std::vector<EventPtr>& events, Builder message) {
  auto list = message.initEvents(static_cast<capnp::uint>(events.size()));
  capnp::uint at = 0;
  for (const EventPtr& event : events) list.set(at++, data_of(event->encoded()));
}

void write(const Events& body, wire::Envelope::Body::Builder out) {
  auto message = out.initEvents();
  message.setSpace(text_of(body.space));
  write_events(body.events, message);
}

std::string encode_missing(const std::vector<MissingWrites>& missing) {
  std::string bytes;
  Writer out(bytes);
  for (const MissingWrites& writes : missing) {
    out.replica(writes.writer);
    out.varint(writes.first);
    out.varint(writes.last);
  }
  return bytes;
}

void write(const WantHistory& body, wire::Envelope::Body::Builder out) {
  auto message = out.initWantHistory();
  message.setSpace(text_of(body.space));
  message.setMissing(data_of(encode_missing(body.missing)));
}

void write(const History& body, wire::Envelope::Body::Builder out) {
  auto message = out.initHistory();
  message.setSpace(text_of(body.space));
  write_events(body.events, message);
  if (!body.lacking.empty()) message.setLacking(data_of(encode_missing(body.lacking)));
}

void write(const Ack& body, wire::Envelope::Body::Builder out) {
  auto ack = out.initAck();
  ack.setSpace(text_of(body.space));
  ack.setDurable(data_of(body.durable.encoded()));
  std::string enough;
  for (const ReplicaId& writer : body.enough) {
    enough.append(reinterpret_cast<const char*>(writer.bytes.data()), writer.bytes.size());
  }
  ack.setEnough(data_of(enough));
}

void write(const Chunk& body, wire::Envelope::Body::Builder out) {
  auto chunk = out.initChunk();
  chunk.setSpace(text_of(body.space));
  chunk.setTransfer(body.transfer);
  chunk.setTotalBytes(body.total_bytes);
  chunk.setOffset(body.offset);
  chunk.setBytes(data_of(body.bytes));
}

void write(const ChunkAck& body, wire::Envelope::Body::Builder out) {
  auto ack = out.initChunkAck();
  ack.setSpace(text_of(body.space));
  ack.setTransfer(body.transfer);
  ack.setReceived(body.received);
}

void write(const Piece& body, wire::Envelope::Body::Builder out) {
  auto piece = out.initPiece();
  piece.setSerial(body.serial);
  piece.setMessage(body.message);
  piece.setTotalBytes(body.total_bytes);
  piece.setOffset(body.offset);
  if (!body.bytes.empty()) piece.setBytes(data_of(body.bytes));
}

void write(const PieceAck& body, wire::Envelope::Body::Builder out) {
  auto ack = out.initPieceAck();
  ack.setSerial(body.serial);
  ack.setMessage(body.message);
  ack.setReceived(body.received);
  ack.setCameAtMillis(body.came_at_millis);
}

void write(const Sketch& body, wire::Envelope::Body::Builder out) {
  auto sketch = out.initSketch();
  sketch.setSpace(text_of(body.space));
  sketch.setComparison(body.comparison);
  sketch.setClock(data_of(body.clock.encoded()));
  sketch.setCells(body.cells);
  sketch.setFrom(body.from);
  sketch.setSymbols(data_of(body.bytes));
  sketch.setRetiredLow(body.retired.low);
  sketch.setRetiredHigh(body.retired.high);
}

void write(const SketchAnswer& body, wire::Envelope::Body::Builder out) {
  auto answer = out.initSketchAnswer();
  answer.setSpace(text_of(body.space));
  answer.setComparison(body.comparison);
  answer.setHave(body.have);
  answer.setDone(body.done);
  std::string wanted;
  Writer hashes(wanted);
  for (const std::uint64_t hash : body.wanted) hashes.fixed64(hash);
  answer.setWanted(data_of(wanted));
}

void write(const Neighbour& body, wire::Envelope::Body::Builder out) {
  auto neighbour = out.initNeighbour();
  neighbour.setStep(static_cast<std::uint8_t>(body.step));
  neighbour.setUrgent(body.urgent);
  neighbour.setLeaf(body.leaf);
  if (!body.endpoint.empty()) neighbour.setEndpoint(text_of(body.endpoint));
  if (body.others.empty()) return;
  auto others = neighbour.initOthers(static_cast<capnp::uint>(body.others.size()));
  capnp::uint at = 0;
  for (const Neighbour::Contact& from : body.others) {
    auto contact = others[at++];
    contact.setName(text_of(from.name));
    contact.setEndpoint(text_of(from.endpoint));
  }
}

void write(const Rumours& body, wire::Envelope::Body::Builder out) {
  auto rumours = out.initRumours().initRumours(static_cast<capnp::uint>(body.rumours.size()));
  capnp::uint at = 0;
  for (const Rumour& from : body.rumours) {
    auto rumour = rumours[at++];
    rumour.setMember(text_of(from.member));
    rumour.setNumber(from.number);
    rumour.setLife(static_cast<std::uint8_t>(from.life));
  }
}

void write(const Attachment& body, wire::Envelope::Body::Builder out) {
  auto attachment = out.initAttachment();
  attachment.setSpace(text_of(body.space));
  attachment.setReference(data_of(body.reference));
  attachment.setKind(static_cast<std::uint8_t>(body.kind));
  attachment.setIndex(body.index);
  attachment.setWanted(body.wanted);
  attachment.setHops(body.hops);
  attachment.setBytes(data_of(body.bytes));
}

void write(const Copy& body, wire::Envelope::Body::Builder out) {
  auto copy = out.initCopy();
  copy.setSpace(text_of(body.space));
  copy.setKind(static_cast<std::uint8_t>(body.kind));
  copy.setPosition(data_of(body.position));
}

void write(const Census& body, wire::Envelope::Body::Builder out) {
  auto census = out.initCensus();
  census.setSpace(text_of(body.space));
  census.setNumber(body.number);
  census.setMembers(body.members);
  std::string bytes;
  bytes.reserve(body.entries.size() * sizeof(Census::Entry));
  Writer entries(bytes);
  for (const Census::Entry& entry : body.entries) {
    entries.u8(entry.round);
    if (entry.round == 0) continue;
    entries.fixed64(entry.incarnation);
    entries.raw({reinterpret_cast<const char*>(entry.writer.data()), entry.writer.size()});
  }
  census.setEntries(data_of(bytes));
  census.setApplied(data_of(body.applied.encoded()));
  census.setRetiredLow(body.retired.low);
  census.setRetiredHigh(body.retired.high);
  census.setWantReply(body.want_reply);
}

void write(const Reject& body, wire::Envelope::Body::Builder out) {
  auto reject = out.initReject();
  reject.setCode(static_cast<std::uint16_t>(body.code));
  reject.setReason(text_of(body.reason));
}

}  // namespace

std::size_t words_max(const Message& message) {
  const auto text = [](std::size_t bytes) { return words_of(bytes + 1) + 1; };
  constexpr std::size_t clock_entry_bytes_max = 16 + 10;
  const auto clock = [&](const Clock& c) { return text(10 + c.size() * clock_entry_bytes_max); };
  const auto gaps = [&](std::size_t count) { return text(count * (clock_entry_bytes_max + 10)); };
  std::size_t words = 32 + text(message.cluster.size()) + text(message.sender.size());
  std::visit(
      [&]<class T>(const T& body) {
        if constexpr (requires { body.space; }) words += text(body.space.size());
        if constexpr (requires { body.applied; }) words += clock(body.applied);
        if constexpr (requires { body.durable; }) words += clock(body.durable);
        if constexpr (requires { body.clock; }) words += clock(body.clock);
        if constexpr (requires { body.currency; }) words += 4 + clock(body.currency.stable);
        if constexpr (requires { body.self; }) {
          if (body.self) {
            words += 6 + text(body.self->terms.report.size()) +
                     text(body.self->terms.grant.size()) + text(body.self->terms.contact.size());
          }
        }
        if constexpr (requires { body.enough; }) words += text(body.enough.size() * 16);
        if constexpr (requires { body.endpoint; }) words += text(body.endpoint.size());
        if constexpr (requires { body.others; }) {
          for (const auto& contact : body.others) {
            words += 2 + text(contact.name.size()) + text(contact.endpoint.size());
          }
        }
        if constexpr (requires { body.rumours; }) {
          for (const Rumour& r : body.rumours) words += 3 + text(r.member.size());
        }
        if constexpr (requires { body.lacking; }) words += gaps(body.lacking.size());
        if constexpr (requires { body.missing; }) words += gaps(body.missing.size());
        if constexpr (requires { body.parts; }) words += text(body.parts.size() * (8 + 10));
        if constexpr (requires { body.entries; }) words += text(body.entries.size() * (1 + 8 + 4));
        if constexpr (requires { body.wanted.size(); }) words += text(body.wanted.size() * 8);
        if constexpr (requires { body.bytes; }) words += text(body.bytes.size());
        if constexpr (requires { body.position; }) words += text(body.position.size());
        if constexpr (requires { body.reference; }) words += text(body.reference.size());
        if constexpr (requires { body.reason; }) words += text(reject_reason_bytes_max);
        if constexpr (requires { body.sums; }) words += 2 * body.sums.size();
        if constexpr (requires { body.digests; }) {
          for (const SpaceDigest& d : body.digests) words += 5 + text(d.space.size());
        }
        if constexpr (requires { body.events; }) {
          for (const EventPtr& e : body.events) words += text(e->encoded().size());
        }
      },
      message.body);
  return words;
}

void write_envelope(const Message& message, wire::Envelope::Builder envelope) {
  envelope.setIncarnation(message.incarnation);
  envelope.setReceiver(message.receiver);
  envelope.setCluster(text_of(message.cluster));
  envelope.setSender(text_of(message.sender));
  std::visit([&](const auto& body) { write(body, envelope.getBody()); }, message.body);
}

}  // namespace rejoin::transport
