#include "rejoin/crdt/redact.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "cells/effect.h"
#include "host/paging.h"
#include "nodes/node_paths.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/reserved.h"

namespace rejoin {
namespace {

Digest digest_of(std::span<const Step> steps) {
  std::string key;
  Writer out(key);
  for (const Step& step : steps) encode(step, out);
  return sha256(key);
}

// No entry of a map has this type, so in a place it stands for all.
constexpr Type any_type = Type::element;

Digest digest_of_name(std::span<const Step> steps) {
  std::vector<Step> name(steps.begin(), steps.end());
  if (!name.empty()) name.back().type = any_type;
  return digest_of(name);
}

// Writes the effects of a redacted event. Those that stay have their bytes as before: what the path
// of one shares with the path before it lies above every place whose content goes.
class Redacting {
 public:
  explicit Redacting(std::span<const HiddenPlace> places) : places_(places), out_(effects_) {}

  void take(Effect& effect, std::string_view bytes) {
    steps_.resize(effect.shared);
    for (Step& step : effect.steps) steps_.push_back(std::move(step));
    const std::size_t depth = depth_of_cover();
    const bool was_destroyed = effect.kind == EffectKind::destroyed;
    if (depth == 0 && !was_destroyed) {
      out_.raw(bytes);
      above_ = steps_;
      return;
    }
    std::vector<std::uint64_t> places;
    std::uint64_t place = 0;
    for (std::size_t i = 0; i < steps_.size(); ++i) {
      place = place_hash(place, steps_[i]);
      if (depth > 0 && i + 1 >= depth) places.push_back(place);
    }
    if (was_destroyed) std::ranges::copy(places_of(effect), std::back_inserter(places));
    changed_ = changed_ || depth > 0;
    begin_destroyed(depth > 0 ? depth - 1 : steps_.size());
    out_.varint(effect.count);
    out_.varint(places.size());
    for (const std::uint64_t one : places) out_.fixed64(one);
    out_.raw(was_destroyed ? effect.digest : sha256(bytes).view());
  }

  bool changed() const { return changed_; }
  const std::string& effects() const { return effects_; }

 private:
  // Of the highest of the places that cover these steps; 0: none does.
  std::size_t depth_of_cover() const {
    std::size_t depth = 0;
    for (const HiddenPlace& place : places_) {
      if (place.covers(steps_) && (depth == 0 || place.depth < depth)) depth = place.depth;
    }
    return depth;
  }

  // Kind, and as path the first `depth` steps.
  void begin_destroyed(std::size_t depth) {
    const std::vector<Step> above(steps_.begin(),
                                  steps_.begin() + static_cast<std::ptrdiff_t>(depth));
    const auto other = std::ranges::mismatch(above, above_).in1;
    out_.u8(static_cast<std::uint8_t>(EffectKind::destroyed));
    out_.varint(static_cast<std::uint64_t>(other - above.begin()));
    out_.varint(static_cast<std::uint64_t>(above.end() - other));
    for (auto step = other; step != above.end(); ++step) encode(*step, out_);
    above_ = above;
  }

  const std::span<const HiddenPlace> places_;
  std::vector<Step> steps_;  // the path of the effect at hand
  std::vector<Step> above_;  // the path that was written last
  bool changed_ = false;
  std::string effects_;
  Writer out_;
};

}  // namespace

std::vector<Path> mirrored_places(std::span<const Step> steps, std::size_t depth) {
  std::vector<Path> places;
  if (depth == 0 || !is_hidden(steps) || steps.size() <= mirror_depth ||
      steps.size() - mirror_depth < depth)
    return places;
  const auto within = steps.subspan(mirror_depth, depth);
  const Path above(std::vector<Step>(within.begin(), within.end() - 1));
  for (std::uint8_t type = 1; is_known_type(type); ++type) {
    places.push_back(above.child(static_cast<Type>(type), within.back().key));
  }
  return places;
}

HiddenPlace HiddenPlace::of(const Path& path) { return {digest_of(path.steps()), path.depth()}; }

HiddenPlace HiddenPlace::of_name(const Path& path) {
  return {digest_of_name(path.steps()), path.depth()};
}

bool HiddenPlace::covers(std::span<const Step> steps) const {
  return steps.size() >= depth &&
         (digest_of_name(steps.first(depth)) == digest || digest_of(steps.first(depth)) == digest);
}

bool HiddenPlace::covers_key(std::string_view key) const {
  if (std::vector<Step> steps; decode_stored_key(without_segment(key), steps)) {
    for (const Path& place : mirrored_places(steps, depth)) {
      if (covers(place.steps())) return true;
    }
  }
  Reader in(key);
  std::size_t last_type_at = 0;
  for (std::size_t i = 0; i < depth; ++i) {
    last_type_at = in.position();
    in.u8();
    if (!in.ok() || !Value::decode(in).ok()) return false;
  }
  if (!in.ok()) return false;
  std::string place(key.substr(0, in.position()));
  if (sha256(place) == digest) return true;
  if (depth == 0) return false;
  place[last_type_at] = static_cast<char>(any_type);
  return sha256(place) == digest;
}

Result<EventPtr> redact(const EventPtr& event, std::span<const HiddenPlace> places) {
  Redacting redacting(places);
  EventEffects effects(*event);
  const std::string_view head = effects.head();
  const std::size_t note = effects.note_position();
  Effect effect;
  while (effects.next(effect)) redacting.take(effect, effects.bytes());
  if (!redacting.changed()) return event;
  std::string bytes;
  Writer out(bytes);
  out.u8(redacted_event_format);
  out.raw(head.substr(1, note - 1));
  if (event->is_redacted()) {
    out.raw(head.substr(note));
  } else {
    out.raw(sha256(event->note()).view());
    out.raw(head.substr(note + event->note().size()));
  }
  out.raw(redacting.effects());
  return Event::decode_past(std::move(bytes));
}

}  // namespace rejoin
