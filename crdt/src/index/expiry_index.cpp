#include "index/expiry_index.h"

#include <algorithm>
#include <iterator>

#include "index/index_cells.h"
#include "rejoin/crdt/codec.h"

namespace rejoin {

namespace {

constexpr char time_order = 't';
constexpr char age_order = 'a';
constexpr char mirror_order = 'm';
constexpr std::size_t numbers_offset = ExpiryIndex::prefix.size() + 1;
constexpr std::size_t keys_per_batch = 256;
constexpr char present_cell[] = "\1";  // an empty cell would be erased

// Numbers are big-endian, so that the keys sort by them.
std::string expiry_key(char order, std::initializer_list<std::uint64_t> numbers,
                       std::string_view path) {
  std::string key;
  key.reserve(numbers_offset + 8 * numbers.size() + path.size());
  key.append(ExpiryIndex::prefix).push_back(order);
  for (const std::uint64_t number : numbers) {
    for (int shift = 56; shift >= 0; shift -= 8) key.push_back(static_cast<char>(number >> shift));
  }
  return key.append(path);
}

}  // namespace

// ---- Keys ----

std::string ExpiryIndex::by_time(std::int64_t due, std::string_view path) {
  return expiry_key(time_order, {static_cast<std::uint64_t>(due)}, path);
}

std::string ExpiryIndex::by_age(std::int64_t since, Sequence sequence, std::string_view path) {
  return expiry_key(age_order, {~static_cast<std::uint64_t>(since), ~sequence}, path);
}

std::string ExpiryIndex::by_mirror(const StateHash& mirror, std::int64_t until,
                                   std::string_view path) {
  return expiry_key(mirror_order, {mirror.low, static_cast<std::uint64_t>(until)}, path);
}

std::string_view ExpiryIndex::path_in(std::string_view key) {
  const std::size_t numbers = key[prefix.size()] == time_order ? 1 : 2;
  return key.substr(std::min(key.size(), numbers_offset + 8 * numbers));
}

std::int64_t ExpiryIndex::due_in(std::string_view key) {
  if (key.empty()) return never;
  std::uint64_t due = 0;
  for (const char byte : key.substr(numbers_offset, 8)) {
    due = due << 8 | static_cast<std::uint8_t>(byte);
  }
  return static_cast<std::int64_t>(due);
}

ExpiryIndex::Range ExpiryIndex::all_copies() {
  return {expiry_key(age_order, {}, {}), expiry_key(age_order + 1, {}, {})};
}

// ---- Reading ----

std::vector<std::string> ExpiryIndex::read(const Range& range, std::size_t count) const {
  std::vector<std::string> stored;
  if (is_stored()) {
    scan_cells(*source_, range.from, [&](std::string_view key, std::string_view) {
      if (key >= range.end) return false;
      if (!changes_.contains(key)) stored.emplace_back(key);
      return stored.size() < count;
    });
  }
  const std::string& end = stored.size() == count ? stored.back() : range.end;
  std::vector<std::string> added;
  for (auto at = changes_.lower_bound(range.from);
       at != changes_.end() && at->first < end && added.size() < count; ++at) {
    if (at->second.is_present) added.push_back(at->first);
  }
  if (stored.empty()) return added;
  std::vector<std::string> keys;
  std::ranges::merge(stored, added, std::back_inserter(keys));
  keys.resize(std::min(keys.size(), count));
  return keys;
}

bool ExpiryIndex::Scan::next(std::string& key) {
  if (batch_.empty() && rest_.from < rest_.end) {
    batch_ = index_.read(rest_, keys_per_batch);
    rest_.from = batch_.size() < keys_per_batch ? rest_.end : batch_.back() + '\0';
    std::ranges::reverse(batch_);
  }
  if (batch_.empty()) return false;
  key = std::move(batch_.back());
  batch_.pop_back();
  return true;
}

std::string ExpiryIndex::first_in(const Range& range) const {
  std::vector<std::string> keys = read(range, 1);
  return keys.empty() ? std::string() : std::move(keys.front());
}

// ---- Changes ----

void ExpiryIndex::insert(const std::string& key) {
  Change& change = changes_[key];
  change.is_present = true;
  change.is_saved = false;
  for (Least* least : {&first_, &next_, &first_copy_}) {
    if (key < least->range.from || key >= least->range.end) continue;
    if (!least->key.empty() && key > least->key) continue;
    least->key = key;
    least->is_stale = false;
  }
  first_due_ = due_in(first_.key);
}

void ExpiryIndex::erase(const std::string& key) {
  const auto [at, is_new] = changes_.try_emplace(key);
  if (is_new || at->second.may_be_stored) {
    at->second = {.may_be_stored = true};
  } else {
    changes_.erase(at);
  }
  for (Least* least : {&first_, &next_, &first_copy_}) least->is_stale |= key == least->key;
  if (!is_stored()) refresh();
}

void ExpiryIndex::set_time(std::int64_t now) {
  const bool has_gone_back = now + 1 < due_in(next_.range.from);
  // Keys that are inserted before `now` would otherwise count as the next.
  next_.range.from = by_time(now + 1);
  if (!has_gone_back && now < next_due()) return;
  next_.key = next_.range.from;
  next_.is_stale = true;
}

void ExpiryIndex::refresh() {
  for (Least* least : {&first_, &next_, &first_copy_}) {
    if (!least->is_stale) continue;
    if (least == &next_ && first_.key.empty()) {
      least->key.clear();  // without a read, because no host retries for an empty index
    } else if (is_stored()) {
      least->key = first_in({least->key, least->range.end});
    } else {  // then all changes are insertions
      const auto next = changes_.lower_bound(least->key);
      least->key = next != changes_.end() && next->first < least->range.end
                       ? std::string_view(next->first)
                       : std::string_view();
    }
    least->is_stale = false;
    first_due_ = due_in(first_.key);
  }
}

// ---- Storing ----

void ExpiryIndex::open(CellSource& source) {
  source_ = &source;
  if (const std::optional<std::string> stored = read_cell(source, prefix)) {
    Reader in(*stored);
    Result<Clock> writes = Clock::decode(in);
    if (!writes) throw_corrupt("the index of expiry times cannot be parsed");
    writes_ = *std::move(writes);
  }
  for (Least* least : {&first_, &next_, &first_copy_}) least->key = first_in(least->range);
  first_due_ = due_in(first_.key);
}

void ExpiryIndex::save(StoredCells& index_cells) {
  for (auto& [key, change] : changes_) {
    index_cells.push_back({key, change.is_present ? present_cell : ""});
    change.may_be_stored = change.is_saved = true;
  }
  if (first_.key.empty()) writes_ = {};
  if (!changes_.empty()) index_cells.push_back(writes_cell(writes_));
}

void ExpiryIndex::confirm() {
  std::erase_if(changes_, [](const auto& entry) { return entry.second.is_saved; });
}

Document::StoredCell ExpiryIndex::writes_cell(const Clock& writes) {
  Document::StoredCell cell{std::string(prefix), {}};
  Writer out(cell.bytes);
  writes.encode(out);
  return cell;
}

}  // namespace rejoin
