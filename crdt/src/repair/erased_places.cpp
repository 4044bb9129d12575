#include <charconv>

#include "rejoin/crdt/document.h"
#include "rejoin/crdt/redact.h"
#include "rejoin/crdt/types/register.h"

namespace rejoin {

std::string HiddenPlace::to_string() const {
  return digest.to_string() + "/" + std::to_string(depth);
}

std::optional<HiddenPlace> HiddenPlace::parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  if (slash == std::string_view::npos) return std::nullopt;
  HiddenPlace place;
  const auto digest = Digest::parse(text.substr(0, slash));
  const std::string_view depth = text.substr(slash + 1);
  const auto parsed = std::from_chars(depth.data(), depth.data() + depth.size(), place.depth);
  const bool is_number = parsed.ec == std::errc() && parsed.ptr == depth.data() + depth.size();
  if (!digest.ok() || !is_number || place.depth == 0) return std::nullopt;
  place.digest = *digest;
  return place;
}

std::vector<HiddenPlace> erased_places(const Document& document) {
  std::vector<HiddenPlace> places;
  const MapView requests = document.root().map(erasures_map);
  for (const Child& request : requests.children()) {
    const Value text = requests.map(request.name).reg("place").get().value_or(Value());
    if (const auto place = HiddenPlace::parse(text.contents())) places.push_back(*place);
  }
  return places;
}

}  // namespace rejoin
