#include "types/assignments.h"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/json.h"
#include "types/elements.h"

namespace rejoin {
namespace {

// The elements of one writer with sequence numbers in [first, last].
struct AssignedSpan {
  ReplicaId writer = {};
  Sequence first = 0;
  Sequence last = 0;

  bool contains(const Dot& dot) const {
    return dot.replica == writer && first <= dot.sequence && dot.sequence <= last;
  }
  friend auto operator<=>(const AssignedSpan&, const AssignedSpan&) = default;
};
using AssignedSpans = std::vector<AssignedSpan>;  // sorted and disjoint

struct ArrayReplacement {
  std::uint64_t stamp = 0;  // its time, or later than that of the array that it replaced
  AssignedSpan span;

  friend auto operator<=>(const ArrayReplacement&, const ArrayReplacement&) = default;
};

struct AssignmentRecord {
  std::optional<ArrayReplacement> replacement;
  AssignedSpans insertions;

  bool is_in_replacement(const Dot& dot) const {
    return replacement && replacement->span.contains(dot);
  }
  bool contains(const Dot& dot) const {
    const auto after = std::ranges::partition_point(insertions, [&](const AssignedSpan& span) {
      return std::tie(span.writer, span.first) <= std::tie(dot.replica, dot.sequence);
    });
    return is_in_replacement(dot) || (after != insertions.begin() && after[-1].contains(dot));
  }
  friend bool operator==(const AssignmentRecord&, const AssignmentRecord&) = default;
};

void unite(AssignedSpans& spans) {
  std::ranges::sort(spans);
  AssignedSpans united;
  for (const AssignedSpan& span : spans) {
    if (united.empty() || !united.back().contains({span.writer, span.first}))
      united.push_back(span);
    united.back().last = std::max(united.back().last, span.last);
  }
  spans = std::move(united);
}

// ---- Records (docs/internals/formats.md) ----

std::optional<AssignmentRecord> decode_record(const Store& store, const Entry& entry) {
  if (!entry.value.is_bytes()) return std::nullopt;
  Reader in(entry.value.as_bytes());
  const auto read_span = [&] {
    const std::uint64_t tag = in.varint_at_most(limits::sequence_max);
    const bool is_foreign = (tag & 1) != 0;
    AssignedSpan span{is_foreign ? in.replica() : store.writers.id(entry.replica)};
    const Sequence first = in.varint_at_most(is_foreign ? limits::sequence_max : entry.sequence);
    span.first = is_foreign ? first : entry.sequence - first;
    span.last = span.first + (tag >> 1);
    if (span.first == 0) in.fail();
    return span;
  };
  AssignmentRecord record;
  if (in.u8() != 0) {
    const std::uint64_t stamp = entry.time.value + static_cast<std::uint64_t>(in.zigzag());
    record.replacement = {stamp, read_span()};
  }
  while (in.ok() && !in.at_end()) record.insertions.push_back(read_span());
  unite(record.insertions);
  return in.ok() ? std::optional(std::move(record)) : std::nullopt;
}

// The first byte of a record.
enum class RecordForm : std::uint8_t { insertions, earlier_replacement, new_replacement };

void put_record(Store& store, NodeIndex list, const AssignmentRecord& record,
                AssignmentKind kind = AssignmentKind::edit) {
  if (record == AssignmentRecord()) return store.writes.put(list, Value());
  store.writes.honour_claim(list);
  const Dot dot = store.writes.next_dot();
  std::string bytes;
  Writer out(bytes);
  const auto write_span = [&](const AssignedSpan& span) {
    const bool is_foreign = span.writer != dot.replica || span.first > dot.sequence;
    out.varint((span.last - span.first) << 1 | (is_foreign ? 1 : 0));
    if (is_foreign) out.replica(span.writer);
    out.varint(is_foreign ? span.first : dot.sequence - span.first);
  };
  RecordForm form = record.replacement ? RecordForm::earlier_replacement : RecordForm::insertions;
  if (kind == AssignmentKind::replacement) form = RecordForm::new_replacement;
  out.u8(static_cast<std::uint8_t>(form));
  if (record.replacement) {
    out.zigzag(static_cast<std::int64_t>(record.replacement->stamp - store.writes.time().value));
    write_span(record.replacement->span);
  }
  std::ranges::for_each(record.insertions, write_span);
  store.writes.put(list, Value::bytes(bytes));
}

// The distinct ones.
std::vector<AssignmentRecord> records_at(const Store& store, NodeIndex list) {
  std::vector<AssignmentRecord> records;
  for (const Entry& entry : std::get<Entries>(store.tree.node(list).cell)) {
    std::optional<AssignmentRecord> record = decode_record(store, entry);
    if (record && std::ranges::count(records, *record) == 0) records.push_back(*std::move(record));
  }
  return records;
}

// The live elements that are not older than `spans`, sorted.
std::vector<Dot> living_from(const Store& store, NodeIndex list, const AssignedSpans& spans) {
  std::vector<Dot> elements;
  const ListSequence* sequence = elements_of(&store, list);
  if (sequence == nullptr) return elements;
  std::vector<Sequence> since(store.writers.size(), limits::sequence_max);
  for (const AssignedSpan& span : spans) {
    const ReplicaIndex writer = store.writers.find(span.writer);
    if (writer != Writers::none) since[writer] = std::min(since[writer], span.first - 1);
  }
  sequence->for_each_piece_since(since, [&](const ListSequence::Piece& piece) {
    if (piece.holder || !(piece.live || piece.away)) return;
    for (std::uint64_t i = 0; i < piece.count; ++i) {
      elements.push_back(store.writers.to_dot({piece.id.replica, piece.id.sequence + i}));
    }
  });
  std::ranges::sort(elements);
  return elements;
}

// A replacement competes only while one of its elements lives.
std::optional<ArrayReplacement> winner_of(const Store& store, NodeIndex list,
                                          const std::vector<AssignmentRecord>& records) {
  if (records.size() == 1) return records.front().replacement;
  std::optional<ArrayReplacement> winner;
  for (const AssignmentRecord& record : records) {
    if (!record.replacement || record.replacement <= winner) continue;
    const auto is_its = [&](const Dot& element) { return record.is_in_replacement(element); };
    if (std::ranges::any_of(living_from(store, list, {record.replacement->span}), is_its)) {
      winner = record.replacement;
    }
  }
  return winner;
}

AssignmentRecord merged_record(const Store& store, NodeIndex list) {
  const std::vector<AssignmentRecord> records = records_at(store, list);
  AssignmentRecord merged{winner_of(store, list, records), {}};
  for (const AssignmentRecord& record : records) {
    std::ranges::copy(record.insertions, std::back_inserter(merged.insertions));
  }
  unite(merged.insertions);
  return merged;
}

// ---- Overruled elements ----

class OverruledFinder {
 public:
  OverruledFinder(Store& store, NodeIndex list, std::vector<AssignmentRecord> records)
      : store_(store),
        list_(list),
        records_(std::move(records)),
        winner_(winner_of(store, list, records_)) {}

  OverruledElements find() && {
    AssignedSpans spans;
    for (const AssignmentRecord& record : records_) {
      std::ranges::copy(record.insertions, std::back_inserter(spans));
      if (record.replacement) spans.push_back(record.replacement->span);
    }
    std::vector<Dot> elements = living_from(store_, list_, spans);
    // Of identical insertions the first one stays, and the winning array comes first.
    std::ranges::stable_partition(
        elements, [&](const Dot& element) { return winner_ && winner_->span.contains(element); });
    for (const Dot& element : elements) judge(element);
    for (auto& [replacement, positions] : lost_) {
      std::ranges::sort(positions);
      found_.arrays.push_back({{replacement.span.writer, replacement.span.first},
                               HybridTime{replacement.stamp},
                               std::move(positions)});
    }
    std::ranges::sort(found_.positions);
    return std::move(found_);
  }

 private:
  using Witnesses = std::vector<bool>;  // the records that contain an element

  void judge(const Dot& element) {
    Witnesses witnesses;
    const ArrayReplacement* lost = nullptr;
    for (const AssignmentRecord& record : records_) {
      witnesses.push_back(record.contains(element));
      if (record.replacement && record.replacement != winner_ &&
          record.is_in_replacement(element)) {
        lost = &*record.replacement;
      }
    }
    if (lost == nullptr && std::ranges::count(witnesses, witnesses[0]) == std::ssize(witnesses)) {
      return;  // it was pushed, or every writer has seen it
    }
    const auto standing = elements_of(&store_, list_)->standing(store_.writers.to_element(element));
    if (!standing) return;
    if (lost != nullptr) lost_[*lost].push_back(standing->live_before);
    if (lost != nullptr || is_repeated(standing->live_before, std::move(witnesses))) {
      found_.positions.push_back(standing->live_before);
    }
  }

  // Two insertions are concurrent if no record contains both. Each repeats at most one other.
  bool is_repeated(std::size_t position, Witnesses witnesses) {
    std::map<Witnesses, std::size_t>& kept =
        kept_[json_text(store_.resolvers.element_json(store_, list_, position))];
    const auto match = std::ranges::find_if(kept, [&](const auto& group) {
      return std::ranges::equal(group.first, witnesses, [](bool a, bool b) { return !(a && b); });
    });
    const bool is_match = match != kept.end();
    if (is_match) {
      for (std::size_t i = 0; i < witnesses.size(); ++i) {
        witnesses[i] = witnesses[i] || match->first[i];
      }
      if (--match->second == 0) kept.erase(match);
    }
    ++kept[witnesses];
    return is_match;
  }

  Store& store_;
  const NodeIndex list_;
  const std::vector<AssignmentRecord> records_;
  const std::optional<ArrayReplacement> winner_;
  std::map<std::string, std::map<Witnesses, std::size_t>> kept_;  // counted, by their JSON
  std::map<ArrayReplacement, std::vector<std::size_t>> lost_;
  OverruledElements found_;
};

}  // namespace

Overruled find_overruled(Store& store, NodeIndex list) {
  if (!may_have_overruled(store.tree.node(list))) return nullptr;
  OverruledCache& cache = store.overruled;
  const NodeRef ref = store.tree.ref(list);
  {
    const std::lock_guard guard(cache.mutex);
    if (std::exchange(cache.state, store.cells.hash) != store.cells.hash) cache.lists.clear();
    if (const auto known = cache.lists.find(ref); known != cache.lists.end()) return known->second;
  }
  // Without the lock, because a load waits for the other readers.
  Overruled found;
  if (std::vector<AssignmentRecord> records = records_at(store, list); records.size() > 1) {
    OverruledElements elements = OverruledFinder(store, list, std::move(records)).find();
    if (!elements.positions.empty())
      found = std::make_shared<OverruledElements>(std::move(elements));
  }
  const std::lock_guard guard(cache.mutex);
  return cache.lists[ref] = found;
}

Status remove_overruled(Store& store, NodeIndex list) {
  if (!may_have_overruled(store.tree.node(list)) || records_at(store, list).size() < 2) return {};
  store.writes.settle();
  REJOIN_TRY(store.writes.check_writable(list));
  if (const Overruled overruled = find_overruled(store, list)) {
    const std::vector<std::size_t>& positions = overruled->positions;
    for (std::size_t end = positions.size(), begin = end; end > 0; end = begin) {
      for (--begin; begin > 0 && positions[begin - 1] + 1 == positions[begin];) --begin;
      store.writes.sequence_remove(list, positions[begin], end - begin);
    }
  }
  renew_assignments(store, list);
  return {};
}

bool is_array_replacement(const Value& record) {
  return record.contents().starts_with(static_cast<char>(RecordForm::new_replacement));
}

void renew_assignments(Store& store, NodeIndex list) {
  store.writes.settle();
  put_record(store, list, merged_record(store, list));
}

void record_assignment(Store& store, NodeIndex list, Sequence first, AssignmentKind kind) {
  const Dot next = store.writes.next_dot();
  if (next.sequence == first) return;
  const AssignedSpan written{next.replica, first, next.sequence - 1};
  AssignmentRecord record = merged_record(store, list);
  if (kind == AssignmentKind::replacement) {
    const std::uint64_t seen = record.replacement ? record.replacement->stamp : 0;
    const std::uint64_t stamp = std::max({store.writes.time().value, seen, seen + 1});
    return put_record(store, list, {ArrayReplacement{stamp, written}, {}}, kind);
  }
  // Spans shrink to their live elements, and join unless a pushed element is between them.
  record.insertions.push_back(written);
  unite(record.insertions);
  AssignedSpans spans;
  bool follows_assigned = false;
  for (const Dot& element : living_from(store, list, record.insertions)) {
    const bool joins = follows_assigned && spans.back().writer == element.replica;
    follows_assigned = record.contains(element);
    if (!follows_assigned) continue;
    if (!joins) spans.push_back({element.replica, element.sequence});
    spans.back().last = element.sequence;
  }
  put_record(store, list, {record.replacement, std::move(spans)});
}

}  // namespace rejoin
