// The elements of a list or log: a sequence whose elements may move.
//
// An element keeps its id, the dot of its insertion, for life. A move inserts a holder: one more
// element of the sequence, which stands for the one that moved and has its content from then on;
// that one itself goes away: it stays where it was inserted without content, to say that it is not
// removed. Of the holders of an element the one with the greatest stamp counts, then with the
// greatest dot. A stamp is the time of the move, or just after the stamp of the holder that the
// mover saw, where that is later. So a move is greater than all that it saw, and the greatest that
// is known is the same whatever came first: the others are dropped when they meet it, and so are
// all when the element is removed. What is shown is a function of the set of what is known, and
// nothing has to be told of what was dropped but why, so that nobody forgets it too early.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "sequence/sequence.h"

namespace rejoin {

extern template class RunFinder<std::vector<Value>>;
extern template class RunTree<std::vector<Value>>;
extern template class Sequenced<std::vector<Value>>;

class ListSequence : public Sequenced<std::vector<Value>> {
 public:
  struct Holder {
    ElementId element;
    std::uint64_t stamp = 0;
  };

  // ---- Reading ----
  bool has_moves() const { return !moves_->holders.empty(); }
  // Whether its pieces are all that there is to it.
  bool is_plain() const { return !moves_ && removals().empty() && loader() == nullptr; }
  // Which element is seen at a live element of the sequence: itself, or the one that it holds.
  ElementId element_at(ElementId id) const;
  // As that of a sequence, where the element is seen; where it was inserted if it was removed.
  std::optional<Standing> standing(ElementId element) const;
  // What a live element of the sequence has as content; null for others.
  const Value* value_at(ElementId id) const {
    const Value* value = nullptr;
    if (is_live(id)) look_at(id, [&](const Piece& piece) { value = piece.content.data(); });
    return value;
  }
  // Of a holder that counts.
  const Holder& holder(ElementId id) const { return moves_->holders.at(id); }
  // Of one that was dropped: the holder that is greater, or the element that was removed.
  ElementId dropped_for(ElementId id) const { return moves_->dropped.at(id).reason; }
  // Either of these, as it is stored.
  Holder stored_holder(ElementId id, bool is_live) const {
    return is_live ? holder(id) : Holder{dropped_for(id)};
  }
  // The stamp of a move of this element at `time`; 0 when none is left that is greater.
  std::uint64_t next_stamp(ElementId element, std::uint64_t time) const;
  StateHash hash(const SequenceContext& context) const;

  // ---- Writing: what goes is visited before, with its content ----
  // Inserts a holder where `piece` says (its id and origins).
  StateHash move(const SequenceContext& context, Piece piece, const Holder& holder, Visit visit);
  // Of a holder that was put into the sequence live: has it count, or drops it. O(log size).
  StateHash admit(const SequenceContext& context, ElementId id, const Holder& holder, Visit visit);
  // Of one that was put there dropped already.
  void note_dropped(ElementId id, ElementId reason) { moves_->dropped[id] = {{}, reason}; }
  // Of an element that was put there away: removed, unless something holds it. (From no honest
  // writer.)
  void settle_away(ElementId id);
  // Removes those of [id, id + count) that are there, wherever they are seen.
  StateHash remove_ids(const SequenceContext& context, ElementId id, std::uint64_t count,
                       Visit visit);
  // Forgets, too, why holders were dropped when that is stable.
  Pruned prune(const std::vector<Sequence>& stable);
  void erase(ElementId id, std::uint64_t count);
  void restore(ElementId id, std::uint64_t count, Slice content);

  // Of a holder that is loaded as one that counts.
  void count_in(ElementId id, const Holder& holder);

  const char* check(const std::vector<Sequence>& clock) const;

 private:
  struct Dropped {
    Holder holder;  // for undo, where it counted
    ElementId reason;
  };
  StateHash drop(const SequenceContext& context, ElementId id, ElementId reason, Visit visit);

  struct Moves {
    std::map<ElementId, Holder> holders;     // those that count
    std::map<ElementId, ElementId> held_by;  // element to holder
    std::map<ElementId, Dropped> dropped;
  };
  // Few lists have any: made when it is written to.
  class LazyMoves {
   public:
    explicit operator bool() const { return moves_ != nullptr; }
    const Moves* operator->() const {
      static const Moves none;
      return moves_ ? moves_.get() : &none;
    }
    Moves* operator->() {
      if (!moves_) moves_ = std::make_unique<Moves>();
      return moves_.get();
    }

   private:
    std::unique_ptr<Moves> moves_;
  };
  LazyMoves moves_;
};

}  // namespace rejoin
