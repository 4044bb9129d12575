#include "history/archive/file/chunk.h"

#include "base/packing.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/history.h"
#include "rejoin/crdt/limits.h"

namespace rejoin::node::history {
namespace {

// A chunk holds one event of the greatest size, or several that are smaller together.
constexpr std::size_t plain_bytes_max = limits::past_event_bytes_max + (64u << 10);

enum class Direction : std::uint8_t { at = 1, below = 2 };

std::int64_t place(std::int64_t space, std::uint64_t hash, Direction direction) {
  const std::uint64_t seed = hash + (static_cast<std::uint64_t>(space) << 8);
  return static_cast<std::int64_t>(
      hash_bytes({}, seed + static_cast<std::uint64_t>(direction)).low);
}

Error damaged(const char* what) {
  return make_error(ErrorCode::corrupt, std::string("a chunk of the history is damaged: ") + what);
}

}  // namespace

std::uint64_t beginning(const Digest& link) { return Reader(link.view()).fixed64(); }

bool is_whole_chunk(const std::vector<LinkedEvent>& events, std::size_t begin, std::size_t end) {
  std::size_t bytes = 0;
  for (std::size_t i = begin; i < end; ++i) bytes += events[i].event->encoded().size();
  return end - begin == chunk_events || bytes >= chunk_bytes;
}

std::size_t end_of_chunk(const std::vector<LinkedEvent>& events, std::size_t begin,
                         std::size_t limit) {
  std::size_t end = begin;
  while (end < limit && !is_whole_chunk(events, begin, end)) ++end;
  return end;
}

std::int64_t chunk_checksum(std::int64_t id, std::int64_t space, std::string_view bytes) {
  const std::uint64_t seed = hash_bytes({}, static_cast<std::uint64_t>(id)).low;
  return static_cast<std::int64_t>(hash_bytes(bytes, seed + static_cast<std::uint64_t>(space)).low);
}

std::string encode_chunk(const std::vector<LinkedEvent>& events) {
  std::string bytes;
  Writer out(bytes);
  out.varint(events.size());
  std::string plain;
  Writer inner(plain);
  for (const LinkedEvent& linked : events) {
    out.fixed64(linked.link);
    inner.bytes(linked.event->encoded());
  }
  out.raw(packed(plain));
  return bytes;
}

namespace {

// Of a chunk the links, and its events one after the other.
Result<std::string> unpack_chunk(std::string_view bytes, std::vector<LinkedEvent>& events) {
  Reader in(bytes);
  const std::uint64_t count = in.varint_at_most(in.remaining() / 8);
  events.resize(static_cast<std::size_t>(count));
  for (LinkedEvent& linked : events) linked.link = in.fixed64();
  const std::string_view frame = in.raw(in.remaining());
  if (!in.ok()) return damaged("it is truncated");
  auto plain = unpacked(frame, plain_bytes_max);
  if (!plain.ok()) return damaged(plain.error().message.c_str());
  return plain;
}

Result<EventPtr> decode_event(std::string_view bytes) {
  auto event = Event::decode_past(std::string(bytes));
  if (!event.ok()) return damaged(event.error().message.c_str());
  return event;
}

// By the beginning of an event: its format, writer, first dot and number of dots.
bool took(std::string_view event, const Dot& dot) {
  Reader in(event);
  in.u8();
  if (in.replica() != dot.replica) return false;
  const Sequence first = in.varint();
  return first <= dot.sequence && dot.sequence - first < in.varint();
}

}  // namespace

Result<std::vector<LinkedEvent>> decode_chunk(std::string_view bytes) {
  std::vector<LinkedEvent> events;
  const auto plain = unpack_chunk(bytes, events);
  if (!plain.ok()) return plain.error();
  Reader inner(*plain);
  for (LinkedEvent& linked : events) {
    const std::string_view encoded = inner.bytes(limits::past_event_bytes_max);
    if (!inner.ok()) return damaged("events are missing");
    auto event = decode_event(encoded);
    if (!event.ok()) return std::move(event).error();
    linked.event = *std::move(event);
  }
  if (!inner.at_end()) return damaged("trailing bytes after its events");
  return events;
}

Result<EventPtr> event_in_chunk(std::string_view bytes, const Dot& dot) {
  std::vector<LinkedEvent> events;
  const auto plain = unpack_chunk(bytes, events);
  if (!plain.ok()) return plain.error();
  Reader inner(*plain);
  for (std::size_t i = 0; i < events.size(); ++i) {
    const std::string_view encoded = inner.bytes(limits::past_event_bytes_max);
    if (!inner.ok()) return damaged("events are missing");
    if (took(encoded, dot)) return decode_event(encoded);
  }
  return EventPtr();
}

std::int64_t place_below(std::int64_t space, const Path& path) {
  return place(space, place_hash(path), Direction::below);
}

void add_places(std::int64_t space, const Event& event, std::set<std::int64_t>& places) {
  for (const Path& path : paths_of(event)) {
    std::uint64_t hash = 0;
    for (const Step& step : path.steps()) {
      places.insert(place(space, hash, Direction::below));
      hash = place_hash(hash, step);
    }
    places.insert(place(space, hash, Direction::at));
  }
  if (!event.is_redacted()) return;
  for (const Written& write : writes_of(event)) {
    if (write.kind != Written::Kind::destroyed) continue;
    for (Path above = write.path;; above = above.parent()) {
      places.insert(place_below(space, above));
      if (above.is_root()) break;
    }
    for (const std::uint64_t hash : write.places) {
      const bool is_last = hash == write.places.back();
      places.insert(place(space, hash, is_last ? Direction::at : Direction::below));
    }
  }
}

std::vector<std::int64_t> places_of_interest(std::int64_t space, const Path& path) {
  std::vector<std::int64_t> places;
  std::uint64_t hash = 0;
  for (const Step& step : path.steps()) {
    places.push_back(place(space, hash, Direction::at));
    hash = place_hash(hash, step);
  }
  places.push_back(place(space, hash, Direction::at));
  places.push_back(place(space, hash, Direction::below));
  return places;
}

}  // namespace rejoin::node::history
