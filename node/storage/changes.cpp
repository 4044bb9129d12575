#include "storage/changes.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "rejoin/crdt/codec.h"

namespace rejoin::node::sqlite {
namespace {

constexpr std::size_t any_size = std::numeric_limits<std::size_t>::max();

}  // namespace

void append_changes(std::string& out, const PersistBatch& batch) {
  Writer to(out);
  to.varint(batch.spaces.size());
  for (const SpaceRecord& record : batch.spaces) {
    to.bytes(record.space);
    to.replica(record.replica);
    to.varint(record.last_time.value);
  }
  // A checkpoint comes after all of the batch's records and makes them superfluous.
  std::set<std::string_view> checkpointed;
  for (const CheckpointRecord& checkpoint : batch.checkpoints) {
    checkpointed.insert(checkpoint.space);
  }
  std::map<std::string_view, std::string> records;
  for (const LogRecord& record : batch.log) {
    if (checkpointed.contains(record.space)) continue;
    append_record(records[record.space], record.kind, record.bytes);
  }
  to.varint(records.size());
  for (const auto& [space, bytes] : records) {
    to.bytes(space);
    to.bytes(bytes);
  }
  to.varint(batch.checkpoints.size());
  for (const CheckpointRecord& checkpoint : batch.checkpoints) {
    to.bytes(checkpoint.space);
    to.varint(checkpoint.last_time.value);
    to.bytes(checkpoint.hash ? encode_hash(*checkpoint.hash) : std::string());
    to.bytes(checkpoint.header);
    to.varint(checkpoint.dirty_cells.size());
    for (const Document::StoredCell& cell : checkpoint.dirty_cells) {
      to.bytes(cell.key);
      to.bytes(cell.bytes);
    }
  }
}

Changes::Space& Changes::at(std::string_view name) {
  const std::size_t number = spaces_.size();
  const auto [space, is_new] = spaces_.try_emplace(std::string(name));
  if (is_new) space->second.number = number;
  return space->second;
}

bool Changes::add(std::string_view batch) {
  Reader in(batch);
  for (std::uint64_t count = in.varint(); count > 0 && in.ok(); --count) {
    Space& space = at(in.bytes(any_size));
    space.replica = in.replica();
    space.last_time_min = std::max(space.last_time_min, HybridTime{in.varint()});
  }
  for (std::uint64_t count = in.varint(); count > 0 && in.ok(); --count) {
    Space& space = at(in.bytes(any_size));
    space.records += in.bytes(any_size);
  }
  for (std::uint64_t count = in.varint(); count > 0 && in.ok(); --count) {
    Space& space = at(in.bytes(any_size));
    space.last_time = HybridTime{in.varint()};
    space.last_time_min = HybridTime{};
    const std::string_view hash = in.bytes(any_size);
    space.hash = decode_hash(hash);
    if (!space.hash && !hash.empty()) return false;
    const std::string_view header = in.bytes(any_size);
    space.header = header;
    space.has_checkpoint = true;
    space.records.clear();
    for (std::uint64_t cells = in.varint(); cells > 0 && in.ok(); --cells) {
      const std::string_view key = in.bytes(any_size);
      const std::string_view bytes = in.bytes(any_size);
      space.cells.insert_or_assign(key, bytes);
    }
  }
  return in.ok() && in.at_end();
}

void Changes::Space::apply_to(SpaceRow& row) const {
  if (replica) row.replica = *replica;
  row.last_time = std::max(last_time.value_or(row.last_time), last_time_min);
  if (!has_checkpoint) return;
  row.state_hash = hash;
  row.header = header;
}

// ---- ChangedVisitor ----

Status ChangedVisitor::space(const SpaceRow& row) {
  last_id_ = std::max(last_id_, row.id);
  const auto changes = changes_.spaces().find(row.name);
  if (changes == changes_.spaces().end()) return to_.space(row);
  ++met_;
  changed_.push_back({row.id, &changes->second, changes->second.cells.begin()});
  SpaceRow now = row;
  changes->second.apply_to(now);
  return to_.space(now);
}

Status ChangedVisitor::new_spaces() {
  if (std::exchange(has_new_spaces_, true) || met_ == changes_.spaces().size()) return {};
  std::set<const Changes::Space*> met;
  for (const ChangedSpace& space : changed_) met.insert(space.changes);
  std::map<std::size_t, const std::pair<const std::string, Changes::Space>*> in_order;
  for (const auto& space : changes_.spaces()) {
    if (!met.contains(&space.second)) in_order.emplace(space.second.number, &space);
  }
  for (const auto& [number, space] : in_order) {
    const auto& [name, changes] = *space;
    if (!changes.replica) {
      return make_error(ErrorCode::corrupt,
                        "the store is damaged: it contains commits for an unknown space: " + name,
                        path_);
    }
    SpaceRow row;
    row.id = ++last_id_;
    row.name = name;
    changes.apply_to(row);
    changed_.push_back({row.id, &changes, changes.cells.begin()});
    if (auto status = to_.space(row); !status.ok()) return status;
  }
  return {};
}

// Hands out those up to a place in the order of the table, and says whether the one there is among
// them.
Status ChangedVisitor::changed_cells(std::int64_t space, std::string_view key, bool* is_replaced) {
  *is_replaced = false;
  for (; at_ < changed_.size() && changed_[at_].id <= space; ++at_) {
    ChangedSpace& changed = changed_[at_];
    const bool is_here = changed.id == space;
    for (auto& next = changed.next_cell; next != changed.changes->cells.end(); ++next) {
      if (is_here && next->first > key) return {};
      *is_replaced = is_here && next->first == key;
      if (next->second.empty()) continue;
      if (auto status = to_.cell(changed.id, next->first, next->second); !status.ok()) {
        return status;
      }
    }
    if (is_here) return {};
  }
  return {};
}

Status ChangedVisitor::cell(std::int64_t space, std::string_view key, std::string_view bytes) {
  if (auto status = new_spaces(); !status.ok()) return status;
  bool is_replaced = false;
  if (auto status = changed_cells(space, key, &is_replaced); !status.ok()) return status;
  return is_replaced ? Status() : to_.cell(space, key, bytes);
}

Status ChangedVisitor::all_cells() {
  if (std::exchange(has_all_cells_, true)) return {};
  if (auto status = new_spaces(); !status.ok()) return status;
  bool is_replaced = false;
  return changed_cells(std::numeric_limits<std::int64_t>::max(), {}, &is_replaced);
}

Status ChangedVisitor::record(std::int64_t space, RecordKind kind, std::string_view bytes) {
  if (auto status = all_cells(); !status.ok()) return status;
  const auto changed = std::ranges::find(changed_, space, &ChangedSpace::id);
  const bool is_gone = changed != changed_.end() && changed->changes->has_checkpoint;
  return is_gone ? Status() : to_.record(space, kind, bytes);
}

Status ChangedVisitor::end() {
  if (auto status = all_cells(); !status.ok()) return status;
  for (const ChangedSpace& changed : changed_) {
    const Error damage =
        make_error(ErrorCode::corrupt, "the store is damaged: a commit cannot be parsed", path_);
    auto status = deliver_records(to_, changed.id, changed.changes->records, damage);
    if (!status.ok()) return status;
  }
  return to_.end();
}

Result<Changes> changes_of(const Connection& connection, const FoundCommits& found) {
  Changes changes;
  for (const auto& commit : found.commits) {
    if (changes.add(commit.changes)) continue;
    return connection.corrupt("commit " + std::to_string(commit.position.commits) +
                              " cannot be parsed");
  }
  return changes;
}

Status scan_changed(Connection& connection, const FoundCommits& found, ScanVisitor& visitor) {
  const auto changes = changes_of(connection, found);
  if (!changes.ok()) return changes.error();
  ChangedVisitor changed(*changes, visitor, connection.path());
  auto scanned = scan(connection, changed);
  return scanned.ok() ? Status() : Status(std::move(scanned).error());
}

}  // namespace rejoin::node::sqlite
