#include "rejoin/crdt/history.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "cells/effect.h"
#include "types/assignments.h"

namespace rejoin {
namespace {

Written::Kind kind_of(EffectKind kind) {
  switch (kind) {
    case EffectKind::put:
      return Written::Kind::put;
    case EffectKind::remove:
      return Written::Kind::remove;
    case EffectKind::remove_subtree:
      return Written::Kind::remove_below;
    case EffectKind::counter_add:
      return Written::Kind::add;
    case EffectKind::counter_reset:
      return Written::Kind::reset;
    case EffectKind::list_insert:
    case EffectKind::text_insert:
      return Written::Kind::insert;
    case EffectKind::sequence_remove:
      return Written::Kind::erase;
    case EffectKind::list_move:
      return Written::Kind::move;
    case EffectKind::destroyed:
      return Written::Kind::destroyed;
  }
  return Written::Kind::put;
}

Written write_of(Effect& effect, const EventEffects& effects, const ReplicaId& writer) {
  Written write;
  write.kind = kind_of(effect.kind);
  write.first = {writer, effect.first};
  write.count = effect.count;
  for (const EventDot& dot : effect.dots) write.replaced.push_back(effects.dot(dot));
  switch (effect.kind) {  // members of other kinds are left from effects before
    case EffectKind::put:
      write.replaces_array = effect.type == Type::list && is_array_replacement(effect.value);
      write.values.push_back(effect.type == Type::list ? Value() : std::move(effect.value));
      break;
    case EffectKind::counter_add:
      write.total = effect.total;
      write.reset_total = effect.base;
      write.reset_at = effect.base_sequence;
      break;
    case EffectKind::counter_reset:
      for (const Effect::Reset& reset : effect.resets) {
        write.replaced.push_back(effects.dot(reset.dot));
      }
      break;
    case EffectKind::list_insert:
      write.values = std::move(effect.values);
      break;
    case EffectKind::text_insert:
      write.text = effect.text;
      break;
    case EffectKind::sequence_remove:
      for (const Effect::Range& range : effect.ranges) {
        write.erased.push_back({effects.dot(range.target), range.count, range.descending});
      }
      break;
    case EffectKind::list_move:
      write.element = effects.dot(effect.element);
      break;
    case EffectKind::destroyed:
      write.places = places_of(effect);
      break;
    case EffectKind::remove:
    case EffectKind::remove_subtree:
      break;
  }
  write.keeps_self = effect.kind == EffectKind::remove_subtree && effect.keep_self;
  return write;
}

}  // namespace

Value Written::total_value() const {
  if (!values.empty()) return values.front();
  return path.parent().type() == Type::sorted_set ? Value(std::bit_cast<double>(total))
                                                  : Value(total);
}

std::string_view to_string(Written::Kind kind) {
  switch (kind) {
    case Written::Kind::put:
      return "put";
    case Written::Kind::remove:
      return "remove";
    case Written::Kind::remove_below:
      return "remove_below";
    case Written::Kind::add:
      return "add";
    case Written::Kind::reset:
      return "reset";
    case Written::Kind::insert:
      return "insert";
    case Written::Kind::erase:
      return "erase";
    case Written::Kind::move:
      return "move";
    case Written::Kind::destroyed:
      return "destroyed";
  }
  return "unknown";
}

namespace {

// The writes of an event that `is_wanted(effect, steps)`; until `ends(effect)`.
template <class IsWanted, class Ends>
std::vector<Written> wanted_writes(const Event& event, IsWanted is_wanted, Ends ends) {
  std::vector<Written> writes;
  EventEffects effects(event);
  Effect effect;
  std::vector<Step> steps;
  while (effects.next(effect) && !ends(effect)) {
    steps.resize(effect.shared);
    for (Step& step : effect.steps) steps.push_back(std::move(step));
    if (!is_wanted(effect, steps)) continue;
    Written write = write_of(effect, effects, event.writer());
    write.path = Path(steps);
    writes.push_back(std::move(write));
  }
  return writes;
}

constexpr auto never = [](const Effect&) { return false; };

}  // namespace

std::vector<Written> writes_of(const Event& event) {
  return wanted_writes(
      event, [](const Effect&, const std::vector<Step>&) { return true; }, never);
}

std::vector<Written> writes_between(const Event& event, Sequence first, Sequence last) {
  return wanted_writes(
      event,
      [&](const Effect& effect, const std::vector<Step>&) {
        return first < effect.first + effect.count;
      },
      [&](const Effect& effect) { return effect.first > last; });
}

std::vector<Written> writes_near(const Event& event, const Path& place) {
  return writes_near(event, {&place, 1});
}

std::vector<Written> writes_near(const Event& event, std::span<const Path> places) {
  return wanted_writes(
      event,
      [&](const Effect& effect, const std::vector<Step>& steps) {
        return effect.kind == EffectKind::destroyed || are_near(places, steps);
      },
      never);
}

std::vector<Path> paths_of(const Event& event) {
  std::vector<Path> paths;
  EventEffects effects(event);
  Effect effect;
  std::vector<Step> steps;
  bool is_told = false;  // the path that the next one begins with
  while (effects.next(effect)) {
    const bool same = effect.steps.empty() && effect.shared == steps.size();
    if (same && is_told) continue;
    steps.resize(effect.shared);
    for (Step& step : effect.steps) steps.push_back(std::move(step));
    is_told = effect.kind != EffectKind::destroyed;
    if (is_told) paths.emplace_back(steps);
  }
  return paths;
}

bool touches_any(const Event& event, std::span<const Path> places) {
  if (places.size() == 1 || event.is_redacted()) {
    return std::ranges::any_of(places, [&](const Path& place) { return touches(event, place); });
  }
  EventEffects effects(event);
  Effect effect;
  std::vector<Step> steps;
  while (effects.next(effect)) {
    steps.resize(effect.shared);
    for (Step& step : effect.steps) steps.push_back(std::move(step));
    if (are_near(places, steps)) return true;
  }
  return false;
}

bool touches(const Event& event, const Path& place) {
  EventEffects effects(event);
  Effect effect;
  std::size_t same = 0;
  while (effects.next(effect)) {
    same = steps_alike(same, effect, place.steps());
    const std::size_t depth = effect.shared + effect.steps.size();
    if (same < std::min(depth, place.depth())) continue;
    if (effect.kind != EffectKind::destroyed || place.depth() <= depth) return true;
    if (std::ranges::count(places_of(effect), place_hash(place)) > 0) return true;
  }
  return false;
}

}  // namespace rejoin
