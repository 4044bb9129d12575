#include "message_rules.h"

#include <algorithm>
#include <type_traits>

#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/value.h"

namespace rejoin::transport {
namespace {

// By alternative: names of bodies in the order of Body.
constexpr const char* kind_names[] = {
    "hello",     "summary", "digests",   "clock_report",  "events",    "ack",        "chunk",
    "chunk_ack", "reject",  "sketch",    "sketch_answer", "neighbour", "rumours",    "want_history",
    "history",   "piece",   "piece_ack", "census",        "copy",      "attachment", "range"};
static_assert(std::size(kind_names) == std::variant_size_v<Body>);

bool has_control_characters(std::string_view text) {
  return std::any_of(text.begin(), text.end(),
                     [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7F; });
}

bool can_be_endpoint(const std::string& endpoint) {
  return endpoint.size() <= endpoint_bytes_max && is_valid_utf8(endpoint) &&
         !has_control_characters(endpoint);
}

const char* broken(const Hello& body) {
  if (!body.self) return nullptr;
  if (body.self->terms.grant.size() > grant_bytes_max) return "contains a grant that is too long";
  if (body.self->terms.report.size() > device_report_bytes_max)
    return "contains a device report that is too long";
  return can_be_endpoint(body.self->terms.contact) ? nullptr : "contains an invalid endpoint";
}
const char* broken(const Summary&) { return nullptr; }
const char* broken(const ClockReport&) { return nullptr; }
const char* broken(const Neighbour& body) {
  if (!can_be_endpoint(body.endpoint)) return "contains an invalid endpoint";
  if (body.others.size() > contacts_max) return "lists too many contacts";
  for (const Neighbour::Contact& contact : body.others) {
    if (!is_valid_name(contact.name)) return "lists a node with an invalid name";
    if (!can_be_endpoint(contact.endpoint)) return "contains an invalid endpoint";
  }
  return nullptr;
}

const char* broken(const Ack& body) {
  return body.enough.size() > writers_enough_max ? "lists too many writers" : nullptr;
}

const char* broken(const Rumours& body) {
  if (body.rumours.size() > rumours_max) return "contains too many gossip entries";
  for (const Rumour& rumour : body.rumours) {
    if (!is_valid_name(rumour.member)) return "contains a gossip entry with an invalid member name";
    if (rumour.number > rumour_number_max)
      return "contains a gossip entry whose number is too high";
  }
  return nullptr;
}

const char* broken(const std::vector<SpaceDigest>& digests) {
  if (digests.size() > digests_max) return "contains too many digests";
  const bool named = std::all_of(digests.begin(), digests.end(),
                                 [](const SpaceDigest& d) { return is_valid_name(d.space); });
  return named ? nullptr : "contains a digest with an invalid space name";
}

const char* broken(const Digests& body) { return broken(body.digests); }

const char* broken(const Range& body) {
  const SpaceRange& range = body.range;
  if (body.kind > Range::Kind::digests) return "is a range message of an unknown kind";
  const bool has_sums = body.kind == Range::Kind::sums;
  if (range.depth > SpaceRange::depth_max - (has_sums ? 1 : 0) ||
      (range.first & SpaceRange{0, range.depth}.last()) != 0) {
    return "contains an invalid range";
  }
  if (body.sums.size() != (has_sums ? SpaceRange::parts : 0))
    return "contains a range with a wrong number of sums";
  if (body.kind != Range::Kind::digests && !body.digests.empty())
    return "contains a range with unexpected digests";
  return broken(body.digests);
}

const char* broken(const Events& body) {
  if (body.events.empty()) return "contains no events";
  if (body.events.size() > events_max) return "contains too many events";
  return nullptr;
}

const char* broken(const Chunk& body) {
  if (body.bytes.empty()) return "contains an empty chunk";
  if (body.bytes.size() > chunk_bytes_max) return "contains a chunk that is too long";
  if (body.total_bytes > limits::delta_bytes_max) return "is part of a transfer that is too long";
  // In this order nothing overflows.
  if (body.offset >= body.total_bytes || body.bytes.size() > body.total_bytes - body.offset) {
    return "contains a chunk that extends past the end of its transfer";
  }
  return nullptr;
}

const char* broken(const ChunkAck& body) {
  return body.received > limits::delta_bytes_max
             ? "acknowledges more bytes than a transfer can have"
             : nullptr;
}

// A symbol takes at least 13 bytes, and at most 22.
const char* broken(const Sketch& body) {
  if (body.bytes.empty()) return "contains an empty sketch";
  if (body.bytes.size() > sketch_symbols_max * 22) return "contains a sketch that is too long";
  return nullptr;
}

const char* broken(const SketchAnswer& body) {
  return body.wanted.size() > wanted_cells_max ? "requests too many cells" : nullptr;
}

const char* broken_ranges(const std::vector<MissingWrites>& missing) {
  if (missing.size() > missing_writes_max) return "requests the history of too many writers";
  const bool sound = std::all_of(missing.begin(), missing.end(), [](const auto& writes) {
    return writes.first > 0 && writes.first <= writes.last;
  });
  return sound ? nullptr : "requests the history of an invalid range of writes";
}

const char* broken(const WantHistory& body) {
  return body.missing.empty() ? "contains an empty history request" : broken_ranges(body.missing);
}

const char* broken(const History& body) {
  return body.events.size() > events_max ? "contains too many events" : broken_ranges(body.lacking);
}

const char* broken(const Piece& body) {
  if (body.message == 0) {
    const bool is_empty = body.total_bytes == 0 && body.offset == 0 && body.bytes.empty();
    return is_empty ? nullptr : "contains a piece that belongs to no message";
  }
  if (body.bytes.empty()) return "contains an empty piece";
  if (body.bytes.size() > chunk_bytes_max) return "contains a piece that is too long";
  if (body.total_bytes > message_bytes_max) return "is part of a message that is too long";
  if (body.offset >= body.total_bytes || body.bytes.size() > body.total_bytes - body.offset) {
    return "contains a piece that extends past the end of its message";
  }
  return nullptr;
}

const char* broken(const PieceAck& body) {
  return body.received > message_bytes_max ? "acknowledges more bytes than a message can have"
                                           : nullptr;
}

const char* broken(const Copy& body) {
  return body.kind <= Copy::Kind::state ? nullptr : "controls a copy in an unknown way";
}

const char* broken(const Attachment& body) {
  if (body.kind > Attachment::Kind::kept) return "is an attachment message of an unknown kind";
  if (body.reference.size() > attachment_reference_bytes_max) {
    return "contains an attachment reference that is too long";
  }
  return body.bytes.size() > attachment_chunk_bytes_max
             ? "contains an attachment chunk that is too long"
             : nullptr;
}

const char* broken(const Census& body) {
  if (body.number > census_number_max) return "contains a stability round whose number is too high";
  if (body.entries.size() > census_members_max)
    return "contains a stability round with too many members";
  const bool sound = std::ranges::all_of(
      body.entries, [](const Census::Entry& entry) { return entry.round <= census_rounds; });
  return sound ? nullptr : "contains a stability round with an invalid phase";
}

const char* broken(const Reject& body) {
  if (body.reason.size() > reject_reason_bytes_max)
    return "contains a rejection reason that is too long";
  if (!is_valid_utf8(body.reason) || has_control_characters(body.reason)) {
    return "contains a rejection reason that is not plain text";
  }
  return nullptr;
}

template <class T>
concept OfOneSpace = requires(const T& body) {
  body.space;
};

}  // namespace

const char* life_name(Life life) {
  constexpr const char* names[] = {"alive", "suspected", "dead"};
  return names[static_cast<std::size_t>(life)];
}

const char* kind_name(const Body& body) { return kind_names[body.index()]; }

bool is_valid_name(std::string_view name) {
  return !name.empty() && name.size() <= name_bytes_max && is_valid_utf8(name) &&
         !has_control_characters(name);
}

const char* broken_rule(const Message& message) {
  if (!is_valid_name(message.cluster)) return "has an invalid cluster name";
  if (!is_valid_name(message.sender)) return "has an invalid sender name";
  return std::visit(
      []<class T>(const T& body) -> const char* {
        if constexpr (OfOneSpace<T>) {
          if (!is_valid_name(body.space)) return "has an invalid space name";
        }
        return broken(body);
      },
      message.body);
}

}  // namespace rejoin::transport
