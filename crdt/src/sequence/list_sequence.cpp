#include "sequence/list_sequence.h"

#include <algorithm>
#include <utility>

#include "rejoin/crdt/assert.h"
#include "writers/writers.h"

namespace rejoin {

ElementId ListSequence::element_at(ElementId id) const {
  const auto held = moves_->holders.find(id);
  return held == moves_->holders.end() ? id : held->second.element;
}

auto ListSequence::standing(ElementId element) const -> std::optional<Standing> {
  const auto held = moves_->held_by.find(element);
  return Sequenced::standing(held == moves_->held_by.end() ? element : held->second);
}

std::uint64_t ListSequence::next_stamp(ElementId element, std::uint64_t time) const {
  const auto held = moves_->held_by.find(element);
  if (held == moves_->held_by.end()) return time;
  const std::uint64_t next = holder(held->second).stamp + 1;
  return next == 0 ? 0 : std::max(time, next);
}

StateHash ListSequence::hash(const SequenceContext& context) const {
  StateHash sum = Sequenced::hash(context);
  for (const auto& [id, held] : moves_->holders)
    sum += context.hold_hash(id, held.element, held.stamp);
  return sum;
}

void ListSequence::count_in(ElementId id, const Holder& holder) {
  moves_->holders[id] = holder;
  moves_->held_by[holder.element] = id;
}

StateHash ListSequence::drop(const SequenceContext& context, ElementId id, ElementId reason,
                             Visit visit) {
  StateHash hash;
  Dropped& dropped = moves_->dropped[id] = {{}, reason};
  if (const auto held = moves_->holders.find(id); held != moves_->holders.end()) {
    dropped.holder = held->second;
    hash -= context.hold_hash(id, held->second.element, held->second.stamp);
    moves_->held_by.erase(held->second.element);
    moves_->holders.erase(held);
  }
  return hash += take_out(context, id, visit);
}

StateHash ListSequence::move(const SequenceContext& context, Piece piece, const Holder& holder,
                             Visit visit) {
  // The content is that of the element, wherever it is seen now.
  Value content;
  if (lives(holder.element)) {
    const auto held = moves_->held_by.find(holder.element);
    look_at(held == moves_->held_by.end() ? holder.element : held->second,
            [&](const Piece& seen) { content = seen.content[0]; });
  }
  piece.count = 1;
  piece.live = true;
  piece.holder = true;
  piece.content = {&content, 1};
  const StateHash inserted = integrate(context, piece);
  return admit(context, piece.id, holder, visit) += inserted;
}

StateHash ListSequence::admit(const SequenceContext& context, ElementId id, const Holder& holder,
                              Visit visit) {
  if (!lives(holder.element)) {
    // Of an element that is forgotten, or comes from no honest writer, nobody waits to hear.
    return drop(context, id, contains(holder.element) ? holder.element : id, visit);
  }
  StateHash hash;
  if (const auto held = moves_->held_by.find(holder.element); held != moves_->held_by.end()) {
    const ElementId other = held->second;
    const std::uint64_t stamp = moves_->holders.at(other).stamp;
    const bool earlier = stamp != holder.stamp ? holder.stamp < stamp : context.less(id, other);
    if (earlier) {
      return drop(context, id, other, visit);
    }
    hash = drop(context, other, id, visit);
  } else if (is_live(holder.element)) {
    hash = take_out(context, holder.element, visit);
    set_away(holder.element, true);
  }
  count_in(id, holder);
  return hash += context.hold_hash(id, holder.element, holder.stamp);
}

void ListSequence::settle_away(ElementId id) {
  if (!is_live(id) && lives(id) && !std::as_const(moves_)->held_by.contains(id)) {
    set_away(id, false);
  }
}

StateHash ListSequence::remove_ids(const SequenceContext& context, ElementId id,
                                   std::uint64_t count, Visit visit) {
  StateHash hash = Sequenced::remove_ids(context, id, count, visit);
  if (!has_moves()) return hash;
  for (auto it = moves_->held_by.lower_bound(id);
       it != moves_->held_by.end() && it->first < id.plus(count);) {
    const auto [element, holder] = *it++;
    hash += drop(context, holder, element, visit);
  }
  return hash;
}

auto ListSequence::prune(const std::vector<Sequence>& stable) -> Pruned {
  Pruned pruned = Sequenced::prune(stable);
  if (!moves_) return pruned;
  const ElementRanges noted = removals().elements();
  // A removal is evicted with its element.
  std::vector<ElementRange> evicted;
  for_each_stub([&](const SegmentSummary& stub) {
    if (stub.has_write_beyond(stable))
      evicted.insert(evicted.end(), stub.elements.begin(), stub.elements.end());
  });
  const auto may_be_evicted = [&](ElementId id) {
    return std::ranges::any_of(evicted, [&](ElementRange ids) { return ids.id <= id && id < ids.end(); }) &&
           absent_in_memory(id, 1) > 0;
  };
  for (auto it = moves_->dropped.begin(); it != moves_->dropped.end();) {
    const auto& [id, dropped] = *it;
    const ElementId reason = dropped.reason;
    if (reason.sequence > stable[reason.replica] || meet(noted, reason, reason.sequence) ||
        may_be_evicted(reason)) {
      pruned.pending = true;
      ++it;
      continue;
    }
    clear_holder(id);
    pruned.changed = true;
    it = moves_->dropped.erase(it);
  }
  return pruned;
}

void ListSequence::erase(ElementId id, std::uint64_t count) {
  Sequenced::erase(id, count);
  if (!has_moves()) return;
  for (auto it = moves_->holders.lower_bound(id);
       it != moves_->holders.end() && it->first < id.plus(count);) {
    // Undo has put the one before in its place, where there was one.
    const auto held = moves_->held_by.find(it->second.element);
    if (held != moves_->held_by.end() && held->second == it->first) moves_->held_by.erase(held);
    it = moves_->holders.erase(it);
  }
}

void ListSequence::restore(ElementId id, std::uint64_t count, Slice content) {
  Sequenced::restore(id, count, content);
  if (!moves_) return;
  for (auto it = moves_->dropped.lower_bound(id);
       it != moves_->dropped.end() && it->first < id.plus(count);) {
    count_in(it->first, it->second.holder);
    it = moves_->dropped.erase(it);
  }
}

const char* ListSequence::check(const std::vector<Sequence>& clock) const {
  if (const char* wrong = Sequenced::check(clock)) return wrong;
  std::size_t holders = 0;
  std::size_t away = 0;
  std::size_t dropped = 0;
  const char* wrong = nullptr;
  for_each_piece([&](const Piece& piece) {
    for (std::uint64_t i = 0; i < piece.count && (piece.holder || piece.away); ++i) {
      const ElementId id = piece.id.plus(i);
      if (piece.away) {
        ++away;
        const auto held = moves_->held_by.find(id);
        if (held == moves_->held_by.end() || !moves_->holders.contains(held->second) ||
            moves_->holders.at(held->second).element != id) {
          wrong = "a moved element has no holder";
        }
      } else if (piece.live) {
        ++holders;
        if (!moves_->holders.contains(id)) wrong = "a holder has no element";
      } else {
        ++dropped;
        if (!moves_->dropped.contains(id)) wrong = "a holder was dropped for no reason";
      }
    }
  });
  if (holders != moves_->holders.size() || away != holders || away != moves_->held_by.size() ||
      dropped != moves_->dropped.size()) {
    return "holders are miscounted";
  }
  return wrong;
}

}  // namespace rejoin
