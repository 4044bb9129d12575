// Part of sequence.cpp: where elements belong; they come, go, and come back by undo.
#pragma once

#include <algorithm>
#include <iterator>

#include "rejoin/crdt/assert.h"
#include "sequence/sequence_order.h"

namespace rejoin {

template <class Buffer>
StateHash Sequenced<Buffer>::hash(const SequenceContext& context) const {
  StateHash sum;
  ElementId before;
  this->stream_pieces([&](const Piece& piece) {
    if (!piece.live) return;
    sum += hash_between<Buffer>(context, before, {}, piece.id, piece.count, piece.content);
    before = piece.id.plus(piece.count - 1);
  });
  return sum;
}

// ---- Insertion ----

template <class Buffer>
auto Sequenced<Buffer>::gap_at(std::size_t index) -> Gap {
  Gap gap;
  if (index == 0) {
    gap.place = place_behind(0);
  } else {
    gap.place = go_to_live(index - 1);
    const Run& run = gap.place.leaf->runs[gap.place.slot];
    gap.left = gap.live_left = run.id(gap.place.offset++);
    if (gap.place.offset < run.length) {
      gap.right = gap.live_right = run.id(gap.place.offset);
      return gap;
    }
  }
  gap.right = next_id(gap.place);
  gap.live_right = live_from(gap.place);
  return gap;
}

template <class Buffer>
auto Sequenced<Buffer>::gap_at_end() -> Gap {
  if (empty()) return gap_at(0);
  const Place end = this->last_place();
  const Run& run = end.leaf->runs[end.slot];
  if (run.live) return gap_at(live_count());  // where the cursor is
  Gap gap;
  gap.place = end;
  gap.left = run.last();
  gap.live_left = live_before(gap.place);
  return gap;
}

template <class Buffer>
StateHash Sequenced<Buffer>::insert(const SequenceContext& context, const Gap& gap, ElementId id,
                                    std::uint64_t count, Slice content) {
  const auto length = static_cast<std::uint32_t>(count);
  if (!this->type_on(gap.place, gap.right, id, length, content)) {
    put_run(gap.place,
            {id.sequence, gap.left, gap.right, id.replica, length, true, false, false, false},
            content);
  }
  return hash_between<Buffer>(context, gap.live_left, gap.live_right, id, count, content);
}

template <class Buffer>
StateHash Sequenced<Buffer>::integrate(const SequenceContext& context, Piece piece) {
  const Place place = place_of(context, piece);
  return put_piece(context, place, piece);
}

template <class Buffer>
StateHash Sequenced<Buffer>::integrate_in_block(const SequenceContext& context, const Piece& piece,
                                                ElementId root, ElementId before) {
  Place at = find(before);
  if (at.leaf != nullptr) {
    ++at.offset;
  } else {
    Piece as_root = piece;
    as_root.id = root;
    as_root.left = as_root.right = {};
    at = place_behind(rank_in_order(context, as_root, 0, end_position()));
  }
  return put_piece(context, at, piece);
}

template <class Buffer>
bool Sequenced<Buffer>::load(const SequenceContext& context, std::span<const Piece> pieces,
                             StateHash& hash) {
  std::vector<std::pair<ElementId, std::uint64_t>> ids;
  ids.reserve(pieces.size());
  for (const Piece& piece : pieces) ids.push_back({piece.id, piece.count});
  std::sort(ids.begin(), ids.end());
  for (std::size_t i = 1; i < ids.size(); ++i) {
    const auto& [id, count] = ids[i - 1];
    if (id.replica == ids[i].first.replica && id.sequence + count > ids[i].first.sequence) {
      return false;
    }
  }
  append(pieces);
  ElementId before;
  for (const Piece& piece : pieces) {
    if (!piece.live) continue;
    hash += hash_between<Buffer>(context, before, {}, piece.id, piece.count, piece.content);
    before = piece.id.plus(piece.count - 1);
  }
  return true;
}

template <class Buffer>
StateHash Sequenced<Buffer>::put_piece(const SequenceContext& context, const Place& place,
                                       const Piece& piece) {
  StateHash hash;
  if (piece.live) {
    hash = hash_between<Buffer>(context, live_before(place), live_from(place), piece.id,
                                piece.count, piece.content);
  }
  put_run(place, run_of(piece), piece.content);
  return hash;
}

// ---- Removal ----

template <class Buffer>
StateHash Sequenced<Buffer>::remove_piece(const SequenceContext& context, const Place& place,
                                          std::uint32_t count, Visit visit) {
  const bool at_cursor = cursor_.leaf == place.leaf && cursor_.slot == place.slot;
  const Piece piece = place.leaf->piece(place.slot, place.offset, count,
                                        at_cursor ? cursor_.unit : place.leaf->unit_of(place.slot));
  const ElementId before = live_before(place);
  const ElementId after = live_from({place.leaf, place.slot, place.offset + count});
  StateHash hash;
  hash -= hash_between<Buffer>(context, before, after, piece.id, count, piece.content);
  visit(piece);
  this->mark_removed(place, count);
  return hash;
}

template <class Buffer>
StateHash Sequenced<Buffer>::remove(const SequenceContext& context, std::size_t index,
                                    std::uint64_t count, Visit visit) {
  StateHash hash;
  unpruned_ = true;
  while (count > 0) {
    const Place place = go_to_live(index);
    const auto n = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(count, place.leaf->runs[place.slot].length - place.offset));
    hash += remove_piece(context, place, n, visit);
    count -= n;
  }
  return hash;
}

template <class Buffer>
StateHash Sequenced<Buffer>::remove_ids(const SequenceContext& context, ElementId id,
                                        std::uint64_t count, Visit visit) {
  StateHash hash;
  const Sequence end = id.sequence + count;
  while (id.sequence < end) {
    id.sequence += absent(id, end - id.sequence);
    if (id.sequence >= end) break;
    const Place place = find(id);
    place.leaf->note_change();  // the removal is stored with its elements
    const Run& run = place.leaf->runs[place.slot];
    const auto n = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(end - id.sequence, run.length - place.offset));
    if (run.away) {
      visit(place.leaf->piece(place.slot, place.offset, n, 0));
      for (std::uint32_t i = 0; i < n; ++i) set_away(id.plus(i), false);
    } else if (run.live && !run.holder) {
      hash += remove_piece(context, place, n, visit);
    }
    unpruned_ = true;
    id.sequence += n;
  }
  return hash;
}

// ---- States ----

template <class Buffer>
void Sequenced<Buffer>::set_away(ElementId id, bool away) {
  change_state(id, [&](Run& run) { run.away = away; });
}

template <class Buffer>
void Sequenced<Buffer>::settle_in_block(ElementRange ids, ElementId root) {
  for (std::uint64_t done = 0, count = 0; done < ids.count; done += count) {
    count = ids.count - done;
    const Place place = this->isolate(ids.id.plus(done), count);
    Run& run = place.leaf->runs[place.slot];
    run.left = root;
    run.right = {};
    run.settled = true;
  }
}

template <class Buffer>
void Sequenced<Buffer>::clear_holder(ElementId id) {
  change_state(id, [](Run& run) { run.holder = false; });
}

template <class Buffer>
StateHash Sequenced<Buffer>::take_out(const SequenceContext& context, ElementId id, Visit visit) {
  unpruned_ = true;
  return remove_piece(context, find(id), 1, visit);
}

}  // namespace rejoin
