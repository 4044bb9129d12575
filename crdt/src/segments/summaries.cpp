#include "segments/summaries.h"

#include <algorithm>
#include <utility>

#include "values/utf8.h"

namespace rejoin {

namespace {

Outline outline_of(const DecodedSequence::Piece& piece, std::string_view text) {
  Outline outline;
  outline.counts = {piece.live ? piece.count : 0, piece.count, piece.units, 0};
  if (piece.live) {
    if (piece.units != piece.count) {
      outline.counts.wide = count_surrogate_pairs(text.substr(piece.begin, piece.units));
    }
    outline.first_live = piece.id;
    outline.last_live = piece.last();
  }
  outline.first = piece.id;
  if (piece.settled) {
    outline.first_block = piece.left;
  } else if (piece.left.is_boundary()) {
    outline.opens_block = !piece.right.is_boundary();
    if (!outline.opens_block) outline.first_block = piece.id;
  }
  outline.last_block = outline.first_block;
  outline.starts_removed = outline.ends_removed = !piece.live && !piece.away;
  outline.has_moves = piece.away || piece.holder;
  outline.has_garbage =
      !piece.settled || (outline.starts_removed && (piece.count > 1 || piece.holder));
  return outline;
}

// Closes all but the widest gaps between the ranges of each replica.
void coarsen(std::vector<ElementRange>& ranges) {
  constexpr std::uint64_t ranges_per_replica_max = 8;
  unite(ranges);
  std::vector<ElementRange> coarse;
  for (auto first = ranges.begin(); first != ranges.end();) {
    const auto end = std::find_if(first, ranges.end(), [&](const ElementRange& range) {
      return range.id.replica != first->id.replica;
    });
    const Sequence span = std::prev(end)->end().sequence - first->id.sequence;
    for (coarse.push_back(*first++); first != end; ++first) {
      ElementRange& last = coarse.back();
      if (first->id.sequence - last.end().sequence > span / ranges_per_replica_max) {
        coarse.push_back(*first);
      } else {
        last.count = first->end().sequence - last.id.sequence;
      }
    }
  }
  ranges = std::move(coarse);
}

}  // namespace

std::size_t size_in_memory(std::span<const Value> values) {
  constexpr std::size_t heap_overhead_bytes = 24;
  std::size_t bytes = values.size() * (sizeof(Value) + heap_overhead_bytes);
  for (const Value& value : values) bytes += value.contents().size();
  return bytes;
}

SegmentSummary::Writes& Summarizer::writes_of(std::uint32_t replica) {
  auto& writes = all_.writes;
  const auto at = std::ranges::lower_bound(writes, replica, {}, &SegmentSummary::Writes::replica);
  return at != writes.end() && at->replica == replica ? *at : *writes.insert(at, {replica});
}

void Summarizer::add(const Outline& next) {
  Outline& all = all_.outline;
  if (all.counts.total == 0) {
    all = next;
    return;
  }
  const bool continues_gap =
      all.ends_removed && next.starts_removed && all.last_block == next.first_block;
  all.has_garbage |= next.has_garbage || continues_gap;
  all.has_moves |= next.has_moves;
  all.ends_removed = next.ends_removed;
  if (all.counts.live == 0) all.first_live = next.first_live;
  if (next.counts.live > 0) all.last_live = next.last_live;
  all.counts += next.counts;
  if (!all.has_anchor()) all.first_block = next.first_block;
  if (next.has_anchor()) all.last_block = next.last_block;
  all.opens_block = next.opens_block || (all.opens_block && !next.has_anchor());
}

void Summarizer::add(const DecodedSequence& segment) {
  for (const DecodedSequence::Piece& piece : segment.pieces) {
    add(outline_of(piece, segment.text));
    all_.elements.push_back({piece.id, piece.count});
    for (const ElementId origin : {piece.left, piece.right}) {
      if (!piece.settled && !origin.is_boundary()) all_.origins.push_back({origin, 1});
    }
    SegmentSummary::Writes& of = writes_of(piece.id.replica);
    of.last = std::max(of.last, piece.last().sequence);
    const bool is_living = (piece.live || piece.away) && !piece.holder;
    if (is_living && (of.first_living == 0 || piece.id.sequence < of.first_living)) {
      of.first_living = piece.id.sequence;
    }
  }
  for (const auto& [replica, removal] : segment.removals) {
    Sequence& last = writes_of(replica).last;
    last = std::max(last, removal.by + (removal.count - 1));
    all_.outline.has_garbage = true;
  }
  all_.bytes += segment.pieces.size() * run_bytes + segment.removals.size() * removal_bytes +
                size_in_memory(segment.text) + size_in_memory(segment.values);
}

void Summarizer::add(const SegmentSummary& segment) {
  add(segment.outline);
  all_.bytes += segment.bytes;
  all_.elements.insert(all_.elements.end(), segment.elements.begin(), segment.elements.end());
  all_.origins.insert(all_.origins.end(), segment.origins.begin(), segment.origins.end());
  for (const SegmentSummary::Writes& next : segment.writes) {
    SegmentSummary::Writes& of = writes_of(next.replica);
    of.last = std::max(of.last, next.last);
    if (of.first_living == 0 || (next.first_living != 0 && next.first_living < of.first_living)) {
      of.first_living = next.first_living;
    }
  }
}

SegmentSummary Summarizer::finish() && {
  coarsen(all_.elements);
  coarsen(all_.origins);
  return std::move(all_);
}

}  // namespace rejoin
