#include "index/score_index.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <iterator>
#include <utility>

#include "index/index_cells.h"
#include "nodes/scores.h"
#include "rejoin/crdt/codec.h"

namespace rejoin {

namespace {

constexpr std::size_t set_prefix_bytes = ScoreIndex::prefix.size() + 16;
constexpr std::size_t directories_max = 16;
constexpr std::size_t directory_bytes_max = 128U << 10;
constexpr std::uint64_t sign_bit = std::uint64_t{1} << 63;

void append_word(std::string& key, std::uint64_t word) {
  for (int shift = 56; shift >= 0; shift -= 8) key.push_back(static_cast<char>(word >> shift));
}

void append_ordered_real(std::string& key, double real) {
  const auto bits = std::bit_cast<std::uint64_t>(real);
  append_word(key, (bits & sign_bit) != 0 ? ~bits : bits | sign_bit);
}

std::string set_prefix(const Node& set) {
  std::string key(ScoreIndex::prefix);
  append_word(key, set.path_hash.low);
  append_word(key, set.path_hash.high);
  return key;
}

std::string score_prefix(const Node& set, double score) {
  std::string key = set_prefix(set);
  append_ordered_real(key, score == 0 ? 0.0 : score);  // both zeros rank alike
  return key;
}

// The keys of a set sort as is_ranked_before() does.
std::string order_key(const Node& set, const Value& member, double score) {
  std::string key = score_prefix(set, score);
  const bool has_contents = member.is_string() || member.is_bytes();
  key.push_back(static_cast<char>(has_contents ? Value::Kind::string : member.kind()));
  if (member.is_real()) append_ordered_real(key, member.as_real());
  if (member.is_bool()) append_word(key, member.as_bool() ? 1 : 0);
  if (member.is_integer())
    append_word(key, static_cast<std::uint64_t>(member.as_integer()) ^ sign_bit);
  if (!has_contents) return key;
  for (const char byte : member.contents()) {
    key.push_back(byte);
    if (byte == '\0') key.push_back('\xff');
  }
  return key.append({'\0', static_cast<char>(member.kind())});
}

std::optional<double> live_score(const NodeTree& tree, const Writers& writers, NodeIndex member) {
  const Node& node = tree.node(member);
  if (node.type != Type::counter || node.live == 0) return std::nullopt;
  return score_of(tree, writers, member);
}

ScoredMember decode_member(std::string_view bytes) {
  Reader in(bytes);
  const auto score = std::bit_cast<double>(in.fixed64());
  Result<Value> member = Value::decode(in);
  if (!member || !in.ok()) throw_corrupt("the index of a sorted set cannot be parsed");
  return {*std::move(member), score};
}

}  // namespace

std::optional<Document::StoredCell> ScoreIndex::cell_of(const NodeTree& tree,
                                                        const Writers& writers, NodeIndex member) {
  const std::optional<double> score = live_score(tree, writers, member);
  if (!score) return std::nullopt;
  const Node& node = tree.node(member);
  Document::StoredCell cell{order_key(tree.node(node.parent), node.key, *score), {}};
  Writer out(cell.bytes);
  out.fixed64(std::bit_cast<std::uint64_t>(*score));
  node.key.encode(out);
  return cell;
}

// ---- Changes ----

void ScoreIndex::note_loaded(NodeIndex member) {
  if (const std::optional<double> score = live_score(tree_, writers_, member))
    indexed_[member] = *score;
}

void ScoreIndex::update(NodeIndex member) {
  if (const auto old = indexed_.find(member); old != indexed_.end()) {
    const std::optional<double> score = live_score(tree_, writers_, member);
    if (score && Value(*score) == Value(old->second)) return;
    const Node& node = tree_.node(member);
    change(order_key(tree_.node(node.parent), node.key, old->second), {}, -1);
    indexed_.erase(old);
  }
  if (std::optional<Document::StoredCell> cell = cell_of(tree_, writers_, member)) {
    change(cell->key, std::move(cell->bytes), 1);
    note_loaded(member);
  }
}

void ScoreIndex::change(const std::string& key, std::string bytes, int count) {
  changes_[key] = {std::move(bytes)};
  const auto directory = directories_.find(std::string_view(key).substr(0, set_prefix_bytes));
  if (directory == directories_.end()) return;
  std::prev(std::ranges::upper_bound(directory->second.buckets, key, {}, &Bucket::first))->count +=
      static_cast<std::size_t>(count);
}

void ScoreIndex::save(StoredCells& index_cells) {
  for (auto& [key, change] : changes_) {
    index_cells.push_back({key, change.bytes});
    change.is_saved = true;
  }
}

void ScoreIndex::confirm() {
  std::erase_if(changes_, [](const auto& entry) { return entry.second.is_saved; });
}

// ---- Reading ----

// Visits the cells of one set.
void ScoreIndex::scan(const std::string& from, const CellSource::Visitor& visit) const {
  const std::string_view set = std::string_view(from).substr(0, set_prefix_bytes);
  auto change = changes_.lower_bound(from);
  bool goes_on = true;
  const auto visit_changes_while = [&](const auto& is_next) {
    for (; goes_on && change != changes_.end() && is_next(change->first); ++change) {
      if (!change->second.bytes.empty()) goes_on = visit(change->first, change->second.bytes);
    }
  };
  scan_cells(source_, from, [&](std::string_view key, std::string_view bytes) {
    if (!key.starts_with(set)) return false;
    visit_changes_while([&](std::string_view changed) { return changed < key; });
    const bool is_changed = change != changes_.end() && change->first == key;
    if (goes_on && !is_changed) goes_on = visit(key, bytes);
    return goes_on;
  });
  visit_changes_while([&](std::string_view changed) { return changed.starts_with(set); });
}

// Counts the members of a bucket, and replaces it by buckets of the usual size.
void ScoreIndex::divide(Directory& directory, std::size_t bucket) const {
  const auto bytes_of = [](const Bucket& one) { return sizeof(Bucket) + one.first.size(); };
  const auto at = directory.buckets.begin() + static_cast<std::ptrdiff_t>(bucket);
  Directory divided{{directory.buckets.begin(), at + 1}, directory.bucket_size};
  std::vector<Bucket>& buckets = divided.buckets;
  std::size_t bytes = 0;
  for (const Bucket& one : buckets) bytes += bytes_of(one);
  const auto append = [&](Bucket added) {
    bytes += bytes_of(buckets.emplace_back(std::move(added)));
    if (bytes <= directory_bytes_max) return;
    // Neighbours are joined, and with them the buckets that have become empty.
    std::vector<Bucket> joined;
    std::size_t total = 0;
    bytes = 0;
    for (std::size_t i = 0; i < buckets.size(); ++i) {
      total += buckets[i].count;
      if (i % 2 == 1) {
        joined.back().count += buckets[i].count;
      } else {
        bytes += bytes_of(joined.emplace_back(std::move(buckets[i])));
      }
    }
    divided.bucket_size = std::max(divided.bucket_size, total / joined.size());
    buckets = std::move(joined);
  };
  buckets.back().count = 0;
  const auto next = at + 1;
  std::string last;  // of a full bucket
  scan(at->first, [&](std::string_view key, std::string_view) {
    if (next != directory.buckets.end() && key >= next->first) return false;
    if (buckets.back().count >= divided.bucket_size) {
      // A member can exceed the whole directory, so a bucket begins at the shortest prefix.
      const auto differs = std::ranges::mismatch(key, last).in1;
      append({std::string(key.begin(), differs + 1)});
    }
    if (++buckets.back().count >= divided.bucket_size) last = key;
    return true;
  });
  std::for_each(next, directory.buckets.end(), append);
  directory = std::move(divided);
}

ScoreIndex::Directory& ScoreIndex::directory_of(NodeIndex set) {
  const std::string key = set_prefix(tree_.node(set));
  auto found = directories_.find(key);
  if (found == directories_.end()) {
    const std::size_t bucket_size = cache_->unit_bytes_max / 256 + 2;
    Directory counted{{{key}}, bucket_size};
    divide(counted, 0);
    if (directories_.size() == directories_max) {
      const auto neighbour = directories_.lower_bound(key);  // the keys are hashes, so any is
      directories_.erase(neighbour == directories_.end() ? directories_.begin() : neighbour);
    }
    found = directories_.emplace(key, std::move(counted)).first;
  }
  Directory& directory = found->second;
  const auto largest = std::ranges::max_element(directory.buckets, {}, &Bucket::count);
  if (largest->count > 4 * directory.bucket_size)
    divide(directory, static_cast<std::size_t>(largest - directory.buckets.begin()));
  return directory;
}

bool ScoreIndex::has_read(NodeIndex set) const {
  return directories_.contains(set_prefix(tree_.node(set)));
}

std::size_t ScoreIndex::size(NodeIndex set) {
  std::size_t size = 0;
  for (const Bucket& bucket : directory_of(set).buckets) size += bucket.count;
  return size;
}

std::size_t ScoreIndex::rank_of(NodeIndex set, const std::string& key) {
  const std::vector<Bucket>& buckets = directory_of(set).buckets;
  const auto last = std::prev(std::ranges::upper_bound(buckets, key, {}, &Bucket::first));
  std::size_t rank = 0;
  for (auto bucket = buckets.begin(); bucket != last; ++bucket) rank += bucket->count;
  scan(last->first, [&](std::string_view found, std::string_view) {
    rank += found < key ? 1 : 0;
    return found < key;
  });
  return rank;
}

std::size_t ScoreIndex::rank(NodeIndex set, const ScoredMember& place) {
  return rank_of(set, order_key(tree_.node(set), place.member, place.score));
}

std::size_t ScoreIndex::rank(NodeIndex set, double score, bool is_after) {
  return rank_of(set, score_prefix(tree_.node(set), score) + (is_after ? "\xff" : ""));
}

std::vector<ScoredMember> ScoreIndex::range(NodeIndex set, std::size_t first, std::size_t last) {
  const std::vector<Bucket>& buckets = directory_of(set).buckets;
  std::size_t rank = 0;
  auto bucket = buckets.begin();
  for (; bucket != buckets.end() && rank + bucket->count <= first; ++bucket) rank += bucket->count;
  if (bucket == buckets.end() || first >= last) return {};
  const std::size_t bytes_max = cache_->load_bytes_max;
  std::size_t bytes = 0;
  std::vector<std::string> cells;
  scan(bucket->first, [&](std::string_view, std::string_view cell) {
    if (rank++ < first) return true;
    bytes += node_overhead_bytes + cells.emplace_back(cell).size();
    return rank < last && bytes <= bytes_max;
  });
  if (bytes > bytes_max) throw LoadError(too_much_to_load(bytes_max));
  std::vector<ScoredMember> members;
  members.reserve(cells.size());
  std::ranges::transform(cells, std::back_inserter(members), decode_member);
  return members;
}

}  // namespace rejoin
