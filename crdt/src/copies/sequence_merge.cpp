#include "copies/sequence_merge.h"

#include <algorithm>
#include <numeric>
#include <ranges>
#include <utility>

#include "deltas/delta_joiner.h"
#include "segments/summaries.h"
#include "sequence/sequence_blocks.h"
#include "state/subtree_remover.h"

namespace rejoin {

namespace {

// The block that a piece names, or the boundary.
ElementId block_named_by(const DecodedSequence::Piece& piece) {
  if (piece.settled) return piece.left;
  return piece.left.is_boundary() && piece.right.is_boundary() ? piece.id : ElementId{};
}

// True whenever may_lack_origins() is, which needs the whole sequence in memory.
bool is_subject_to_compaction(const StoredSequence& copy, std::size_t removed_min) {
  std::uint64_t removed = 0;
  for (const SegmentEntry& part : copy.head().segments)
    removed += part.summary.outline.counts.total - part.summary.outline.counts.live;
  for (const auto& piece : copy.head().sequence.pieces) removed += piece.live ? 0 : piece.count;
  bool is = removed >= removed_min;
  copy.for_each_part([&](const SegmentSummary& part) { return !is && part.outline.has_anchor(); },
                     [&](const DecodedSequence& part) {
                       is |= std::ranges::any_of(part.pieces, &DecodedSequence::Piece::settled);
                     });
  return is;
}

bool overlaps_any(const std::vector<ElementRange>& sorted, ElementRange range) {
  const auto next = std::ranges::upper_bound(sorted, range.id, {}, &ElementRange::end);
  return next != sorted.end() && next->id < range.end();
}

}  // namespace

// One call of advance().
template <class Tree>
class SequenceMerge::Worker : StoreWorker {
 public:
  using Piece = typename Tree::Piece;

  Worker(SequenceMerge& merge, Store& store, NodeIndex index, Tree& sequence, const Terms& terms)
      : StoreWorker(store),
        merge_(merge),
        index_(index),
        sequence_(sequence),
        terms_(terms),
        context_(cells_.context_of(index)) {}

  bool run(std::size_t bytes) {
    const CellCache& cache = store_.pager->cache();
    // Each step loads the directories again, and must get beyond that.
    constexpr std::size_t directory_bytes = 64U << 10;
    constexpr std::size_t handled_bytes_min = 4U << 10;
    const std::size_t loaded_max = cache.loaded_bytes + 2 * bytes + directory_bytes;
    while (cache.loaded_bytes <= loaded_max && handled_bytes_ <= bytes + handled_bytes_min) {
      const std::size_t pieces = merge_.order_.size();
      if (merge_.judged_) {
        judge_segment(*merge_.judged_);
      } else if (merge_.item_ < pieces) {
        place(merge_.order_[merge_.item_]);
      } else if (!merge_.is_deferred_ && merge_.item_ - pieces < merge_.contents_.removals.size()) {
        remove(merge_.contents_.removals[merge_.item_ - pieces]);
      } else if (!open_next_part() && !withdraw()) {
        return true;
      }
    }
    return false;
  }

 private:
  bool is_known(ElementId id) const { return id.sequence <= terms_.ours[id.replica]; }

  void note_write(ReplicaIndex replica, Sequence sequence) {
    Sequence& last = merge_.last_writes_[replica];
    last = std::max(last, sequence);
  }

  void advance_item(std::uint64_t done, std::uint64_t count) {
    merge_.offset_ += done;
    if (merge_.offset_ < count) return;
    merge_.offset_ = 0;
    ++merge_.item_;
  }

  // ---- What the copy has seen and lacks ----

  void judge_segment(std::size_t rank) {
    if (rank >= sequence_.total_count()) return merge_.judged_.reset();
    const bool adopts = merge_.method_ == Method::adoption;
    const std::vector<Sequence>& theirs = terms_.is_complete ? terms_.theirs : terms_.removed;
    ElementRanges seen, living;
    std::vector<ElementRange> wanted;
    const std::size_t end = sequence_.visit_segment_at(
        rank,
        [&](const SegmentSummary& stub) {
          return adopts ? stub.has_element_within(theirs) : stub.has_living_element_within(theirs);
        },
        [&](const Piece& piece) {
          const Sequence last = theirs[piece.id.replica];
          if (piece.id.sequence > last || !(adopts || is_living_element(piece))) return;
          const std::uint64_t count = std::min(piece.count, last - piece.id.sequence + 1);
          wanted.push_back({piece.id, count});
          if (adopts) seen.emplace_back(piece.id, count);
          if (is_living_element(piece)) living.emplace_back(piece.id, count);
        });
    if (!terms_.is_complete) wanted.clear();
    unite(wanted);
    const auto is_wanted = [&](ElementRange ids) { return overlaps_any(wanted, ids); };
    std::vector<ElementRange> there, alive;
    merge_.copy_.for_each_part(
        [&](const SegmentSummary& part) { return std::ranges::any_of(part.elements, is_wanted); },
        [&](const DecodedSequence& part) {
          for (const DecodedSequence::Piece& piece : part.pieces) {
            if (!is_wanted({piece.id, piece.count})) continue;
            there.push_back({piece.id, piece.count});
            if (is_living_element(piece)) alive.push_back(there.back());
          }
        });

    for (const auto& [id, count] : without(living, std::move(alive))) {
      cells_.remove_elements(index_, id, count);
      pin({id, count});
    }
    std::size_t erased = 0;
    for (const auto& [id, count] : without(seen, std::move(there))) {
      sequence_.erase(id, count);
      erased += count;
    }
    if (erased > 0) {
      sequence_.removals().prune(terms_.collected);
      store_.memos.begin_anew(index_);
    }
    merge_.judged_ = end - erased;
  }

  void pin(ElementRange removed) {
    cells_.remember_for_prune(index_);
    SubtreeRemover(store_).pin_for_removals_above(index_, {removed});
  }

  // ---- Passes over the copy ----

  // Each pass runs in the opposite direction to the last, so appended and prepended elements need
  // two. Only a dishonest copy has a pass without progress.
  bool open_next_part() {
    if (std::exchange(merge_.is_deferred_, false)) merge_.deferred_.push_back(merge_.part_);
    merge_.contents_ = {};
    merge_.order_.clear();
    merge_.item_ = 0;
    if (merge_.parts_.empty()) {
      if (merge_.deferred_.empty()) return false;
      merge_.parts_.assign(merge_.deferred_.rbegin(), merge_.deferred_.rend());
      merge_.deferred_.clear();
      merge_.ignores_origins_ = !std::exchange(merge_.has_inserted_, false);
    }
    const Part part = merge_.parts_.front();
    const StoredSequence& copy = merge_.copy_;
    merge_.contents_ = part.number == 0 ? copy.head().sequence : copy.read(part.number);
    merge_.part_ = part;
    merge_.parts_.pop_front();

    const std::vector<DecodedSequence::Piece>& pieces = merge_.contents_.pieces;
    handled_bytes_ += (pieces.size() + 1) * run_bytes;
    if (merge_.method_ == Method::by_origins) {
      for_each_after_origins(pieces, [&](std::size_t i) { merge_.order_.push_back(i); });
      return true;
    }
    merge_.order_.resize(pieces.size());
    std::iota(merge_.order_.begin(), merge_.order_.end(), std::size_t{0});
    merge_.blocks_.resize(pieces.size());
    ElementId block = part.next_block;
    for (std::size_t i = pieces.size(); i-- > 0;) {
      if (const ElementId named = block_named_by(pieces[i]); !named.is_boundary()) block = named;
      merge_.blocks_[i] = block.is_boundary() ? pieces[i].id : block;
    }
    return true;
  }

  // ---- Elements ----

  // Handles the next elements of a piece, as far as they are alike in being known and being here.
  void place(std::size_t number) {
    const DecodedSequence::Piece& whole = merge_.contents_.pieces[number];
    Piece piece = merge_.contents_.template view<Tree>(whole);
    if (merge_.offset_ > 0) piece = Tree::rest_of(piece, merge_.offset_);
    const bool was_known = is_known(piece.id);
    std::uint64_t count = piece.count;
    if (was_known) count = std::min(count, terms_.ours[piece.id.replica] - piece.id.sequence + 1);
    if (was_known && merge_.method_ != Method::adoption) return advance_item(count, whole.count);
    if (piece.away || piece.holder || (piece.settled && merge_.method_ == Method::by_origins)) {
      throw LoadError(make_error(ErrorCode::malformed, "copy: a sequence contradicts its summary"));
    }

    if (const std::uint64_t absent = sequence_.absent(piece.id, count); absent > 0) {
      count = absent;
      piece = Tree::first_of(piece, count);
      if (was_known) {  // it was collected here
        piece.live = false;
        piece.content = {};
      }
      if (!insert(piece, number)) return advance_item(whole.count, whole.count);
    } else if (const auto here = sequence_.piece_at(piece.id, count)) {
      count = here->count;
      if (piece.settled && !here->settled) sequence_.settle_in_block({piece.id, count}, piece.left);
    }
    merge_.previous_ = piece.id.plus(count - 1);
    advance_item(count, whole.count);
  }

  // Returns false if the piece must wait for an origin.
  bool insert(const Piece& piece, std::size_t number) {
    const bool names_block = piece.settled || piece.left.is_boundary();
    if (merge_.method_ == Method::by_origins) {
      const auto is_missing = [&](ElementId origin) {
        return !origin.is_boundary() && !is_known(origin) && !sequence_.contains(origin);
      };
      if (!merge_.ignores_origins_ && (is_missing(piece.left) || is_missing(piece.right))) {
        merge_.is_deferred_ = true;
        return false;
      }
      cells_.hash += sequence_.integrate(context_, piece);
    } else if (merge_.method_ == Method::new_blocks && names_block &&
               merge_.blocks_[number] != merge_.block_) {
      cells_.hash += sequence_.integrate_in_block(context_, piece, merge_.blocks_[number], {});
      merge_.block_ = merge_.blocks_[number];
    } else {
      cells_.hash += sequence_.integrate_behind(context_, piece, merge_.previous_);
    }
    merge_.has_inserted_ = true;
    handled_bytes_ += run_bytes + size_in_memory(piece.content);
    note_write(piece.id.replica, piece.id.sequence + (piece.count - 1));
    if (!piece.live) pin({piece.id, piece.count});
    return true;
  }

  // ---- Removals ----

  // Removes the first of these elements, up to the end of their run. Returns which those were.
  ElementRange remove_first(ElementRange ids) {
    handled_bytes_ += removal_bytes;
    if (const std::uint64_t absent = sequence_.absent(ids.id, ids.count)) return {ids.id, absent};
    if (const auto piece = sequence_.piece_at(ids.id, ids.count)) ids.count = piece->count;
    cells_.remove_elements(index_, ids.id, ids.count);
    cells_.remember_for_prune(index_);
    return ids;
  }

  void remove(const SequenceRemovals::value_type& item) {
    auto [replica, removal] = item;
    const Sequence known = terms_.ours[replica];
    if (removal.by + (removal.count - 1) <= known) return advance_item(0, 0);
    if (removal.by <= known) removal = removal.without_first(known - removal.by + 1);
    const ElementRange ids =
        remove_first({removal.first().plus(merge_.offset_), removal.count - merge_.offset_});
    sequence_.removals().note(replica, removal.of(ids));
    cells_.remember_for_prune(index_);
    note_write(replica, removal.by + (removal.count - 1));
    advance_item(ids.count, removal.count);
  }

  bool withdraw() {
    if (merge_.withdrawn_.empty()) return false;
    ElementRange& ids = merge_.withdrawn_.back();
    const std::uint64_t count = remove_first(ids).count;
    ids = {ids.id.plus(count), ids.count - count};
    if (ids.count == 0) merge_.withdrawn_.pop_back();
    return true;
  }

  SequenceMerge& merge_;
  const NodeIndex index_;
  Tree& sequence_;
  const Terms& terms_;
  const SequenceContext context_;
  std::size_t handled_bytes_ = 0;
};

auto SequenceMerge::choose(const Node& node, const StoredSequence& copy, const Terms& terms)
    -> Method {
  const auto has_new = [&](bool only_with_moves, auto is_such) {
    bool has = false;
    copy.for_each_part(
        [&](const SegmentSummary& part) {
          return !has && part.has_write_beyond(terms.ours) &&
                 (!only_with_moves || part.outline.has_moves);
        },
        [&](const DecodedSequence& part) {
          has |= std::ranges::any_of(part.pieces, [&](const DecodedSequence::Piece& piece) {
            return piece.last().sequence > terms.ours[piece.id.replica] && is_such(piece);
          });
        });
    return has;
  };
  const auto is_moved = [](const auto& piece) { return piece.away || piece.holder; };
  if (has_new(true, is_moved)) return Method::in_memory;

  const bool has_shared = has_element_within(node, terms.theirs);
  const bool has_unsent = has_element_beyond(node, terms.theirs);
  const bool adopts = terms.is_rebase && has_shared &&
                      (!has_unsent || is_subject_to_compaction(copy, terms.removed_min));
  if (!adopts && !terms.may_have_settled) return Method::by_origins;
  if (!has_shared) return Method::new_blocks;
  bool has_moves = std::ranges::any_of(copy.head().sequence.pieces, is_moved) ||
                   std::ranges::any_of(copy.head().segments, [](const SegmentEntry& part) {
                     return part.summary.outline.has_moves;
                   });
  with_existing_sequence(node, [&](const auto& sequence) {
    sequence.for_each_resident_piece([&](const auto& piece) { has_moves |= is_moved(piece); });
  });
  if (!has_moves && !has_unsent) return Method::adoption;
  if (adopts || has_new(false, [](const auto& piece) { return piece.settled; }))
    return Method::in_memory;
  return Method::by_origins;
}

SequenceMerge::SequenceMerge(StoredSequence copy, Method method, const Terms& terms,
                             std::vector<ElementRange> withdrawn)
    : copy_(std::move(copy)), method_(method), withdrawn_(std::move(withdrawn)) {
  if (terms.is_complete ? !leaves_elements() : !terms.removed.empty()) judged_ = 0;
  if (leaves_elements()) return;
  copy_.for_each_segment(
      [&](const SegmentSummary& part) {
        return method != Method::by_origins || part.has_write_beyond(terms.ours);
      },
      [&](const SegmentEntry& part) {
        parts_.push_back({part.number, part.summary.outline.first_block});
      });
  ElementId block;
  for (Part& part : std::views::reverse(parts_)) {
    const ElementId own = std::exchange(part.next_block, block);
    if (!own.is_boundary()) block = own;
  }
  parts_.emplace_back();
}

DecodedCell SequenceMerge::rest(const Terms& terms, std::size_t bytes_max) const {
  const auto is_needed = [&](const SegmentSummary& part) {
    return leaves_elements() && (terms.is_complete || part.has_write_beyond(terms.ours));
  };
  std::size_t bytes = 0;
  copy_.for_each_segment(is_needed, [&](const SegmentEntry& part) { bytes += part.summary.bytes; });
  if (bytes > bytes_max) throw LoadError(too_much_to_load(bytes_max));
  DecodedCell cell = copy_.joined(is_needed);
  if (!leaves_elements()) cell.sequence = {};
  return cell;
}

bool SequenceMerge::advance(Store& store, NodeIndex index, const Terms& terms, std::size_t bytes) {
  const SegmentCache::Scope streaming(store.segment_cache(), SegmentCache::Mode::streaming);
  const Cells::SequenceChange change(store.cells, index);
  bool is_done = false;
  with_sequence(store.tree.node(index), [&]<class Tree>(Tree& sequence) {
    is_done = Worker<Tree>(*this, store, index, sequence, terms).run(bytes);
  });
  if (!is_done) return false;
  WriteIndex::NewItems items;
  for (const auto& [replica, last] : std::exchange(last_writes_, {})) {
    items.push_back({replica, {last, store.tree.ref(index)}});
  }
  store.written.insert_sorted(std::move(items));
  return true;
}

}  // namespace rejoin
