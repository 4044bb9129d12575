// Destroying what events wrote at some places, without breaking their writers' hash chains.
#pragma once

#include <compare>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/chain.h"
#include "rejoin/crdt/event.h"
#include "rejoin/crdt/path.h"
#include "rejoin/crdt/result.h"

namespace rejoin {

// A place, not the root, that whoever knows its path recognizes, and that does not tell it. (Names
// that can be guessed can be tried.)
struct HiddenPlace {
  Digest digest;          // SHA-256 of the path's key (encode() in path.h)
  std::size_t depth = 0;  // number of steps

  static HiddenPlace of(const Path& path);
  static HiddenPlace of_name(const Path& path);  // it covers every type at the last step
  // Whether these steps, or those of a key, lead to the place or below it.
  bool covers(std::span<const Step> steps) const;
  bool covers_key(std::string_view key) const;
  std::string to_string() const;  // the digest, "/" and the depth
  static std::optional<HiddenPlace> parse(std::string_view text);
  friend auto operator<=>(const HiddenPlace&, const HiddenPlace&) = default;
};

class Document;

// The map in which each space keeps its erasure requests.
inline constexpr std::string_view erasures_map = "rejoin.erasures";
std::vector<HiddenPlace> erased_places(const Document& document);  // of those requests

// The event without its note and without what it wrote at and below these places; the event itself
// where it wrote nothing there. Who wrote, when, how much and after what stays. So does
// digest_of(), and with it the chain: of each write that goes its digest is kept, 32 bytes, and
// hashes of its place, by which its history is found.
//
// Where everything that is destroyed had been removed, what was written there later by those who
// had seen that reads in a replay (Document::replay) as it did.
//
// `limit_exceeded` beyond limits::past_event_bytes_max. O(bytes of the event).
Result<EventPtr> redact(const EventPtr& event, std::span<const HiddenPlace> places);

}  // namespace rejoin
