// The part of Segments that keeps them near their size, and writes those that have changed.
#include <algorithm>
#include <iterator>
#include <ranges>
#include <type_traits>
#include <utility>

#include "formats/cell_source.h"
#include "segments/segment_codec.h"
#include "segments/segments.h"
#include "segments/summaries.h"

namespace rejoin {

namespace {

bool holds_elements(const Segment& segment) { return segment.is_loaded && !segment.is_directory; }

std::unique_ptr<Segment> new_segment(bool is_directory) {
  auto segment = std::make_unique<Segment>();
  segment->is_directory = is_directory;
  segment->is_loaded = segment->is_changed = true;
  return segment;
}

template <class Removals>
std::size_t count_of(const Removals& removals, const Segment& segment) {
  const auto own = removals.find(&segment);
  return own == removals.end() ? 0 : own->second.size();
}

}  // namespace

std::optional<DecodedCell> Segments::save(std::uint64_t checkpoint, const Sink& sink) {
  RemovalsBySegment removals = distribute_removals();
  for_each(root_, [&](Segment& segment) {
    if (holds_elements(segment)) weigh(segment, removals);
  });
  if (Children dropped; drop_empty(root_, dropped)) lay_out();
  reshape(root_, removals);
  reshape_root();
  const Children& top = root_.children;
  if (top.empty() || (top.size() == 1 && holds_elements(*top.front()) &&
                      top.front()->summary.bytes <= cache_.unsegmented_bytes_max() / 2)) {
    recount();
    return std::nullopt;
  }

  for (const std::uint64_t number : std::exchange(retired_, {})) {
    sink({segment_key(key_, number), {}});
  }
  removals = distribute_removals();
  cache_.saved_.removed += root_.summary.bytes;
  root_.is_changed = true;
  write(root_, removals, checkpoint, sink);
  cache_.saved_.added += root_.summary.bytes;
  recount();
  cache_.sequences_.splice(cache_.sequences_.end(), cache_.sequences_, place_);

  DecodedCell head = contents_of(root_, removals);
  head.last_segment = last_number_;
  head.sequence.removals = std::move(removals[nullptr]);
  with_tree([&](const auto& sequence) { head.sequence.pins = sequence.removals().pins(); });
  return head;
}

void Segments::mark_all_changed() {
  REJOIN_ASSERT(!is_partial());
  for_each(root_, [](Segment& segment) { segment.is_changed = true; });
}

// ---- Reshaping ----

void Segments::retire(const Segment& segment) {
  if (segment.number != 0) retired_.push_back(segment.number);
}

// Until a changed segment is written, only the size in its summary is current.
void Segments::weigh(Segment& segment, const RemovalsBySegment& removals) const {
  note_pruning(segment, removals);
  if (!segment.is_changed) return;
  std::size_t& bytes = segment.summary.bytes;
  bytes = 0;
  with_tree([&](const auto& sequence) {
    sequence.for_each_piece_in(
        segment, [&](const auto& piece) { bytes += run_bytes + size_in_memory(piece.content); });
  });
  bytes += count_of(removals, segment) * removal_bytes;
}

// Leaves still refer to the dropped segments. Returns whether there are any.
bool Segments::drop_empty(Segment& directory, Children& dropped) {
  for (std::unique_ptr<Segment>& child : directory.children) {
    if (!child->is_loaded) continue;
    if (child->is_directory) drop_empty(*child, dropped);
    if (child->is_directory ? !child->children.empty() : child->summary.bytes > 0) continue;
    retire(*child);
    dropped.push_back(std::move(child));
    directory.is_changed = true;
  }
  std::erase(directory.children, nullptr);
  return !dropped.empty();
}

void Segments::reshape(Segment& directory, const RemovalsBySegment& removals) {
  Children reshaped;
  for (std::unique_ptr<Segment>& child : directory.children) {
    Segment* previous = reshaped.empty() ? nullptr : reshaped.back().get();
    if (!child->is_loaded) {
      reshaped.push_back(std::move(child));
    } else if (child->is_directory) {
      reshape(*child, removals);
      divide_directory(std::move(child), reshaped);
    } else if (previous != nullptr && holds_elements(*previous) &&
               (previous->is_changed || child->is_changed) &&
               previous->summary.bytes + child->summary.bytes <= cache_.segment_bytes()) {
      with_tree([&](auto& sequence) { sequence.concatenate(*previous, *child); });
      previous->summary.bytes += child->summary.bytes;
      previous->is_changed = true;
      retire(*child);
    } else {
      divide_elements(std::move(child), removals, reshaped);
    }
  }
  directory.children = std::move(reshaped);
}

void Segments::divide_elements(std::unique_ptr<Segment> segment, const RemovalsBySegment& removals,
                               Children& out) {
  const std::size_t bytes = segment->summary.bytes;
  const std::size_t target = cache_.segment_bytes();
  Segment& first = *out.emplace_back(std::move(segment));
  if (!first.is_changed || bytes <= target + target / 2) return;
  const std::size_t parts = (bytes + target - 1) / target;
  const std::size_t share = bytes / parts + 1;

  // The elements of a run count as equally large, and the removed ones share the removals.
  std::vector<ElementId> cuts;
  with_tree([&](auto& sequence) {
    std::size_t removed = 1;
    sequence.for_each_piece_in(first,
                               [&](const auto& piece) { removed += piece.live ? 0 : piece.count; });
    const auto per_removed = static_cast<double>(count_of(removals, first) * removal_bytes) /
                             static_cast<double>(removed);
    double filled = 0;
    sequence.for_each_piece_in(first, [&](const auto& piece) {
      const double each = static_cast<double>(run_bytes + size_in_memory(piece.content)) /
                              static_cast<double>(piece.count) +
                          (piece.live ? 0 : per_removed);
      for (std::uint64_t done = 0; done < piece.count;) {
        if (filled >= static_cast<double>(share)) {
          cuts.push_back(piece.id.plus(done));
          filled = 0;
        }
        const auto room = static_cast<std::uint64_t>((static_cast<double>(share) - filled) / each);
        const std::uint64_t count = std::min(room + 1, piece.count - done);
        filled += each * static_cast<double>(count);
        done += count;
      }
    });
    // From the right, so that each leaf is relabelled once.
    const std::size_t before = out.size();
    for (const ElementId cut : std::views::reverse(cuts)) {
      Segment& rest = *out.emplace_back(new_segment(false));
      rest.summary.bytes = share;
      sequence.cut(cut, rest);
    }
    std::reverse(out.begin() + static_cast<std::ptrdiff_t>(before), out.end());
  });
  if (!cuts.empty()) first.summary.bytes = share;
}

std::size_t Segments::fanout() const {
  constexpr std::size_t bytes_per_entry = 256;
  constexpr std::size_t fanout_min = 3;
  return std::max(cache_.segment_bytes() / bytes_per_entry, fanout_min);
}

void Segments::divide_directory(std::unique_ptr<Segment> directory, Children& out) const {
  Segment* part = out.emplace_back(std::move(directory)).get();
  const std::size_t count = part->children.size();
  const std::size_t parts = (count + fanout() - 1) / fanout();
  if (parts == 1) return;
  part->is_changed = true;
  std::size_t done = 0;
  for (std::unique_ptr<Segment>& child : std::exchange(part->children, {})) {
    if (done > 0 && done * parts / count != (done - 1) * parts / count) {
      part = out.emplace_back(new_segment(true)).get();
    }
    part->children.push_back(std::move(child));
    ++done;
  }
}

void Segments::reshape_root() {
  Children& top = root_.children;
  while (top.size() == 1 && top.front()->is_directory && top.front()->is_loaded) {
    const std::unique_ptr<Segment> only = std::move(top.front());
    retire(*only);
    top = std::move(only->children);
  }
  while (top.size() > fanout()) {
    std::unique_ptr<Segment> all = new_segment(true);
    all->children = std::exchange(top, {});
    divide_directory(std::move(all), top);
  }
}

// ---- Writing ----

DecodedCell Segments::contents_of(const Segment& segment, RemovalsBySegment& removals) const {
  DecodedCell cell;
  for (const auto& child : segment.children) {
    cell.segments.push_back(static_cast<const SegmentEntry&>(*child));
  }
  if (segment.is_directory) return cell;
  DecodedSequence& out = cell.sequence;
  with_tree([&](const auto& sequence) {
    sequence.for_each_piece_in(segment, [&](const auto& piece) {
      out.add(piece);
      for (std::uint64_t i = 0; piece.holder && i < piece.count; ++i) {
        out.holders.push_back(list_->stored_holder(piece.id.plus(i), piece.live));
      }
    });
  });
  out.removals = std::move(removals[&segment]);
  return cell;
}

// Returns whether the segment had changed.
bool Segments::write(Segment& segment, RemovalsBySegment& removals, std::uint64_t checkpoint,
                     const Sink& sink) {
  for (const auto& child : segment.children) {
    segment.is_changed |= write(*child, removals, checkpoint, sink);
  }
  if (!std::exchange(segment.is_changed, false)) return false;
  const DecodedCell cell = contents_of(segment, removals);
  Summarizer summary;
  summary.add(cell.sequence);
  for (const SegmentEntry& entry : cell.segments) summary.add(entry.summary);
  segment.summary = std::move(summary).finish();
  segment.removals = count_removed(cell.sequence.removals);
  segment.saved_in = checkpoint;
  if (&segment == &root_) return true;
  if (segment.number == 0) segment.number = ++last_number_;
  if (!segment.is_directory) cache_.saved_.written += segment.summary.bytes;
  sink({segment_key(key_, segment.number), encode_stored_sequence(cell, type_)});
  return true;
}

}  // namespace rejoin
