#include "rejoin/crdt/copy_verifier.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "document/stored_form.h"
#include "paging/index_cells.h"
#include "segments/segment_codec.h"
#include "segments/stored_sequence.h"
#include "sequence/runs/sequence_content.h"

namespace rejoin {

class CopyVerifier::Impl {
 public:
  Impl(std::string header, std::shared_ptr<CellSource> cells)
      : header_(std::move(header)), cells_(std::move(cells)) {}

  // Nothing changes until a part has been read, so a failed step can be repeated.
  bool advance(std::size_t bytes) {
    Store part{ReplicaId()};
    check(load_writers(part, header_));
    if (!segments_.empty()) {
      hash_segments(part, bytes);
      return false;
    }
    if (!hash_cells(part, bytes)) return false;
    const std::optional<std::string> root = read_cell(*cells_, summary_key({}));
    if (!root || RootSummary::decode(*root).state != sum_)
      check(make_error(ErrorCode::malformed, "its cells do not match its state hash"));
    return true;
  }

 private:
  static void check(const Status& status) {
    if (!status)
      throw LoadError(make_error(ErrorCode::malformed, "copy: " + status.error().message));
  }

  static DecodedCell decode(const Store& part, const std::string& key, std::string_view bytes,
                            std::vector<Step>& steps) {
    DecodedCell cell;
    check(decode_stored_cell(key, bytes, part.writers, steps, cell));
    return cell;
  }

  DecodedCell read_segment(const Store& part, const std::string& sequence, std::uint64_t number,
                           std::vector<Step>& steps) const {
    const std::string key = segment_key(sequence, number);
    return decode(part, key, read_cell(*cells_, key).value_or(""), steps);
  }

  // Stops after the head of a sequence. Returns true if no cell is left.
  bool hash_cells(Store& part, std::size_t bytes) {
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
      DecodedCell head = decode(part, key, content, steps);
      std::vector<std::uint64_t> numbers;
      const StoredSequence sequence(head, [&](std::uint64_t number) {
        std::vector<Step> unused;
        return read_segment(part, cells.back().key, number, unused);
      });
      sequence.for_each_segment(
          [](const SegmentSummary&) { return true; },
          [&](const SegmentEntry& entry) { numbers.push_back(entry.number); });
      head.segments.clear();
      content = encode_stored_sequence(head, steps.back().type);
      segments_.assign(numbers.rbegin(), numbers.rend());
      sequence_ = key;
      before_ = {};
    }
    WriteIndex::NewItems items;
    for (const auto& [key, content] : cells) {
      if (!content.empty()) check(place_cell(part, key, content, items));
    }
    sum_ += part.cells.hash;
    cursor_ = cells.back().key + '\0';
    return is_last;
  }

  void hash_segments(Store& part, std::size_t bytes) {
    while (!segments_.empty() && bytes > 0) {
      std::vector<Step> steps;
      const DecodedSequence segment =
          read_segment(part, sequence_, segments_.back(), steps).sequence;
      const bool is_text = steps.back().type == Type::text;
      const SequenceContext context =
          part.cells.context_of(part.tree.find_or_create(Path(std::move(steps))));
      for (const DecodedSequence::Piece& piece : segment.pieces) {
        if (!piece.live) continue;
        sum_ += is_text
                    ? hash_piece<std::string>(context, segment.view<TextSequence>(piece))
                    : hash_piece<std::vector<Value>>(context, segment.view<ListSequence>(piece));
        for (std::uint64_t i = 0; piece.holder && i < piece.count; ++i) {
          const ListSequence::Holder& held = segment.holders[piece.holders + i];
          sum_ += context.hold_hash(piece.id.plus(i), held.element, held.stamp);
        }
      }
      segments_.pop_back();
      std::size_t size = node_overhead_bytes + segment.text.size();
      for (const Value& value : segment.values) size += sizeof(Value) + value.contents().size();
      bytes -= std::min(bytes, size);
    }
  }

  template <class Buffer, class Piece>
  StateHash hash_piece(const SequenceContext& context, const Piece& piece) {
    const ElementId before = std::exchange(before_, piece.id.plus(piece.count - 1));
    return hash_between<Buffer>(context, before, {}, piece.id, piece.count, piece.content);
  }

  const std::string header_;
  const std::shared_ptr<CellSource> cells_;
  StateHash sum_;
  std::string cursor_;
  std::string sequence_;                 // the key of the last head
  std::vector<std::uint64_t> segments_;  // that remain of it; the next one is last
  ElementId before_;                     // its last live element so far
};

CopyVerifier::CopyVerifier(std::string header, std::shared_ptr<CellSource> cells)
    : impl_(std::make_unique<Impl>(std::move(header), std::move(cells))) {}

CopyVerifier::~CopyVerifier() = default;

Result<bool> CopyVerifier::advance(std::size_t bytes) {
  bool is_done = false;
  REJOIN_TRY(catch_load_error([&] { is_done = impl_->advance(std::max<std::size_t>(bytes, 1)); }));
  return is_done;
}

}  // namespace rejoin
