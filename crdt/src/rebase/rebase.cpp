#include "host/rebase.h"

#include <algorithm>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <vector>

#include "cells/element_key.h"
#include "deltas/delta_joiner.h"
#include "deltas/delta_writer.h"
#include "deltas/reinsertions.h"
#include "document/looks.h"
#include "host/paging.h"
#include "nodes/scores.h"
#include "rebase/holding.h"
#include "rebase/split_writes.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/reserved.h"
#include "types/expiry/copy.h"
#include "types/expiry/timetable.h"
#include "types/remove_cells.h"
#include "types/view_access.h"

namespace rejoin {

class Rebase::Impl : StoreWorker {
 public:
  Impl(Document& document, const Delta& upstream, std::size_t removed_min)
      : StoreWorker(*ViewAccess::store(document.root())),
        upstream_(upstream),
        known_(upstream.clock),
        joining_{removed_min} {
    const std::optional<Clock> retired =
        upstream.retired.empty() ? writers_.retired_there(upstream.clock, upstream.retired_hash)
                                 : upstream.retired;
    if (retired) known_.join(*retired);
    is_possible_ = retired && writers_.includes(upstream.base);
  }

  bool is_possible() const { return is_possible_; }
  const Clock& upstream_clock() const { return known_; }

  void examine(const std::vector<Path>& unsent) {
    std::map<Path, NodeIndex> cells;
    for (const Path& path : unsent) {
      if (const NodeIndex cell = tree_.find(path); cell != no_node) cells.emplace(path, cell);
    }
    note_unsent(cells);
  }

  void note_stale_part(const Path& counter, const ReplicaId& replica) {
    joining_.stale_parts.push_back({counter, replica});
  }
  // In the order of their paths, so that the result does not depend on what was in memory.
  void note_joined() {
    has_joined_ = true;
    std::ranges::stable_sort(in_elements_, {}, &Origin::path);
    std::ranges::sort(set_elements_);
  }

  Result<Applied> join() {
    REJOIN_TRY(catch_load_error([&] {
      if (is_examined_) return;
      std::map<Path, NodeIndex> unsent;
      for (const NodeIndex cell : DeltaWriter(store_).touched_since(writers_.dense(known_)))
        unsent.emplace(tree_.path_of(cell), cell);
      note_unsent(unsent);
      is_examined_ = true;
    }));
    Result<Applied> joined = DeltaJoiner(store_).join_adopting(upstream_, joining_);
    has_joined_ = joined && *joined == Applied::applied;
    return joined;
  }

  Result<std::size_t> restore(const std::string& node) {
    const Expiries::Suspension as_held(store_.expiries);
    store_.writes.removes_expiries_at_once = true;  // of the entries that are held
    node_ = node;
    held_ = committed_.held;
    is_restored_ = false;
    SplitWrites writes(store_, committed_.steps);
    if (has_joined_) REJOIN_TRY(settle_writes(writes));
    is_restored_ = !writes.has_skipped();
    if (is_restored_) return held_;
    committed_ = {writes.done(), held_};
    return std::size_t{0};
  }

  bool is_restored() const { return is_restored_; }

 private:
  void note_unsent(const std::map<Path, NodeIndex>& unsent) {
    const Expiries::Suspension as_held(store_.expiries);
    const std::vector<Sequence> known = writers_.dense(known_);
    const Reinsertions reinserted(store_);
    std::set<Path> expiring;
    for (const auto& [path, cell] : unsent) {
      note_expiring_entries(path, cell, expiring);
      with_existing_sequence(tree_.node(cell), [&](const auto& sequence) {
        sequence.load_where([&](const SegmentSummary& stub) {
          const ElementCounts& counts = stub.outline.counts;
          return counts.live < counts.total && stub.has_write_beyond(known);
        });
      });
    }
    std::erase_if(expiring, [&](const Path& entry) { return !has_known_part(entry); });
    // Nothing is loaded from here on, so a failure has noted nothing.
    expiring_.merge(expiring);
    for (const auto& [path, cell] : unsent) {
      note_removals(path, cell, known, reinserted);
      note_writes_in_elements(path, cell);
      const Node& node = tree_.node(cell);
      if (node.type == Type::element && tree_.removal_wins(node)) set_elements_.push_back(path);
    }
  }

  Status settle_writes(SplitWrites& writes) {
    Status done = writes.offer([&] { return remove_reinserted(); });
    if (done) done = writes.offer([&] { return repeat_winning_removals(); });
    std::ranges::sort(joining_.stale_parts, {}, [](const DeltaJoiner::StalePart& part) {
      return std::tie(part.counter, part.replica);
    });
    for (const DeltaJoiner::StalePart& part : joining_.stale_parts) {
      if (done) done = writes.offer([&] { return hold_counter_part(part); });
    }
    // The offline writes of an entry that is too large to be held stay where they are.
    for (const Path& entry : expiring_) {
      if (done) done = writes.offer_unless_too_large([&] { return hold_if_expired(entry); });
    }
    return done && !writes.has_skipped() ? hold_writes_in_removed_elements(writes) : done;
  }

  // ---- Entries that expire ----

  void note_expiring_entries(const Path& path, NodeIndex cell, std::set<Path>& expiring) const {
    const Expiries& expiries = store_.expiries;
    if (tree_.node(cell).live == 0) return;
    NodeIndex mirror = expiries.timetable();
    if (is_hidden(path.steps())) {
      const bool is_renewal = path.depth() > mirror_depth + 1 &&
                              path.starts_with(Path().map(expiry_map).map(timetable_name)) &&
                              expiries.record_at(tree_.node(cell).parent) == cell;
      if (is_renewal) expiring.insert(expiries.mirrored_path(tree_.node(cell).parent));
      return;
    }
    const Path entry = enclosing_entry(path);
    for (const Step& step : entry.steps()) {
      mirror = expiries.below(mirror, step.key);
      if (expiries.record_at(mirror) != no_node) expiring.insert(expiries.mirrored_path(mirror));
    }
  }

  NodeIndex record_of(const Path& entry) const {
    NodeIndex mirror = store_.expiries.timetable();
    for (const Step& step : entry.steps()) mirror = store_.expiries.below(mirror, step.key);
    return store_.expiries.record_at(mirror);
  }

  // Whether the upstream replica has seen the expiry of an entry, or any of its live content.
  bool has_known_part(const Path& entry) const {
    std::vector<NodeIndex> cells = store_.expiries.named(entry);
    if (const NodeIndex record = record_of(entry); record != no_node) cells.push_back(record);
    return std::ranges::any_of(cells, [&](NodeIndex cell) { return has_known_write(cell); });
  }

  bool has_known_write(NodeIndex cell) const {
    const Node& node = tree_.node(cell);
    if (node.live == 0) return false;
    bool has = false;
    const auto check = [&](ReplicaIndex replica, Sequence sequence) {
      has = has || sequence <= known_.get(writers_.id(replica));
    };
    if (const auto* parts = std::get_if<CounterEntries>(&node.cell)) {
      for (const CounterEntry& part : *parts) {
        if (part.live()) check(part.replica, part.base_sequence + 1);
      }
    } else {
      for (const Entry& entry : std::get<Entries>(node.cell)) check(entry.replica, entry.sequence);
    }
    with_existing_sequence(node, [&](const auto& sequence) {
      sequence.for_each_resident_piece([&](const auto& piece) {
        if (piece.live || piece.away) check(piece.id.replica, piece.id.sequence);
      });
      sequence.for_each_stub([&](const SegmentSummary& stub) {
        has = has || stub.has_living_element_within(writers_.dense(known_));
      });
    });
    tree_.for_each_child(cell, [&](NodeIndex child) { has = has || has_known_write(child); });
    return has;
  }

  Status hold_if_expired(const Path& entry) {
    store_.writes.settle();
    const std::vector<NodeIndex> cells = store_.expiries.named(entry);
    const NodeIndex record = record_of(entry);
    const bool is_renewed = record != no_node && tree_.node(record).live > 0;
    if (has_known_part(entry) || (cells.empty() && !is_renewed)) return {};
    return hold(entry, HeldWrite::Reason::entry_expired,
                [&](NodeIndex parent) { return move_entry(entry, cells, parent); });
  }

  Status move_entry(const Path& entry, const std::vector<NodeIndex>& cells, NodeIndex parent) {
    const Value& name = entry.steps().back().key;
    if (cells.empty()) {  // only the expiry was written
      store_.writes.put(tree_.find_or_create_child(parent, Type::map, name), Value());
    }
    REJOIN_TRY(copy_value(store_, {tree_.find(entry.parent()), name}, {parent, name}));
    for (const NodeIndex cell : cells) REJOIN_TRY(remove_cells(store_, cell));
    return Timetable(store_).forget(entry, false);
  }

  // ---- Elements that were removed here, and that a replica of 0.2.0 has inserted again ----

  void note_removals(const Path& path, NodeIndex cell, const std::vector<Sequence>& known,
                     const Reinsertions& reinserted) {
    with_existing_sequence(tree_.node(cell), [&](const auto& sequence) {
      sequence.removals().for_each_since(known, [&](ReplicaIndex, const SequenceRemoval& removal) {
        Dot element = writers_.to_dot({removal.first().replica, removal.first().sequence});
        for (std::uint64_t i = 0; i < removal.count; ++i, ++element.sequence) {
          // Otherwise a rebase has removed it.
          if (!reinserted.includes(element)) removed_[path].push_back(element);
        }
      });
    });
  }

  Status remove_reinserted() {
    const Reinsertions reinserted(store_);
    for (const auto& [path, elements] : removed_) {
      for (const Dot& element : elements) {
        for (const Dot& copy : reinserted.copies_of(element)) {
          const NodeIndex sequence = tree_.find(path);
          if (sequence == no_node) continue;
          REJOIN_TRY(remove_element(sequence, copy));
        }
      }
    }
    return {};
  }

  Status remove_element(NodeIndex sequence, const Dot& element) {
    store_.writes.settle();
    std::optional<std::size_t> index;
    with_existing_sequence(tree_.node(sequence), [&](const auto& elements) {
      const auto standing = elements.standing(writers_.to_element(element));
      if (standing && standing->live) index = standing->live_before;
    });
    if (!index) return {};
    REJOIN_TRY(store_.writes.check_writable(sequence));
    store_.writes.sequence_remove(sequence, *index, 1);
    return {};
  }

  // ---- Remove-wins sets ----

  // Another replica may already have forgotten the removal that beats an unsent addition.
  Status repeat_winning_removals() {
    for (const Path& path : set_elements_) {
      const NodeIndex cell = tree_.find(path);
      if (cell == no_node) continue;
      const Entries& entries = std::get<Entries>(tree_.node(cell).cell);
      const auto is_removal = [](const Entry& entry) { return !entry.value.as_bool(); };
      if (std::ranges::none_of(entries, is_removal) || std::ranges::all_of(entries, is_removal)) {
        continue;
      }
      if (Status fits = store_.writes.check_writable(cell); !fits) return fits;
      store_.writes.put(cell, Value(false));
    }
    return {};
  }

  // ---- Counters ----

  Status hold_counter_part(const DeltaJoiner::StalePart& part) {
    const NodeIndex counter = tree_.find(part.counter);
    if (counter == no_node || cells_.is_below_orphan(counter)) return {};
    const CounterEntries& parts = std::get<CounterEntries>(tree_.node(counter).cell);
    const auto* stale =
        std::ranges::find(parts, writers_.find(part.replica), &CounterEntry::replica);
    const auto amount = static_cast<std::int64_t>(static_cast<std::uint64_t>(stale->total) -
                                                  static_cast<std::uint64_t>(stale->base));
    const double score = score_difference(stale->total, stale->base);
    if (Status fits = store_.writes.check_writable(counter); !fits) return fits;
    store_.writes.counter_reset(counter, stale->replica);
    if (is_hidden(part.counter.steps())) return {};

    const Path entry = enclosing_entry(part.counter);
    if (entry.depth() < part.counter.depth()) {
      unplaced_amounts_[{part.counter, part.replica}] =
          is_scored_member(tree_, counter) ? nlohmann::json(score) : nlohmann::json(amount);
      return {};
    }
    return hold(entry, HeldWrite::Reason::counter_reset, [&](NodeIndex parent) {
      store_.writes.counter_add(
          tree_.find_or_create_child(parent, Type::counter, entry.steps().back().key), amount);
      return Status();
    });
  }

  // ---- Writes inside list elements, which the join drops if the element was removed ----

  void note_writes_in_elements(const Path& path, NodeIndex cell) {
    if (is_hidden(path.steps())) return;
    const std::vector<Step>& steps = path.steps();
    const auto list = std::ranges::find(steps, Type::list, &Step::type);
    if (list == steps.end() || list + 1 == steps.end() ||
        !known_.includes(element_of_key((list + 1)->key))) {
      return;
    }
    for (Origin& origin : cell_origins(store_, cell)) {
      if (origin.path != path ||
          known_.includes(Dot{origin.first.replica, origin.first.sequence + origin.count - 1})) {
        continue;
      }
      in_elements_.push_back(std::move(origin));
    }
  }

  // The upstream replica can have removed only the elements that it knows.
  bool is_in_removed_element(const Path& path) {
    NodeIndex at = NodeTree::root;
    for (const Step& step : path.steps()) {
      if (tree_.node(at).type == Type::list && !known_.includes(element_of_key(step.key))) break;
      at = tree_.find_or_create_child(at, step.type, step.key);
      if (cells_.is_orphan(at)) return true;
    }
    return false;
  }

  Status hold_writes_in_removed_elements(SplitWrites& writes) {
    constexpr std::size_t group_bytes_max = std::size_t{1} << 20;
    struct Group {
      nlohmann::json values_by_path = nlohmann::json::object();
      std::size_t bytes = 0;
    };
    std::map<Path, std::vector<Group>> by_entry;
    const auto add = [&](const Path& path, const nlohmann::json& value) {
      const std::string name = path.to_string();
      const std::size_t bytes = name.size() + json_text(value).size();
      std::vector<Group>& groups = by_entry[enclosing_entry(path)];
      if (groups.empty() || groups.back().bytes + bytes > group_bytes_max) groups.emplace_back();
      groups.back().values_by_path[name].push_back(value);
      groups.back().bytes += bytes;
    };
    for (const auto& [part, amount] : unplaced_amounts_) add(part.first, amount);
    for (const Origin& write : in_elements_) {
      if (is_in_removed_element(write.path)) add(write.path, value_to_json(write.value));
    }
    for (const auto& entry : by_entry) {
      for (const Group& group : entry.second) {
        Status done = writes.offer([&] { return hold_as_text(entry.first, group.values_by_path); });
        if (!done) return done;
      }
    }
    return {};
  }

  Status hold_as_text(const Path& entry, const nlohmann::json& values) {
    return hold(entry, HeldWrite::Reason::element_removed, [&](NodeIndex parent) {
      const NodeIndex copy =
          tree_.find_or_create_child(parent, Type::text, entry.steps().back().key);
      return TextRef(&store_, tree_.ref(copy)).insert(0, json_text(values));
    });
  }

  // `fill` writes the entry's copy into the map that it gets.
  Status hold(const Path& entry, HeldWrite::Reason reason,
              const std::function<Status(NodeIndex)>& fill) {
    const Result<NodeIndex> parent =
        begin_held_write(store_, entry, reason, node_, store_.writes.next_dot().full_name());
    Status done = parent ? fill(*parent) : Status(parent.error());
    if (done) ++held_;
    return done;
  }

  // What the full transactions of restore() have written.
  struct Progress {
    std::size_t steps = 0;  // of SplitWrites
    std::size_t held = 0;
  };

  const Delta& upstream_;
  Clock known_;              // to the upstream replica, with its retired ids
  std::set<Path> expiring_;  // entries that have both unsent writes and known parts
  std::vector<Origin> in_elements_;
  std::map<Path, std::vector<Dot>> removed_;  // by sequence
  std::vector<Path> set_elements_;            // of remove-wins sets
  DeltaJoiner::Rebasing joining_;
  // Of the stale parts of counters that are not below maps alone.
  std::map<std::pair<Path, ReplicaId>, nlohmann::json> unplaced_amounts_;
  bool is_possible_ = false;
  bool is_examined_ = false;
  bool has_joined_ = false;
  bool is_restored_ = false;
  Progress committed_;
  std::string node_;
  std::size_t held_ = 0;
};

Rebase::Rebase(Document& document, const Delta& upstream, std::size_t removed_min)
    : impl_(std::make_unique<Impl>(document, upstream, removed_min)) {
  REJOIN_ASSERT(upstream.scope != Delta::Scope::since);
}

Rebase::~Rebase() = default;

bool Rebase::is_possible() const { return impl_->is_possible(); }

const Clock& Rebase::upstream_clock() const { return impl_->upstream_clock(); }

void Rebase::examine(const std::vector<Path>& unsent) { impl_->examine(unsent); }

void Rebase::note_stale_part(const Path& counter, const ReplicaId& replica) {
  impl_->note_stale_part(counter, replica);
}

void Rebase::note_joined() { impl_->note_joined(); }

bool Rebase::is_restored() const { return impl_->is_restored(); }

Result<Applied> Rebase::join() { return impl_->join(); }

Result<std::size_t> Rebase::restore(Transaction& /*transaction*/, const std::string& node) {
  return impl_->restore(node);
}

}  // namespace rejoin
