#include "copies/cell_hasher.h"

#include <algorithm>
#include <utility>

#include "copies/stored_sequence.h"
#include "index/index_cells.h"
#include "segments/segment_codec.h"
#include "sequence/runs/sequence_content.h"
#include "state/stored_form.h"

namespace rejoin {

namespace {

void require_valid(const Status& status) {
  if (!status) throw LoadError(make_error(ErrorCode::malformed, "copy: " + status.error().message));
}

DecodedCell decode_for_hash(const State& part, const std::string& key, std::string_view bytes,
                            std::vector<Step>& steps) {
  DecodedCell cell;
  require_valid(decode_stored_cell(key, bytes, part.writers, steps, cell));
  return cell;
}

DecodedCell read_segment(CellSource& cells, const State& part, const std::string& sequence,
                         std::uint64_t number, std::vector<Step>& steps) {
  const std::string key = segment_key(sequence, number);
  return decode_for_hash(part, key, read_cell(cells, key).value_or(""), steps);
}

}  // namespace

bool CellHasher::advance(std::string_view header, std::size_t bytes, Visit visit) {
  State part{ReplicaId()};
  require_valid(load_writers(part, header));
  if (segments_.empty()) return hash_cells(part, bytes, visit);
  hash_segments(part, bytes);
  if (segments_.empty()) visit(sequence_, sequence_hash_);
  return false;
}

std::string CellHasher::skip_sequence() {
  return std::exchange(segments_, {}).empty() ? std::string() : sequence_;
}

// Stops after the head of a sequence. Nothing changes until the part has been read.
bool CellHasher::hash_cells(State& part, std::size_t bytes, Visit visit) {
  StoredCells cells;
  scan_without_segments(*cells_, cursor_, [&](std::string_view key, std::string_view content) {
    bytes -= std::min(bytes, node_overhead_bytes + key.size() + content.size());
    cells.push_back({std::string(key), is_index_key(key) ? "" : std::string(content)});
    return bytes > 0 && !lists_segments(cells.back().bytes);
  });
  if (cells.empty()) return true;
  const bool is_last = bytes > 0 && !lists_segments(cells.back().bytes);
  if (auto& [key, content] = cells.back(); lists_segments(content)) {
    std::vector<Step> steps;
    DecodedCell head = decode_for_hash(part, key, content, steps);
    std::vector<std::uint64_t> numbers;
    const StoredSequence sequence(head, [&](std::uint64_t number) {
      std::vector<Step> unused;
      return read_segment(*cells_, part, cells.back().key, number, unused);
    });
    sequence.for_each_segment([](const SegmentSummary&) { return true; },
                              [&](const SegmentEntry& entry) { numbers.push_back(entry.number); });
    head.segments.clear();
    content = encode_stored_sequence(head, steps.back().type);
    segments_.assign(numbers.rbegin(), numbers.rend());
    sequence_ = key;
    before_ = {};
  }
  WriteIndex::NewItems items;
  for (const auto& [key, content] : cells) {
    if (content.empty()) continue;
    part.cells.hash = {};
    require_valid(place_cell(part, key, content, items));
    if (!segments_.empty() && key == sequence_) {
      sequence_hash_ = part.cells.hash;
    } else {
      visit(key, part.cells.hash);
    }
  }
  cursor_ = cells.back().key + '\0';
  return is_last;
}

template <class Buffer, class Piece>
StateHash CellHasher::hash_piece(const SequenceContext& context, const Piece& piece) {
  const ElementId before = std::exchange(before_, piece.id.plus(piece.count - 1));
  return hash_between<Buffer>(context, before, {}, piece.id, piece.count, piece.content);
}

void CellHasher::hash_segments(State& part, std::size_t bytes) {
  while (!segments_.empty() && bytes > 0) {
    std::vector<Step> steps;
    const DecodedSequence segment =
        read_segment(*cells_, part, sequence_, segments_.back(), steps).sequence;
    const bool is_text = steps.back().type == Type::text;
    const SequenceContext context =
        part.cells.context_of(part.tree.find_or_create(Path(std::move(steps))));
    for (const DecodedSequence::Piece& piece : segment.pieces) {
      if (!piece.live) continue;
      sequence_hash_ +=
          is_text ? hash_piece<std::string>(context, segment.view<TextSequence>(piece))
                  : hash_piece<std::vector<Value>>(context, segment.view<ListSequence>(piece));
      for (std::uint64_t i = 0; piece.holder && i < piece.count; ++i) {
        const ListSequence::Holder& held = segment.holders[piece.holders + i];
        sequence_hash_ += context.hold_hash(piece.id.plus(i), held.element, held.stamp);
      }
    }
    segments_.pop_back();
    std::size_t size = node_overhead_bytes + segment.text.size();
    for (const Value& value : segment.values) size += sizeof(Value) + value.contents().size();
    bytes -= std::min(bytes, size);
  }
}

}  // namespace rejoin
