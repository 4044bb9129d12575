#include "rejoin/crdt/value_scan.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "store/store.h"
#include "types/view_access.h"

namespace rejoin {

class ValueScan::Page {
 public:
  Page(Store& store, const PathVisitor& visit, std::string_view skipped)
      : store_(store), visit_(visit), skipped_(skipped) {}

  // Returns the positions that are left at and below `at`.
  std::vector<Position> scan(const Position& at) && {
    const NodeIndex map = store_.tree.find(at.map);
    if (map == no_node) return {};
    if (at.map.is_root() || is_large(map)) {
      scan_children(map, at);
    } else {
      scan_subtree(map);
    }
    return std::move(left_);
  }

 private:
  static constexpr std::size_t children_max = 512;
  static constexpr std::size_t text_part_bytes = 1U << 20;
  static constexpr std::size_t text_overlap_bytes = 4096;
  static constexpr std::uint32_t small_cells_max = 4096;

  std::string_view name_of(NodeIndex child) const { return store_.tree.node(child).key.contents(); }

  bool is_large(NodeIndex index) const {
    const Node& node = store_.tree.node(index);
    return node.type == Type::map && (node.partial || node.live > small_cells_max);
  }

  void scan_children(NodeIndex map, const Position& at) {
    store_.exclude_readers();
    const std::vector<NodeIndex> resident =
        store_.tree.child_order().page(map, "", at.from, children_max + 1);
    std::optional<std::string> until;
    if (resident.size() > children_max) until = name_of(resident.back());
    std::size_t evicted = 0;
    const auto is_end = [&](std::string_view name) {
      if (until && name >= *until) return true;
      if (evicted == children_max) until = name;
      return evicted == children_max;
    };
    const auto scan_evicted = [&](NodeIndex child) {
      ++evicted;
      scan_child(at.map, child);
    };
    if (store_.pager) store_.pager->visit_evicted(map, at.from, is_end, scan_evicted);
    for (const NodeIndex child : resident) {
      if (!until || name_of(child) < *until) scan_child(at.map, child);
    }
    if (until) left_.insert(left_.begin(), {at.map, *std::move(until)});
  }

  void scan_child(const Path& parent, NodeIndex child) {
    if (parent.is_root() && !skipped_.empty() && name_of(child) == skipped_) return;
    if (!is_large(child)) return scan_subtree(child);
    cell_ = child;
    visit_(name_of(child), cell_path_);
    left_.push_back({parent.map(name_of(child))});
  }

  void scan_subtree(NodeIndex index) {
    if (store_.tree.node(index).live == 0) return;
    cell_ = index;
    scan_cell(store_.tree.node(index));
    store_.tree.for_each_child(index, [&](NodeIndex child) { scan_subtree(child); });
  }

  void scan_cell(const Node& node) {
    visit_(node.key.contents(), cell_path_);
    if (const auto* entries = std::get_if<Entries>(&node.cell)) {
      for (const Entry& entry : *entries) visit_(entry.value.contents(), cell_path_);
    }
    std::string text;
    with_existing_sequence(node, [&](const auto& sequence) {
      if (sequence.is_partial()) store_.exclude_readers();
      const SegmentCache::Scope streaming(sequence.is_partial() ? store_.segment_cache() : nullptr,
                                          SegmentCache::Mode::streaming);
      sequence.stream_pieces([&](const auto& piece) {
        if constexpr (requires { piece.content[0].is_null(); }) {
          for (const Value& value : piece.content) visit_(value.contents(), cell_path_);
        } else {
          text += std::string_view(piece.content);
          if (text.size() < text_part_bytes) return;
          visit_(text, cell_path_);
          text.erase(0, text.size() - text_overlap_bytes);
        }
      });
    });
    if (!text.empty()) visit_(text, cell_path_);
  }

  Store& store_;
  const PathVisitor& visit_;
  NodeIndex cell_ = no_node;  // that is being visited
  const CellPath cell_path_ = [this] { return store_.tree.path_of(cell_); };
  std::string_view skipped_;
  std::vector<Position> left_;
};

ValueScan::ValueScan(Path top, std::string skipped)
    : pending_{{std::move(top)}}, skipped_(std::move(skipped)) {}

void ValueScan::step(const Document& document, const Visitor& visit) {
  step(document, [&](std::string_view bytes, const CellPath& /*path*/) { visit(bytes); });
}

void ValueScan::step(const Document& document, const PathVisitor& visit) {
  if (pending_.empty()) return;
  Store& store = *ViewAccess::store(document.root());
  store.writes.settle();
  std::vector<Position> left = Page(store, visit, skipped_).scan(pending_.back());
  pending_.pop_back();
  std::ranges::move(left, std::back_inserter(pending_));
}

}  // namespace rejoin
