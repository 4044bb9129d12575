#include "segments/segment_codec.h"

#include <algorithm>
#include <array>
#include <tuple>

#include "cells/effect.h"
#include "formats/stored_header.h"
#include "nodes/node_paths.h"

namespace rejoin {

namespace {

// No varint begins like this, so it differs from the start of any other cell.
constexpr std::string_view directory_mark("\x80\0", 2);
constexpr std::uint64_t summarized_count_max = std::uint64_t{1} << 48;

std::array<bool*, 6> flags_of(SegmentEntry& entry) {
  Outline& outline = entry.summary.outline;
  return {&entry.is_directory,   &outline.opens_block, &outline.starts_removed,
          &outline.ends_removed, &outline.has_moves,   &outline.has_garbage};
}

std::array<std::size_t*, 5> counts_of(SegmentSummary& summary) {
  ElementCounts& counts = summary.outline.counts;
  return {&counts.live, &counts.total, &counts.extent, &counts.wide, &summary.bytes};
}

void encode_entry(SegmentEntry entry, CellWriters& out) {
  SegmentSummary& summary = entry.summary;
  out.shapes.varint(entry.number);
  std::uint64_t flags = 0;
  int bit = 0;
  for (const bool* flag : flags_of(entry)) flags |= (*flag ? 1U : 0U) << bit++;
  for (const ElementId* id : summary.outline.ids()) flags |= (id->is_boundary() ? 0U : 1U) << bit++;
  out.shapes.varint(flags);
  for (const std::size_t* count : counts_of(summary)) out.shapes.varint(*count);
  for (const ElementId* id : summary.outline.ids()) {
    if (!id->is_boundary()) out.dot(id->replica, id->sequence);
  }
  for (const auto* ranges : {&summary.elements, &summary.origins}) {
    out.shapes.varint(ranges->size());
    for (const ElementRange& range : *ranges) {
      out.dot(range.id.replica, range.id.sequence);
      out.ids.varint(range.count);
    }
  }
  out.shapes.varint(summary.writes.size());
  for (const SegmentSummary::Writes& of : summary.writes) {
    out.dot(of.replica, of.last);
    out.ids.varint(of.first_living);
  }
}

void decode_entry(CellReaders& in, SegmentEntry& entry) {
  SegmentSummary& summary = entry.summary;
  entry.number = in.shapes.varint();
  const std::uint64_t flags = in.shapes.varint();
  int bit = 0;
  for (bool* flag : flags_of(entry)) *flag = (flags >> bit++ & 1) != 0;
  for (std::size_t* count : counts_of(summary)) {
    *count = in.shapes.varint_at_most(summarized_count_max);
  }
  for (ElementId* id : summary.outline.ids()) {
    if ((flags >> bit++ & 1) != 0) std::tie(id->replica, id->sequence) = in.dot();
  }
  for (auto* ranges : {&summary.elements, &summary.origins}) {
    for (std::uint64_t n = in.count(); n > 0 && in.ok(); --n) {
      ElementRange& range = ranges->emplace_back();
      std::tie(range.id.replica, range.id.sequence) = in.dot();
      range.count = in.ids.varint_at_most(limits::sequence_max - range.id.sequence);
      if (range.count == 0) in.fail();
    }
  }
  for (std::uint64_t n = in.count(); n > 0 && in.ok(); --n) {
    SegmentSummary::Writes& of = summary.writes.emplace_back();
    std::tie(of.replica, of.last) = in.dot();
    of.first_living = in.ids.varint_at_most(of.last);
  }
  const ElementCounts& counts = summary.outline.counts;
  if (entry.number == 0 || counts.total == 0 || counts.live > counts.total) in.fail();
}

}  // namespace

bool lists_segments(std::string_view bytes) {
  return without_removals(bytes).starts_with(directory_mark);
}

std::string encode_stored_sequence(const DecodedCell& cell, Type type) {
  std::string bytes;
  Writer out(bytes);
  CellWriters column{out, out, out, out, {}};
  encode_removals(cell.subtree_removals, out);
  if (!cell.segments.empty()) {
    out.raw(directory_mark);
    out.varint(cell.last_segment);
    out.varint(cell.segments.size());
    for (const SegmentEntry& entry : cell.segments) encode_entry(entry, column);
  }
  encode_cell(cell, type, column);
  return bytes;
}

bool parse_stored_cell(std::string_view bytes, Type type, Type parent, std::uint64_t replicas,
                       DecodedCell& out) {
  if (!decode_removals(bytes, replicas, out.subtree_removals)) return false;
  Reader in(without_removals(bytes));
  CellReaders column{in, in, in, in, replicas, {}};
  if (is_sequence(type) && lists_segments(bytes)) {
    in.raw(directory_mark.size());
    out.last_segment = in.varint_at_most(summarized_count_max);
    for (std::uint64_t n = column.count(); n > 0 && in.ok(); --n) {
      decode_entry(column, out.segments.emplace_back());
    }
    if (out.segments.empty()) return false;
  }
  return decode_cell(column, type, parent, out) && decode_pins(column, type, out.sequence) &&
         (out.segments.empty() || out.sequence.pieces.empty());
}

Status decode_stored_cell(std::string_view key, std::string_view bytes, const Writers& writers,
                          std::vector<Step>& steps, DecodedCell& cell) {
  if (!decode_stored_key(without_segment(key), steps)) {
    return make_error(ErrorCode::corrupt, "stored cell: its key cannot be parsed");
  }
  const Type type = steps.empty() ? Type::map : steps.back().type;
  const Type parent = steps.size() < 2 ? Type::map : steps[steps.size() - 2].type;
  if (!parse_stored_cell(bytes, type, parent, writers.size(), cell)) {
    return make_error(ErrorCode::corrupt, "stored cell cannot be parsed", Path(steps).to_string());
  }
  bool beyond = !std::ranges::all_of(cell.subtree_removals, [&](const StoredRemoval& removal) {
    return is_plausible(removal, steps, writers);
  });
  cell.for_each_dot([&](ReplicaIndex& r, Sequence s) { beyond |= s > writers[r].clock; });
  if (!beyond) return {};
  return make_error(ErrorCode::corrupt,
                    "stored cell contains a write that the stored clock does not cover",
                    Path(steps).to_string());
}

}  // namespace rejoin
