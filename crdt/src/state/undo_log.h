// How the writes of the open transaction are undone.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "nodes/node.h"
#include "rejoin/crdt/assert.h"
#include "state/subtree_removal.h"

namespace rejoin {

// The writes to one sequence, in a row: what came, and what went with its contents.
struct SequenceUndo {
  struct Step {
    enum class Kind { insertion, removal, removal_of_away };
    Kind kind;
    ElementId id;
    std::uint64_t count;
    std::size_t units;  // of the contents below, for a removal
  };
  std::vector<Step> steps;
  std::string text;
  std::vector<Value> values;

  void note_insertion(ElementId id, std::uint64_t count) {
    if (!steps.empty() && steps.back().kind == Step::Kind::insertion &&
        steps.back().id.plus(steps.back().count) == id) {
      steps.back().count += count;
    } else {
      steps.push_back({Step::Kind::insertion, id, count, 0});
    }
  }
  void note_removal(const TextSequence::Piece& piece) {
    steps.push_back({Step::Kind::removal, piece.id, piece.count, piece.content.size()});
    text.append(piece.content);
  }
  void note_removal(const ListSequence::Piece& piece) {
    steps.push_back({piece.away ? Step::Kind::removal_of_away : Step::Kind::removal, piece.id,
                     piece.count, piece.content.size()});
    values.insert(values.end(), piece.content.begin(), piece.content.end());
  }
  bool restores() const {
    return std::ranges::any_of(steps,
                               [](const Step& s) { return s.kind != Step::Kind::insertion; });
  }
  void roll_back(TextSequence& sequence) { roll_back(sequence, text); }
  void roll_back(ListSequence& sequence) { roll_back(sequence, values); }

 private:
  template <class Sequence, class Buffer>
  void roll_back(Sequence& sequence, Buffer& contents) {
    for (; !steps.empty(); steps.pop_back()) {
      const Step& step = steps.back();
      if (step.kind == Step::Kind::insertion) {
        sequence.erase(step.id, step.count);
        continue;
      }
      if (step.kind == Step::Kind::removal_of_away) {
        for (std::uint64_t i = 0; i < step.count; ++i) sequence.set_away(step.id.plus(i), true);
        continue;
      }
      const std::size_t begin = contents.size() - step.units;
      sequence.restore(step.id, step.count, {contents.data() + begin, step.units});
      contents.resize(begin);
    }
  }
};

// A record of the removal of a subtree that came, or went.
struct RemovalUndo {
  std::uint64_t number;
  std::optional<SubtreeRemoval> gone;
};

// How something was before a write.
struct Undo {
  enum class Kind { cell, sequence, removal };
  struct CellBefore {
    Cell cell;
    std::unique_ptr<Touches> touches;    // null when there were none
    std::unique_ptr<ListSequence> list;  // where all of it went
    std::unique_ptr<TextSequence> text;
  };
  Kind kind;
  NodeIndex node;
  std::unique_ptr<CellBefore> before = {};  // cell; null where nothing was, as in most new ones
  std::unique_ptr<SequenceUndo> sequence = {};
  std::unique_ptr<RemovalUndo> removal = {};
};

// Empty outside a transaction.
class UndoLog {
 public:
  bool is_open() const { return is_open_; }
  void open() {
    REJOIN_ASSERT(!is_open_);
    steps_.clear();
    is_open_ = true;
  }
  void close() { is_open_ = false; }
  // While one exists, changes are not recorded.
  class Pause {
   public:
    explicit Pause(UndoLog& log) : log_(log), was_open_(std::exchange(log.is_open_, false)) {}
    ~Pause() { log_.is_open_ = was_open_; }
    Pause(const Pause&) = delete;
    Pause& operator=(const Pause&) = delete;

   private:
    UndoLog& log_;
    const bool was_open_;
  };
  // All that follows can be undone alone. Gives how much there is to undo now.
  std::size_t mark() {
    ++epoch_;
    return marked_ = steps_.size();
  }

  // How a cell is now; once after each mark.
  void save_cell(NodeIndex index, Node& node) {
    if (!is_open_ || node.saved_at == epoch_) return;
    node.saved_at = epoch_;
    save(index, node, node.cell);
  }
  // The same, and leaves the cell without entries.
  void take_entries(NodeIndex index, Node& node) {
    Entries& entries = std::get<Entries>(node.cell);
    if (node.saved_at != epoch_) {
      node.saved_at = epoch_;
      save(index, node, Cell(std::move(entries)));
    }
    entries.clear();
  }
  void save_whole(NodeIndex index, Undo::CellBefore before) {
    if (!is_open_) return;
    Undo& undo = steps_.emplace_back(Undo{Undo::Kind::cell, index});
    undo.before = std::make_unique<Undo::CellBefore>(std::move(before));
  }
  // What becomes of a sequence from here on.
  SequenceUndo& sequence(NodeIndex index) {
    if (steps_.size() > marked_ && steps_.back().kind == Undo::Kind::sequence &&
        steps_.back().node == index) {
      return *steps_.back().sequence;
    }
    steps_.push_back(Undo{Undo::Kind::sequence, index});
    steps_.back().sequence = std::make_unique<SequenceUndo>();
    return *steps_.back().sequence;
  }
  void note_removal(NodeIndex index, RemovalUndo removal) {
    if (!is_open_) return;
    Undo& undo = steps_.emplace_back(Undo{Undo::Kind::removal, index});
    undo.removal = std::make_unique<RemovalUndo>(std::move(removal));
  }

  // The last one beyond a mark, to be undone.
  std::optional<Undo> take_beyond(std::size_t mark) {
    if (steps_.size() <= mark) return std::nullopt;
    Undo undo = std::move(steps_.back());
    steps_.pop_back();
    return undo;
  }
  // A very large transaction's memory is not kept for small ones.
  void free_large(std::size_t bytes_kept_max) {
    if (steps_.capacity() * sizeof(Undo) > bytes_kept_max) steps_ = std::vector<Undo>();
  }

 private:
  void save(NodeIndex index, const Node& node, Cell before) {
    Undo& undo = steps_.emplace_back(Undo{Undo::Kind::cell, index});
    const bool has_touches = node.extra && !node.extra->touches.empty();
    const bool has_entries = std::visit([](const auto& all) { return !all.empty(); }, before);
    if (!has_touches && !has_entries) return;
    undo.before =
        std::make_unique<Undo::CellBefore>(Undo::CellBefore{std::move(before), {}, {}, {}});
    if (has_touches) undo.before->touches = std::make_unique<Touches>(node.extra->touches);
  }

  std::vector<Undo> steps_;
  std::size_t marked_ = 0;
  std::uint32_t epoch_ = 0;  // a cell is saved once an epoch
  bool is_open_ = false;
};

}  // namespace rejoin
